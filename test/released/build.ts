// The build of a release, made from the history of this repository: once for each commit, then kept in `.orion/released`.

import { execFile, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import type * as client from '../../src/client/index.ts';
import { withAuthorities } from '../authorities.ts';
import { projectRoot } from '../e2e/program.ts';

/** By version. A new release adds its line, and what it stores (make.ts). 0.2.0 reports itself as 0.1.0. */
export const releasedCommits = {
  '0.1.0': '1aadf2bb886c695f57804683141ff4fb2972f60b',
  '0.2.0': 'a25ab301adbbd37448a1ea687ad8678ec36a779f',
} as const;

/** The first release. */
export const releasedCommit = releasedCommits['0.1.0'];

/** What the build needs of a commit; its tests and documents stay out. */
const parts = [
  'src',
  'raft',
  'agent',
  'tui',
  'examples',
  'package.json',
  'package-lock.json',
  'tsconfig.json',
];

export interface Build {
  /** The built `orion`. */
  readonly mainFile: string;
  /** Its client library. */
  readonly client: () => Promise<typeof client>;
}

const buildIn = (directory: string): Build => ({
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
    // Node and TypeScript look for packages in the folders above, too: those of this repository serve if they are the same.
    const present = new Set(packagesOf(projectRoot));
    const hasSamePackages = packagesOf(unfinished).every((name) => present.has(name));
    const env = { ...process.env, ...withAuthorities };
    if (!hasSamePackages) await run('npm', ['ci', '--no-audit', '--no-fund'], { cwd: unfinished, env });
    const compiler = join(hasSamePackages ? projectRoot : unfinished, 'node_modules/typescript/bin/tsc');
    await run(process.execPath, [compiler, '-p', 'tsconfig.json', '--noCheck'], { cwd: unfinished });
    const stamp = join(unfinished, 'dist/src/stamp.js');
    if (existsSync(stamp)) await run(process.execPath, [stamp]);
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
