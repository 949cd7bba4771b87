// The directory that every format of a release contains: the built npm package, its dependencies, Node and npm.

import { copyFile, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { supportedLevel } from '../../model/level.ts';
import { type ReleaseInfo, releaseInfoFile } from '../../model/release.ts';
import { version } from '../../model/version.ts';
import { binaries } from '../../platform/helper-programs.ts';
import { download, nodeVersion, unpack } from './downloads.ts';
import { repository, template } from './templates.ts';
import { runIn } from './tools.ts';

export type Arch = ReleaseInfo['arch'];

const npmPath = 'lib/node_modules/npm';

export async function assemble(directory: string, arch: Arch): Promise<ReleaseInfo> {
  const at = (path: string): string => join(directory, path);
  await download(`node-linux-${arch}`, directory, ['bin/node', 'LICENSE']);
  await copyFile(at('LICENSE'), at('LICENSE-node')); // orion's own replaces the original
  await download('npm', at(npmPath));
  // The pinned npm, so that the result does not depend on the installed one.
  const npm = (cwd: string, ...args: string[]): Promise<string> =>
    runIn(
      cwd,
      process.execPath,
      at(`${npmPath}/bin/npm-cli.js`),
      ...args,
      '--ignore-scripts',
      '--loglevel=error',
    );

  await unpack(at(await npm(repository, 'pack', '--pack-destination', directory)), directory);
  await copyFile(join(repository, 'package-lock.json'), at('package-lock.json'));
  const platform = ['--os=linux', `--cpu=${arch}`, '--libc=glibc'];
  await npm(directory, 'ci', '--omit=dev', ...platform, '--no-bin-links', '--no-audit', '--prefer-offline');
  // Lock files may name the registry.
  for (const lock of ['package-lock.json', 'node_modules/.package-lock.json']) await rm(at(lock));
  await keepNativeModules(at('node_modules'), arch);

  for (const [name, file] of Object.entries(binaries))
    await writeFile(at(`bin/${name}`), template('orion.sh', { file }), { mode: 0o755 });
  for (const name of ['npm', 'npx'])
    await writeFile(at(`bin/${name}`), template('npm.sh', { name }), { mode: 0o755 });
  const build = `${version}+${await readFile(at('dist/src/build-stamp'), 'utf8')}`;
  const info = { version, build, level: supportedLevel, arch, node: nodeVersion };
  await writeFile(at(releaseInfoFile), `${JSON.stringify(info, undefined, 2)}\n`);
  return info;
}

/** Removes the native modules of other platforms. Throws if one is missing: npm ignores a failed optional download. */
async function keepNativeModules(modules: string, arch: Arch): Promise<void> {
  const all = (await readdir(modules, { recursive: true })).filter((path) => path.endsWith('.node'));
  const kept = all.filter((path) => path.includes(`linux-${arch}/`) && !/\.(musl|abi\d+)\./.test(path));
  // msgpackr's module is optional, and has no glibc build for arm64.
  for (const name of ['classic-level', 'node-pty']) {
    if (!kept.some((path) => path.includes(name))) throw new Error(`npm did not install ${name} for ${arch}`);
  }
  for (const path of all) if (!kept.includes(path)) await rm(join(modules, path));
  await runIn(modules, 'find', '.', '-type', 'd', '-empty', '-delete');
}
