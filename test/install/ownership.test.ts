// Root takes files from the service user without following what that user prepared. Needs root.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import {
  assertOutOfReach,
  handOver,
  reclaimConfig,
  reclaimDirectory,
  reclaimVariables,
} from '../../src/cli/install/ownership.ts';
import { tempDirectory } from '../storage/temp-directory.ts';
import { put } from './fake-system.ts';

const user = { uid: 901, gid: 901, home: '' };
const peer = { uid: 902, gid: 902, home: '' };
const give = (...paths: readonly string[]): void =>
  paths.forEach((path) => fs.lchownSync(path, user.uid, user.gid));
const ownerOf = (path: string): number => fs.lstatSync(path).uid;

describe.skipIf(process.getuid?.() !== 0)('as root', () => {
  test("the peer's directory changes its owner, and the targets of links do not", async () => {
    const root = await tempDirectory();
    const [data, secret] = [join(root, 'peer'), join(root, 'etc/shadow')];
    put(secret, '');
    put(join(data, 'log/1.log'), '');
    fs.symlinkSync(join(root, 'etc'), join(data, 'log/soft'));
    fs.linkSync(secret, join(data, 'hard'));
    give(data, ...['log', 'log/1.log', 'log/soft'].map((name) => join(data, name)));
    handOver(data, user, peer);
    expect(['', 'log', 'log/1.log'].map((name) => ownerOf(join(data, name)))).toEqual([902, 902, 902]);
    expect([fs.statSync(data).mode & 0o777, fs.readdirSync(join(data, 'log'))]).toEqual([0o700, ['1.log']]);
    expect([ownerOf(secret), ownerOf(join(root, 'etc'))]).toEqual([0, 0]);
  });

  test('only links of root are followed, and only through directories that services cannot change', async () => {
    const root = await tempDirectory();
    const [directory, link] = [join(root, 'orion'), join(root, 'link')];
    put(join(directory, 'peer/file'), '');
    fs.symlinkSync(join(directory, 'peer'), link);
    give(directory);
    expect(() => assertOutOfReach(link, user)).toThrow(`services can replace ${directory}/peer`);
    reclaimDirectory(directory, user);
    assertOutOfReach(link, user);
    give(link);
    expect(() => assertOutOfReach(join(link, 'file'), user)).toThrow('a service may have made');
  });

  test('variables that a service could have added never reach root', async () => {
    const file = join(await tempDirectory(), 'orion.env');
    put(file, '# A comment\nORION_ID=pi-1\nNODE_OPTIONS=--require=/tmp/x.js\n');
    reclaimVariables(file, user); // Root wrote it.
    give(file);
    expect(() => reclaimVariables(file, user)).toThrow('review it');
    fs.writeFileSync(file, '# A comment\nORION_ID=pi-1\n');
    const { ino } = fs.statSync(file);
    reclaimVariables(file, user);
    expect([ownerOf(file), fs.statSync(file).ino === ino]).toEqual([0, false]);
  });

  test('the peer can read a private configuration, and services cannot', async () => {
    const file = join(await tempDirectory(), 'cluster.toml');
    put(file, '', 0o600);
    give(file);
    reclaimConfig(file, user, peer);
    expect(fs.statSync(file)).toMatchObject({ uid: 0, gid: peer.gid, mode: 0o100640 });
  });
});
