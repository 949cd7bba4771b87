// What the machines find in /share: Node, two builds of orion, an Express app with its packages, an image of PostgreSQL, and a Compose app.

import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { present } from '../../src/lib/assert.ts';
import { releaseInfoSchema } from '../../src/model/release.ts';
import { makeRelease } from '../../src/tooling/release/release.ts';
import { guestbookDirectory, guestbookImages } from '../apps/guestbook.ts';
import { packImage } from '../apps/images.ts';
import { projectRoot } from '../e2e/program.ts';
import { type Release, releasedCommits } from '../released/build.ts';
import { directory, hostAddress, run, share } from './machine.ts';

export const registryPort = 4_873;
export const registryDirectory = join(share, 'registry');

/** The programs of the host's PostgreSQL (Debian package postgresql). */
export function postgresPrograms(): string {
  const [newest] = readdirSync('/usr/lib/postgresql').toSorted().toReversed();
  return `/usr/lib/postgresql/${present(newest, 'PostgreSQL is installed')}/bin`;
}

/** The earlier release and the Express app take longest to prepare. */
export async function prepareSupplies({
  needsReleaseAndApp,
}: {
  needsReleaseAndApp: boolean;
}): Promise<void> {
  rmSync(share, { recursive: true, force: true });
  mkdirSync(registryDirectory, { recursive: true });
  supplyGuestbook();
  await Promise.all([
    supplyNode(),
    supplyOrion(projectRoot, 'current'),
    supplyImage(),
    ...(needsReleaseAndApp ? [supplyRelease(), supplyApp()] : []),
  ]);
}

/** The release of the current build, in /share/release. */
export async function supplyReleaseFiles(): Promise<void> {
  const arch = releaseInfoSchema.shape.arch.parse(process.arch);
  const out = join(share, 'release');
  rmSync(out, { recursive: true, force: true });
  await makeRelease({ arch, only: ['tar.gz', 'run'], out });
}

function supplyGuestbook(): void {
  cpSync(guestbookDirectory, join(share, 'guestbook'), { recursive: true });
  for (const [part, image] of Object.entries(guestbookImages))
    packImage(image, join(share, `guestbook/${part}.tar`));
}

/** In the layout of Node's own tarball. */
async function supplyNode(): Promise<void> {
  const npm = join(realpathSync(await run('sh', ['-c', 'command -v npm'])), '../..');
  cpSync(process.execPath, join(share, 'node/bin/node'));
  cpSync(npm, join(share, 'node/lib/node_modules/npm'), { recursive: true, verbatimSymlinks: true });
  for (const name of ['npm', 'npx']) {
    symlinkSync(`../lib/node_modules/npm/bin/${name}-cli.js`, join(share, 'node/bin', name));
  }
}

interface LockFile {
  readonly packages: Record<string, { readonly dev?: boolean; resolved: string; integrity?: string }>;
}

const readLockFile = (folder: string): LockFile =>
  JSON.parse(readFileSync(join(folder, 'package-lock.json'), 'utf8')) as LockFile;

/** A built checkout, as `npm install --global` leaves it. */
async function supplyOrion(checkout: string, name: string): Promise<void> {
  const { files } = JSON.parse(readFileSync(join(checkout, 'package.json'), 'utf8')) as {
    readonly files: readonly string[];
  };
  const packages = Object.entries(readLockFile(checkout).packages)
    .filter(([path, { dev }]) => path !== '' && dev !== true && existsSync(join(checkout, path)))
    .map(([path]) => path);
  const target = join(share, name);
  mkdirSync(target);
  await run('cp', ['-RLf', '--parents', 'package.json', ...files, ...packages, target], checkout);
  await run('chmod', ['+x', join(target, 'dist/src/main.js')]);
}

async function builtCheckout(commit: string): Promise<string> {
  const checkout = join(directory, commit);
  if (!existsSync(join(checkout, 'dist/bundle-inputs'))) {
    mkdirSync(checkout, { recursive: true });
    await run('git', ['archive', '--output', `${checkout}.tar`, commit], projectRoot);
    await run('tar', ['-xf', `${checkout}.tar`], checkout);
    await run('npm', ['ci', '--no-audit', '--no-fund'], checkout); // Its script `prepare` builds it.
  }
  return checkout;
}

