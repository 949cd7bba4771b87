// Node and orion where services can run them. In somebody's home, as nvm and a clone have them, other users cannot read them: then both are
// copied, with the packages that orion needs.

import {
  chmodSync,
  cpSync,
  existsSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { makeDirectories } from '../lib/directories.ts';
import { OrionError } from '../lib/errors.ts';

export interface Program {
  readonly node: string;
  /** The file that node runs as `orion`. */
  readonly mainFile: string;
}

export const copyFolder = '/opt/orion';
/** Says that this program made the copy, and may remove it. */
const markOf = (folder: string): string => join(folder, 'copied-by-orion');

/** What the program needs of its folder: the rest is for those who work on it. */
const parts = [
  'package.json',
  'dist/agent',
  'dist/bundle',
  'dist/raft',
  'dist/src',
  'dist/tui',
  'dist/web',
  'examples/systemd',
];

/** The folder of package.json. */
export const packageFolder = (mainFile: string): string => join(mainFile, '../../..');

/** `program` itself, or a copy of it in `target`. Throws CONFLICT for a `target` that this program has not made. */
export function forServices(program: Program, target: string): Program {
  const files = [program.node, program.mainFile];
  if (files.every(isPublic)) return program;
  if (existsSync(target) && !isCopy(target)) {
    const message = `${target} is there already, and services cannot read the orion that you run, ${program.mainFile}: install orion for all users, or remove ${target}`;
    throw new OrionError('CONFLICT', message);
  }
  const source = packageFolder(program.mainFile);
  const beside = `${target}.new`;
  rmSync(beside, { recursive: true, force: true });
  makeDirectories(beside, 0o755);
  const copy = (from: string, to: string): void =>
    cpSync(from, join(beside, to), { recursive: true, dereference: true });
  copy(program.node, 'node');
  chmodSync(join(beside, 'node'), 0o755);
  for (const part of parts) copy(join(source, part), part);
  for (const folder of packagesOf(source)) {
    const place = relative(source, folder);
    copy(folder, place.startsWith('..') ? place.slice(place.indexOf('node_modules')) : place);
  }
  writeFileSync(markOf(beside), `${source}\n`);
  rmSync(target, { recursive: true, force: true });
  renameSync(beside, target);
  return { node: join(target, 'node'), mainFile: join(target, relative(source, program.mainFile)) };
}

export const isCopy = (folder: string): boolean => existsSync(markOf(folder));

/** Whether every user, and a service that sees no homes, can read `path`. */
function isPublic(path: string): boolean {
  if (/^\/(home|root|run\/user)\//.test(path) || !/^[\w./@+-]+$/.test(path)) return false;
  if ((statSync(path).mode & 0o4) === 0) return false;
  for (let folder = dirname(path); folder !== '/'; folder = dirname(folder)) {
    if ((statSync(folder).mode & 0o1) === 0) return false;
  }
  return true;
}

/** The packages that the one in `root` needs to run. */
function packagesOf(root: string): readonly string[] {
  const found = new Set<string>();
  const visit = (folder: string): void => {
    const manifest = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as Record<string, object>;
    const { dependencies = {}, optionalDependencies = {}, peerDependencies = {} } = manifest;
    for (const name of Object.keys({ ...dependencies, ...optionalDependencies, ...peerDependencies })) {
      const needed = findPackage(name, folder);
      if (needed === undefined || found.has(needed)) continue; // optional ones may be absent
      found.add(needed);
      visit(needed);
    }
  };
  visit(root);
  // What stands within another one is copied with it.
  return [...found].filter((one) => ![...found].some((other) => one.startsWith(`${other}/`)));
}

/** As node finds it from `folder`. */
function findPackage(name: string, folder: string): string | undefined {
  for (let at = folder; ; at = dirname(at)) {
    const candidate = join(at, 'node_modules', name);
    if (existsSync(join(candidate, 'package.json'))) return candidate;
    if (at === dirname(at)) return undefined;
  }
}
