// Node and orion in a place from which root can run them: only root can change them, and every user can read them. Otherwise, as with nvm
// or a clone in a home directory, they are copied, with npm and the packages that orion needs.

import * as fs from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { OrionError } from '../../lib/errors.ts';
import { makeDirectories } from '../../platform/fs/directories.ts';
import {
  InstalledReleases,
  type Program,
  programIn,
  releaseInfoIn,
} from '../../platform/fs/installed-releases.ts';
import { removeTreeSync } from '../../platform/fs/remove-tree.ts';
import type { System } from './system.ts';

/** The second is for machines whose /opt/orion is a clone of another user. */
export const copyDirectories = ({ root }: System): readonly string[] => [
  `${root}/opt/orion`,
  `${root}/usr/local/lib/orion`,
];
/** Marks a copy that the installer made and may remove. */
const markOf = (directory: string): string => join(directory, 'copied-by-orion');

/** The parts of the package that are needed at run time. */
const parts = [
  'package.json',
  'dist/agent',
  'dist/bundle',
  'dist/jco',
  'dist/raft',
  'dist/src',
  'dist/tui',
  'dist/web',
  'examples/systemd',
];

/** The directory of package.json. */
export const packageDirectory = (mainFile: string): string => join(mainFile, '../../..');

/** The program for the units. A release is always copied, because its own directory may be replaced or removed. */
export async function installProgram(program: Program, system: System): Promise<Program> {
  const source = packageDirectory(program.mainFile);
  const { build } = releaseInfoIn(source) ?? {};
  if (build === undefined) return forServices(program, system);
  const releases = new InstalledReleases(system.root);
  if (!fs.existsSync(releases.pathOf(build)))
    await releases.add(build, async (staged) => system.run('cp', '-RP', '--', `${source}/.`, staged));
  return programIn(releases.pathOf(build));
}

/** `program` itself if root can trust it, or else a copy of it. Throws CONFLICT if there is no place for the copy. */
export function forServices(program: Program, system: System): Program {
  const unsafe = firstUnsafeIn(program);
  if (unsafe === undefined) return program;
  const targets = copyDirectories(system);
  const target = targets.find(isCopy) ?? targets.find((one) => !fs.existsSync(one));
  if (target === undefined) {
    const hint = `install Node and orion as root for all users, or remove ${targets.join(' or ')}`;
    throw new OrionError(
      'CONFLICT',
      `services cannot use ${unsafe}, and there is no place for a copy: ${hint}`,
    );
  }
  const source = packageDirectory(program.mainFile);
  const [staged, previous] = [`${target}.new`, `${target}.old`];
  for (const leftOver of [staged, previous]) removeTreeSync(leftOver);
  makeDirectories(staged, 0o755);
  for (const part of parts) copyTree(join(source, part), join(staged, part));
  for (const directory of packagesOf(source)) {
    const place = relative(source, directory);
    copyTree(
      directory,
      join(staged, place.startsWith('..') ? place.slice(place.indexOf('node_modules')) : place),
    );
  }
  copyNode(program.node, staged);
  fs.writeFileSync(markOf(staged), `${source}\n`);
  system.run('sync', '--file-system', staged); // A power cut must not leave the units with empty files.
  // Running replicas load files from these paths, so the directory is missing only between two renames.
  if (fs.existsSync(target)) fs.renameSync(target, previous);
  fs.renameSync(staged, target);
  removeTreeSync(previous);
  return { node: join(target, 'node'), mainFile: join(target, relative(source, program.mainFile)) };
}

export const isCopy = (directory: string): boolean => fs.existsSync(markOf(directory));

/** Puts `node`, `npm` and `npx` into `target`, which is on the PATH of replicas. */
function copyNode(node: string, target: string): void {
  // A distribution's Node needs its shared libraries and modules, and gets its security updates.
  if (firstUnsafe(node) === undefined) return fs.symlinkSync(node, join(target, 'node'));
  copyTree(node, join(target, 'node'));
  const npm = join(dirname(node), '../lib/node_modules/npm');
  if (!fs.existsSync(npm)) return;
  copyTree(npm, join(target, 'lib/npm'));
  for (const name of ['npm', 'npx']) fs.symlinkSync(`lib/npm/bin/${name}-cli.js`, join(target, name));
}

