// Which files an agent reads when the leader asks for the changes at an origin.

import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { ModuleHost } from '../../agent/module.ts';
import { Origins, readWithoutLinks } from '../../agent/mounts/origins.ts';

function folder(): (name: string) => string {
  const root = realpathSync(mkdtempSync(join(tmpdir(), 'orion-origins-')));
  onTestFinished(() => rmSync(root, { recursive: true }));
  mkdirSync(join(root, 'keys'));
  for (const name of ['cert1.pem', 'cert2.pem', 'other']) writeFileSync(join(root, 'keys', name), name);
  return (name) => join(root, name);
}

test.each([
  ['keys/cert2.pem', 'keys/cert2.pem'],
  ['keys/other', 'keys/cert1.pem'],
])('if the link now leads to %s, it copies %s', async (target, copied) => {
  const at = folder();
  symlinkSync(at(target), at('link'));
  const clock = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 60_000);
  onTestFinished(() => clock.mockRestore());
  const archives = { upload: () => {} } as unknown as ModuleHost['archives'];
  const origins = new Origins({ directory: at('agent'), archives, log: () => {} });
  const question = { path: at('keys/cert1.pem'), link: at('link'), plain: '', isSecure: false };
  expect((await origins.read(question)).changed?.path).toBe(at(copied));
});

test('a file is not read once a link has replaced it or its directory', () => {
  const at = folder();
  symlinkSync(at('keys'), at('directory'));
  symlinkSync(at('keys/other'), at('file'));
  expect(readWithoutLinks(at('keys/other')).toString()).toBe('other');
  expect(() => readWithoutLinks(at('directory/other'))).toThrow('changed while it was read');
  expect(() => readWithoutLinks(at('file'))).toThrow('ELOOP');
});
