// Packs a release directory. Order, owners, modes and times are fixed, so the same sources give the same bytes.

import { createHash } from 'node:crypto';
import { mkdir, readdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type ReleaseInfo, releaseInfoFile } from '../../model/release.ts';
import { binaries } from '../../platform/helper-programs.ts';
import { template } from './templates.ts';
import { runIn } from './tools.ts';

/** The time of every file: 2020-01-01. */
const epochSeconds = 1_577_836_800;
const safeModes = 'u=rwX,go=rX,a-s';

const archNames = {
  x64: { debian: 'amd64', kernel: 'x86_64' },
  arm64: { debian: 'arm64', kernel: 'aarch64' },
};

export const sha256 = (bytes: Buffer): string => createHash('sha256').update(bytes).digest('hex');

/** Packs `orion` in `parent`. release.json comes first, so that a reader can stop there. */
export async function writeTarball(parent: string, file: string): Promise<void> {
  const rest = (await readdir(join(parent, 'orion'))).filter((name) => name !== releaseInfoFile).toSorted();
  const fixed = [
    '--sort=name',
    '--owner=root:0',
    '--group=root:0',
    `--mode=${safeModes}`,
    `--mtime=@${epochSeconds}`,
  ];
  const members = [
    `orion/${releaseInfoFile}`,
    '--no-recursion',
    'orion',
    '--recursion',
    ...rest.map((name) => `orion/${name}`),
  ];
  await runIn(parent, 'tar', '-czf', file, '--format=gnu', ...fixed, ...members);
}

/** A shell script followed by the tarball. */
export async function writeRunFile(tarball: string, info: ReleaseInfo, file: string): Promise<void> {
  const payload = await readFile(tarball);
  const digest = sha256(payload);
  const script = template('unpack.sh', {
    name: `${info.version}-${digest.slice(0, 16)}`,
    machine: archNames[info.arch].kernel,
    bytes: payload.length,
    digest,
  });
  await writeFile(file, [script, payload], { mode: 0o755 });
}

/** Packs `root`, which has the release in usr/lib/orion. */
export async function writeDeb(root: string, info: ReleaseInfo, file: string): Promise<void> {
  const at = (path: string): string => join(root, path);
  for (const path of ['DEBIAN', 'usr/bin', 'usr/share/doc/orion']) await mkdir(at(path), { recursive: true });
  for (const name of Object.keys(binaries)) await symlink(`../lib/orion/bin/${name}`, at(`usr/bin/${name}`));
  await writeFile(at('usr/share/doc/orion/copyright'), [
    await readFile(at('usr/lib/orion/LICENSE')),
    template('copyright'),
  ]);
  const sizes = (await runIn(root, 'find', 'usr', '-type', 'f', '-printf', '%s\n')).split('\n');
  const control = template('control', {
    version: info.version.replace('-', '~'), // Debian sorts `~` before the final version
    arch: archNames[info.arch].debian,
    kibibytes: sizes.reduce((sum, bytes) => sum + Math.ceil(Number(bytes) / 1024), 0),
  });
  await writeFile(at('DEBIAN/control'), control);
  for (const name of ['postinst', 'postrm'])
    await writeFile(at(`DEBIAN/${name}`), template(`${name}.sh`), { mode: 0o755 });
  await runIn(root, 'chmod', '-R', safeModes, '.');
  await runIn(
    root,
    'env',
    `SOURCE_DATE_EPOCH=${epochSeconds}`,
    'dpkg-deb',
    '--root-owner-group',
    '-Zgzip',
    '-z6',
    '--build',
    '.',
    file,
  );
}
