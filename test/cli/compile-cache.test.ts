import { chmodSync, chownSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { compileCacheOf } from '../../src/cli/compile-cache.ts';
import { tempDirectory } from '../storage/temp-directory.ts';

test('commands cache their code only in a private runtime directory, and daemons never do', async () => {
  const directory = await tempDirectory();
  const env = { XDG_RUNTIME_DIR: directory };
  expect(compileCacheOf(['get'], env)).toBe(join(directory, 'orion-compile-cache'));
  expect(compileCacheOf(['peer', 'start'], env)).toBeUndefined();
  expect(compileCacheOf(['agent', 'start'], env)).toBeUndefined();
  expect(compileCacheOf(['get'], {})).toBeUndefined();
  expect(compileCacheOf(['get'], { XDG_RUNTIME_DIR: join(directory, 'absent') })).toBeUndefined();
  chmodSync(directory, 0o777);
  expect(compileCacheOf(['get'], env)).toBeUndefined();
});

test.runIf(process.getuid?.() === 0)(
  'root runs no code from the cache of the user who typed sudo -E',
  async () => {
    const directory = await tempDirectory();
    chownSync(directory, 1000, 1000);
    expect(compileCacheOf(['get'], { XDG_RUNTIME_DIR: directory })).toBeUndefined();
  },
);
