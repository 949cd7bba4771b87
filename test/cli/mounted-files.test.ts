// Mounts with `files`, from the manifest to the archive.

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import { MiB } from '../../src/lib/limits.ts';
import { parseManifests, renderManifests } from '../../src/model/manifest/manifest.ts';
import { decryptArchive } from '../../src/platform/pki/file-keys.ts';
import { inCheckout } from '../../src/project/checkout.ts';
import { ManifestFiles } from '../../src/project/manifest-file.ts';
import { localDisk } from '../../src/project/other-tools/compose/local-disk.ts';
import { folderWith } from '../importing/folder.ts';

function read(directory: string, mount: string, program = 'image: web'): Promise<ManifestFiles> {
  const file = join(directory, 'orion.yaml');
  const spec = `services:\n    - { name: web, ${program}, mounts: [{ ${mount} }] }`;
  fs.writeFileSync(file, `apiVersion: orion/v1\nkind: Config\nmetadata: { name: app }\nspec:\n  ${spec}\n`);
  return ManifestFiles.read([file], { ...process, env: {} });
}

async function sent(files: ManifestFiles, isSecure = false): Promise<{ content: Buffer; secret: string }> {
  const { manifests, archives } = files.outgoing({ isSecure });
  expect(parseManifests(renderManifests(manifests), 'json')).toEqual(manifests);
  const { source, read: readFrom } = present(archives[0], 'there is an archive');
  const mounted = manifests[0]?.services[0]?.spec.mountedFiles?.[0]?.files;
  expect(mounted).toMatchObject(source);
  return { content: await buffer(readFrom(0)), secret: mounted?.secret ?? '' };
}

const namesIn = (tar: Buffer): string[] =>
  execFileSync('tar', ['-t'], { input: tar, encoding: 'utf8' }).trim().split('\n');

const conf = 'files: ./conf, target: /etc/app';

test('ignored files are sent, and excluded paths are empty whether they exist or not', async () => {
  const files = { 'conf/.gitignore': 'key', 'conf/key': 'hunter2', 'conf/state.db': 'rows' };
  const mount = `${conf}, exclude: [var/data, state.db]`;
  const { content } = await sent(await read(folderWith({ ...files, 'conf/var/data/a': 'rows' }), mount));
  expect(namesIn(content)).toEqual(
    ['', '.gitignore', 'key', 'state.db', 'var/', 'var/data/'].map((name) => `files/${name}`),
  );
  expect([content.includes('hunter2'), content.includes('rows')]).toEqual([true, false]);
  expect((await sent(await read(folderWith(files), mount))).content.equals(content)).toBe(true);
});

test('a secure cluster gets another encrypted archive each time', async () => {
  const files = await read(folderWith({ 'conf/key': 'hunter2' }), conf);
  const [plain, one, other] = [await sent(files), await sent(files, true), await sent(files, true)];
  expect([one.content.includes('hunter2'), one.content.equals(other.content)]).toEqual([false, false]);
  expect(decryptArchive(one.content, one.secret).equals(plain.content)).toBe(true);
  const claimed = `${one.secret.slice(0, 65)}${'0'.repeat(64)}`;
  expect(() => decryptArchive(one.content, claimed)).toThrow('digest');
});

test('a commit sends nothing of git, and nothing from outside', async () => {
  const root = fs.realpathSync(folderWith({ '.git/config': 'token' }));
  const files = await inCheckout(root, () => read(root, 'files: ., target: /app'));
  expect(namesIn((await sent(files)).content)).toEqual(['files/', 'files/orion.yaml']);
  fs.symlinkSync('..', join(root, 'conf'));
  await expect(inCheckout(root, () => read(root, conf))).rejects.toThrow('leads out of the repository');
});

test.each<[string, (directory: string) => unknown]>([
  ['it does not exist', (at) => fs.rmSync(at, { recursive: true })],
  ['it is larger than 16 MiB with a', (at) => fs.truncateSync(join(at, 'a'), 16 * MiB + 1)],
  ['pipe is a socket, pipe or device', (at) => execFileSync('mkfifo', [join(at, 'pipe')])],
  ['the link up leads outside, to ../b', (at) => fs.symlinkSync('../b', join(at, 'up'))],
  [
    'it has more than 10000 files',
    (at) => execFileSync('sh', ['-c', 'seq 10000 | xargs touch'], { cwd: at }),
  ],
])('apply and the importer say that %s', async (reason, spoil) => {
  const directory = folderWith({ 'conf/a': '' });
  const path = join(directory, 'conf');
  expect(localDisk().whyNotSent(path, [])).toBeUndefined();
  spoil(path);
  expect(localDisk().whyNotSent(path, [])).toBe(reason);
  await expect(read(directory, conf)).rejects.toThrow(
    `orion.yaml:6: spec.services[0].mounts[0].files: ${path} cannot be sent: ${reason}`,
  );
});

test.each([
  [`${conf}, readOnly: false`, undefined, 'always read-only'],
  [`${conf}, source: /srv`, undefined, 'source: a mount with files cannot have it'],
  [`${conf}, exclude: [../a]`, undefined, 'without ..'],
  ['files: ./conf', undefined, 'target: it is required'],
  [`${conf} }, { source: /srv, target: /etc/app/`, undefined, 'another mount has this target'],
  ['source: /srv, target: /a, exclude: [b]', undefined, 'it needs a local path in files'],
  [conf, 'command: run', 'only containers mount files'],
])('the mount { %s } is refused', async (mount, program, message) => {
  await expect(read(folderWith({ 'conf/a': '' }), mount, program)).rejects.toThrow(message);
});
