// What developers may have done to the path of a named disk before it became one.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { SystemUser } from '../../agent/users/users.ts';
import { refusalOfRoot, refusalOfUnknownRoot } from '../../agent/volumes/places/disk-checks.ts';
import { createIdentity } from '../../agent/volumes/places/identity.ts';
import { temporaryDirectory } from './rig.ts';

test('a root with files of unknown origin needs the consent of the machine', () => {
  const [root, consent] = [temporaryDirectory(), join(temporaryDirectory(), 'consent')];
  createIdentity(root);
  expect(refusalOfUnknownRoot(root, consent)).toBeUndefined();
  fs.symlinkSync(temporaryDirectory(), join(root, '.copies'));
  expect(refusalOfUnknownRoot(root, consent)).toContain(`touch ${consent}`);
  fs.writeFileSync(consent, '');
  expect(refusalOfUnknownRoot(root, consent)).toBeUndefined();
});

test('the empty directories of a removed disk need no consent, unless others can write or have filled them', () => {
  const [root, consent] = [temporaryDirectory(), join(temporaryDirectory(), 'consent')];
  const copies = join(root, '.copies');
  createIdentity(root);
  fs.mkdirSync(copies, { mode: 0o700 });
  expect(refusalOfUnknownRoot(root, consent)).toBeUndefined();
  fs.chmodSync(copies, 0o777);
  expect(refusalOfUnknownRoot(root, consent)).toContain(`touch ${consent}`);
  fs.chmodSync(copies, 0o700);
  fs.symlinkSync('/', join(copies, 'link'));
  expect(refusalOfUnknownRoot(root, consent)).toContain(`touch ${consent}`);
});

test('a root that services could replace is refused', () => {
  const path = fs.realpathSync(temporaryDirectory());
  const refusal = () =>
    refusalOfRoot(join(path, 'orion-volumes'), { uid: 64_123, gid: 64_123 } as SystemUser);
  expect(refusal()).toBeUndefined();
  fs.chmodSync(path, 0o777);
  expect(refusal()).toContain(`services can change ${path}`);
});