/** Copies what links lead to. Every user can read the copy and only its owner can write it, whatever the modes of the original. */
function copyTree(from: string, to: string): void {
  const found = fs.statSync(from, { throwIfNoEntry: false });
  if (found === undefined) return;
  if (found.isDirectory()) {
    for (const name of fs.readdirSync(from)) copyTree(join(from, name), join(to, name));
    return;
  }
  makeDirectories(dirname(to), 0o755);
  // Not copyFile: as root, it keeps the owner.
  fs.writeFileSync(to, fs.readFileSync(from), { mode: (found.mode & 0o100) === 0 ? 0o644 : 0o755 });
}

/** A path of `program` that another user than root can change, or that services cannot read. */
export function firstUnsafeIn({ node, mainFile }: Program): string | undefined {
  const source = packageDirectory(fs.realpathSync(mainFile));
  // An installed program of an earlier release has fewer parts.
  const existing = parts.map((part) => join(source, part)).filter((path) => fs.existsSync(path));
  const paths = [node, mainFile, ...existing, ...packagesOf(source)];
  return firstOf(paths, firstUnsafe);
}

function firstUnsafe(path: string): string | undefined {
  // The peer's unit hides home directories, and units take paths without quoting.
  if (/^\/(home|root|run\/user)\//.test(path) || !/^[\w./@+-]+$/.test(path)) return path;
  for (let above = dirname(path); above !== '/'; above = dirname(above)) {
    if (!isSafe(fs.statSync(above))) return above;
  }
  const real = fs.realpathSync(path);
  return real === path ? firstUnsafeBelow(path) : firstUnsafe(real);
}

function firstUnsafeBelow(path: string): string | undefined {
  const found = fs.lstatSync(path);
  if (found.isSymbolicLink()) return fs.existsSync(path) ? firstUnsafe(fs.realpathSync(path)) : undefined;
  if (!isSafe(found)) return path;
  const names = found.isDirectory() ? fs.readdirSync(path) : [];
  return firstOf(names, (name) => firstUnsafeBelow(join(path, name)));
}

function isSafe(found: fs.Stats): boolean {
  const writable = found.gid === 0 ? 0o002 : 0o022;
  const readable = found.isDirectory() ? 0o005 : 0o004;
  return found.uid === 0 && (found.mode & writable) === 0 && (found.mode & readable) === readable;
}

function firstOf(items: readonly string[], look: (item: string) => string | undefined): string | undefined {
  for (const item of items) {
    const found = look(item);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** The packages that the one in `root` needs to run. */
function packagesOf(root: string): readonly string[] {
  const found = new Set<string>();
  const visit = (directory: string): void => {
    const manifest = JSON.parse(fs.readFileSync(join(directory, 'package.json'), 'utf8')) as Record<
      string,
      object
    >;
    const { dependencies = {}, optionalDependencies = {}, peerDependencies = {} } = manifest;
    for (const name of Object.keys({ ...dependencies, ...optionalDependencies, ...peerDependencies })) {
      const needed = findPackage(name, directory);
      if (needed === undefined || found.has(needed)) continue; // optional ones may be absent
      found.add(needed);
      visit(needed);
    }
  };
  visit(root);
  // Nested packages are copied with their parent.
  return [...found].filter((one) => ![...found].some((other) => one.startsWith(`${other}/`)));
}

/** Resolves a package from `directory` as Node does. */
function findPackage(name: string, directory: string): string | undefined {
  for (let at = directory; ; at = dirname(at)) {
    const candidate = join(at, 'node_modules', name);
    if (fs.existsSync(join(candidate, 'package.json'))) return candidate;
    if (at === dirname(at)) return undefined;
  }
}