/** The first release with `orion cluster init`. */
async function supplyRelease(): Promise<void> {
  await supplyOrion(await builtCheckout(releasedCommits['0.2.0']), 'released');
}

/** The installer of a release, made by its own tools, in /share/VERSION. */
export async function supplyInstaller(release: Release): Promise<void> {
  const checkout = await builtCheckout(releasedCommits[release]);
  const options = ['--arch', process.arch, '--only', 'run', '--out', join(share, release)];
  await run(process.execPath, ['dist/src/tooling/release/main.js', ...options], checkout);
}

const server = `import express from 'express';
const app = express();
app.get('/', (_request, response) => response.send('express'));
app.listen(process.env.PORT);
`;

/** The app's lock file leads to the test's registry, which serves the packages of the real one. */
async function supplyApp(): Promise<void> {
  const app = join(share, 'shop');
  mkdirSync(app);
  writeFileSync(join(app, 'package.json'), JSON.stringify({ name: 'shop', type: 'module' }));
  writeFileSync(join(app, 'server.js'), server);
  // The date fixes the versions of all its dependencies.
  await run('npm', ['install', '--no-audit', '--no-fund', '--before=2026-06-01', 'express@5'], app);
  const lock = readLockFile(app);
  for (const [index, [path, entry]] of Object.entries(lock.packages).entries()) {
    if (path === '') continue;
    const file = join(registryDirectory, `${index}.tgz`);
    await run('tar', ['-czf', file, '--exclude=node_modules', basename(path)], join(app, dirname(path)));
    entry.resolved = `http://${hostAddress}:${registryPort}/${basename(file)}`;
    delete entry.integrity;
  }
  rmSync(join(app, 'node_modules'), { recursive: true });
  writeFileSync(join(app, 'package-lock.json'), JSON.stringify(lock));
  writeFileSync(join(app, '.npmrc'), 'audit=false\nfund=false\nupdate-notifier=false\n');
}

/** Like the entry point of the official image: it initialises an empty directory without a word. */
const entryPoint = (bin: string): string => `#!/bin/sh -e
chown postgres /data && chmod 700 /data
as='/usr/bin/setpriv --reuid=999 --regid=999 --clear-groups'
if [ ! -e /data/PG_VERSION ]; then
  $as ${bin}/initdb --auth=trust --locale=C /data
  echo 'host all all all trust' >> /data/pg_hba.conf
fi
exec $as ${bin}/postgres -D /data -c listen_addresses='*' -c unix_socket_directories= -c jit=off
`;

/** The root file system of the image: PostgreSQL, its libraries, and busybox. */
export async function supplyImage({
  root = join(directory, 'image'),
  busybox = join(directory, 'base/bin/busybox'),
  file = join(share, 'postgres.tar'),
} = {}): Promise<void> {
  const bin = postgresPrograms();
  rmSync(root, { recursive: true, force: true });
  for (const path of ['bin', 'etc', 'data']) mkdirSync(join(root, path), { recursive: true });
  const modules = ['plpgsql', 'dict_snowball'].map((name) => join(dirname(bin), `lib/${name}.so`));
  const programs = [`${bin}/initdb`, `${bin}/postgres`, '/usr/bin/setpriv', ...modules];
  const libraries = new Set((await run('ldd', programs)).match(/\/\S+(?= \(0x)/g));
  const data = [dirname(bin).replace('/lib/', '/share/'), '/usr/share/zoneinfo/UTC'];
  await run('cp', ['-RL', '--parents', ...programs, ...libraries, ...data, root]);
  cpSync(busybox, join(root, 'bin/busybox'));
  for (const name of ['sh', 'chown', 'chmod']) symlinkSync('busybox', join(root, 'bin', name));
  writeFileSync(join(root, 'etc/passwd'), 'root:x:0:0::/:/bin/sh\npostgres:x:999:999::/data:/bin/sh\n');
  writeFileSync(join(root, 'start'), entryPoint(bin), { mode: 0o755 });
  await run('tar', ['-cf', file, '.'], root);
}
