// The build of a release, made from the history of this repository: once for each commit, then kept in `.orion/released`.

import { execFile, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import type * as client from '../../src/client/index.ts';
import { withAuthorities } from '../authorities.ts';
import { projectRoot } from '../e2e/program.ts';

/** By version. A new release adds its line, and what it stores (docs/internals/releasing.md). 0.2.0 reports itself as 0.1.0. */
export const releasedCommits = {
  '0.1.0': '1aadf2bb886c695f57804683141ff4fb2972f60b',
  '0.2.0': 'a25ab301adbbd37448a1ea687ad8678ec36a779f',
  '0.3.0': '82f5cb9c675746c7a33eb86afadb5c0e4c89c8da',
  '0.4.0': '4ca145cc3fd77a1dfa23409f7b094a0b294a5e1d',
  '0.5.0': '4737de9546f413a4e4a352e4632ec435200addcf',
} as const;

export type Release = keyof typeof releasedCommits;

/** The highest feature level of each. */
export const releasedLevels: Readonly<Record<Release, number>> = {
  '0.1.0': 1,
  '0.2.0': 2,
  '0.3.0': 3,
  '0.4.0': 4,
  '0.5.0': 5,
};

export const isRelease = (version: string): version is Release => Object.hasOwn(releasedCommits, version);

/** The newest release. */
export const previousRelease: Release = '0.5.0';

/** The one before it, beside which this build does not run. */
export const olderRelease: Release = '0.4.0';

/** What the build needs of a commit. */
const parts = ['.', ':!test', ':!bench', ':!docs'];

/** The steps that follow the compiler. A release has at most one of these programs. */
const laterSteps = ['dist/src/stamp.js', 'dist/src/tooling/build.js'];

export interface Build {
  /** The built `orion`. */
  readonly mainFile: string;
  /** Its client library. */
  readonly client: () => Promise<typeof client>;
}

export const buildIn = (directory: string): Build => ({
  mainFile: join(directory, 'dist/src/main.js'),
  client: async () =>
    (await import(pathToFileURL(join(directory, 'dist/src/client/index.js')).href)) as typeof client,
});

export const currentBuild = buildIn(projectRoot);

const run = promisify(execFile);

/** True when the history here goes back to `commit`: in a shallow clone, or without git, it does not. */
export const isInHistory = (commit: string): boolean =>
  spawnSync('git', ['cat-file', '-e', `${commit}^{tree}`], { cwd: projectRoot }).status === 0;

/** Builds `commit` unless that was done before. */
export async function buildOf(commit: string): Promise<Build> {
  const directory = join(projectRoot, '.orion/released', commit);
  if (existsSync(directory)) return buildIn(directory);
  const unfinished = `${directory}.${process.pid}`;
  mkdirSync(unfinished, { recursive: true });
  try {
    const archive = join(unfinished, 'source.tar');
    await run('git', ['archive', '--output', archive, commit, ...parts], { cwd: projectRoot });
    await run('tar', ['-xf', archive, '-C', unfinished]);
    rmSync(archive);
    const present = new Set(packagesOf(projectRoot));
    const hasSamePackages = packagesOf(unfinished).every((name) => present.has(name));
    const env = { ...process.env, ...withAuthorities };
    if (hasSamePackages) symlinkSync('../../../node_modules', join(unfinished, 'node_modules'));
    else await run('npm', ['ci', '--no-audit', '--no-fund'], { cwd: unfinished, env });
    const compiler = 'node_modules/typescript/bin/tsc';
    await run(process.execPath, [compiler, '-p', 'tsconfig.json', '--noCheck'], { cwd: unfinished });
    for (const step of laterSteps.filter((path) => existsSync(join(unfinished, path))))
      await run(process.execPath, [step], { cwd: unfinished });
    if (!existsSync(directory)) renameSync(unfinished, directory); // else another process was faster
  } finally {
    rmSync(unfinished, { recursive: true, force: true });
  }
  return buildIn(directory);
}

interface LockFile {
  readonly packages: Readonly<Record<string, { readonly version?: string; readonly dev?: boolean }>>;
}

/** Packages that the program needs to run and to be compiled, with their versions. */
function packagesOf(directory: string): readonly string[] {
  const { packages } = JSON.parse(readFileSync(join(directory, 'package-lock.json'), 'utf8')) as LockFile;
  const isNeeded = ([path, { dev }]: [string, { readonly dev?: boolean }]): boolean =>
    path !== '' && (dev !== true || /^node_modules\/(typescript|@types\/.*)$/.test(path));
  return Object.entries(packages)
    .filter(isNeeded)
    .map(([path, { version }]) => `${path}@${version}`);
}
