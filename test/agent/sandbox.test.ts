// What a process sees in the sandbox of a trial.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openSandbox } from '../../agent/runtimes/process/sandbox.ts';
import { quickTool, run } from '../../src/platform/process/run.ts';
import { isRoot } from '../copier/rig.ts';
import { temporaryDirectory } from './rig.ts';

test.skipIf(!isRoot)('a volume that is a mount, as the overlay on a copy is, has its files', async () => {
  const [base, source, target] = [temporaryDirectory(), temporaryDirectory(), temporaryDirectory()];
  const data = join(source, 'data');
  await run(['mount', '--mkdir', '-t', 'tmpfs', 'tmpfs', data], quickTool);
  try {
    fs.writeFileSync(join(data, 'photo'), 'lake');
    const own = { path: '/run/secrets-of-test', uid: 0 };
    const sandbox = await openSandbox({ base, shared: { source, target }, own, paths: [] });
    const read = run([...sandbox.prefix(target), 'cat', 'data/photo'], quickTool);
    const text = await read.catch(String);
    await sandbox.close();
    expect(text).toBe('lake');
  } finally {
    await run(['umount', data], quickTool);
  }
});
