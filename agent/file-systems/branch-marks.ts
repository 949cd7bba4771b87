// Notices that a place on a pool lacks a branch. Each branch that has a part of the place gets these files in its `.branches/`:
//
//   ID.here       only on this branch; has the identity of the place
//   ID.known      for each marked branch; has its path
//   ID.given-up   for each branch whose loss a user has accepted
//
// B1. The marks are read through the pool. So a user can copy a branch to another, or the pool to one disk, and lose none of them.
// B2. They are written past the pool, and never change: the pool may have cached their size.
// B3. A branch without a part of the place is not written to, and may fail. Nor is one that a user has emptied, marks and all.
// B4. Each branch has a mark that no other has. A copy of its mark would hide the loss of the files that it has got since.
// B5. A branch that was rebuilt, as by snapraid, has its marks but may lack its newest files. Its marks are then other inodes.

import * as fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { isInconclusive } from '../../src/lib/errors.ts';
import { randomHex } from '../../src/lib/hash.ts';
import { namesIn } from '../../src/platform/fs/directories.ts';
import { fsyncDirectorySync, replaceFile } from '../../src/platform/fs/durable-file.ts';
import { failureToList, fileIdOn, onBranch, poolPathOf } from './pools.ts';
import { traitsOf } from './traits.ts';

export const marksName = '.branches';
export const identityName = '.place.json';

/** Each look at the place lists them, so a branch with more counts as used. */
const emptyDirectoriesMax = 2_000;

type Kind = 'here' | 'known' | 'given-up';

interface Gap {
  readonly id: string;
  readonly kind: 'lost' | 'returned';
  readonly branch: string;
}

const fileOf = (root: string, id: string, kind: Kind): string => join(root, marksName, `${id}.${kind}`);

const idsAmong = (names: readonly string[], kind: Kind): string[] =>
  names.flatMap((name) => (name.endsWith(`.${kind}`) ? name.replace(/\..*/, '') : []));

const branchIdsIn = (part: string): string[] => idsAmong(namesIn(join(part, marksName)), 'here');

/** Opening a file reaches its branch, even if the kernel has cached its name. */
function read(file: string): string | undefined {
  try {
    return fs.readFileSync(file, 'utf8');
  } catch (error) {
    if (isInconclusive(error)) throw error;
    return undefined;
  }
}

/** B2. The agent and its copier may do this at the same time. */
export function writeOnBranch(file: string, text: string): void {
  const directory = dirname(file);
  // The branch may have gone since it was listed. Marks in its empty mount point would count as lost when it returns.
  if (basename(directory) === marksName && !fs.existsSync(directory)) {
    fs.mkdirSync(directory, { mode: 0o700 });
    fsyncDirectorySync(dirname(directory));
  }
  replaceFile(file, text, { flush: true, temporary: `${file}.${process.pid}` });
  fsyncDirectorySync(directory);
}

function gapsIn(root: string, place: string | undefined): Gap[] {
  if (!fs.existsSync(join(root, marksName))) return [];
  const names = namesIn(join(root, marksName));
  const givenUp = idsAmong(names, 'given-up');
  return idsAmong(names, 'known').flatMap((id): Gap | [] => {
    const owner = read(fileOf(root, id, 'here'));
    const isForeign = owner !== undefined && place !== undefined && owner !== place;
    const isMember = !givenUp.includes(id) && !isForeign;
    if (isMember === (owner !== undefined)) return [];
    // The pool may still find the file on the dead branch first.
    const [branch = id] = [root, ...partsOf(root)].flatMap((one) => read(fileOf(one, id, 'known')) ?? []);
    return { id, kind: isMember ? 'lost' : 'returned', branch };
  });
}

/** Why the pool does not show exactly the files of the place at `root`, if so. `place`: its identity, if that is known. */
export function findGap(root: string, place?: string): string | undefined {
  const [gap] = gapsIn(root, place);
  if (gap === undefined) return undefined;
  return gap.kind === 'lost'
    ? `its pool lacks the files in ${gap.branch}`
    : `its pool shows the outdated files in ${gap.branch}, which was given up: move that directory away`;
}

/** The directories of the branches that make up the directory `root`. None unless it is on a pool. */
export function partsOf(root: string): string[] {
  const { branches = [] } = traitsOf(root);
  if (branches.length === 0) return [];
  const path = poolPathOf(root);
  return branches.flatMap((branch) => {
    const part = onBranch(branch, path).toString();
    return failureToList(part) === undefined && fs.lstatSync(part).isDirectory() ? part : [];
  });
}

/** B3. Tools that move files leave the directories behind. */
function isEmptied(part: string, root: string): boolean {
  if (branchIdsIn(part).length > 0) return false;
  const known = idsAmong(namesIn(join(root, marksName)), 'known');
  if (known.every((id) => read(fileOf(root, id, 'known')) !== part)) return false;
  const directories = [part];
  for (const directory of directories) {
    if (failureToList(directory) !== undefined) return false;
    const entries = fs.readdirSync(directory, { withFileTypes: true });
    if (directories.length + entries.length > emptyDirectoriesMax) return false;
    if (entries.some((entry) => !entry.isDirectory())) return false;
    directories.push(...entries.map(({ name }) => join(directory, name)));
  }
  return true;
}

/** B4. A pool may list one directory twice. */
function hasOwnMark(part: string, parts: readonly string[]): boolean {
  const { dev, ino } = fs.statSync(part, { bigint: true });
  const others = parts.filter((one) => {
    const stats = fs.statSync(one, { bigint: true });
    return stats.dev !== dev || stats.ino !== ino;
  });
  const shared = new Set(others.flatMap(branchIdsIn));
  return branchIdsIn(part).some((id) => !shared.has(id));
}

/** Writes what is not there yet, and with it a copy of the identity. The place has no gap. */
export function markBranches(root: string, place: string, parts: readonly string[]): void {
  const known = new Map<string, string>();
  const used = parts.filter((part) => !isEmptied(part, root));
  const onEach = (write: (part: string) => void): void => {
    for (const part of used) {
      try {
        write(part);
      } catch {
        // A branch that is full or read-only must not keep the others from their marks. The next call tries again.
      }
    }
  };
  onEach((part) => {
    const identity = join(part, identityName);
    if (!fs.existsSync(identity)) writeOnBranch(identity, fs.readFileSync(join(root, identityName), 'utf8'));
    if (!hasOwnMark(part, used)) writeOnBranch(fileOf(part, randomHex(8), 'here'), place);
    for (const id of branchIdsIn(part)) known.set(id, part);
  });
  onEach((part) => {
    for (const [id, where] of known)
      if (!fs.existsSync(fileOf(part, id, 'known'))) writeOnBranch(fileOf(part, id, 'known'), where);
  });
}

/** What keeps orion from noticing the loss of a branch, or is wrong with one that it does not use (B3). */
export function findPoolWarning(root: string): string | undefined {
  const { branches } = traitsOf(root);
  if (branches?.length === 0)
    return 'does not reveal its branches, so copies there may not survive a power cut, and a lost branch is not noticed: run the agent as root, install attr, and remove the option `xattr=nosys`';
  const failed = branches?.find((branch) => failureToList(branch) !== undefined);
  if (failed !== undefined) return `cannot read its branch ${failed}: repair it, or remove it from the pool`;
  const parts = partsOf(root);
  const unmarked = parts.find((part) => !hasOwnMark(part, parts) && !isEmptied(part, root));
  return unmarked && `has files in ${unmarked}, where the agent cannot write, so their loss is not noticed`;
}

/** Ends all gaps: a lost branch is given up, and one that has returned is taken as it is. */
export function closeGaps(root: string, place: string | undefined): void {
  const parts = partsOf(root);
  for (const { id, kind } of gapsIn(root, place)) {
    for (const part of parts.length > 0 ? parts : [root]) {
      if (kind === 'lost') writeOnBranch(fileOf(part, id, 'given-up'), '');
      else for (const one of ['known', 'here'] as const) fs.rmSync(fileOf(part, id, one), { force: true });
    }
  }
}

/** The root of the marked place that has `path`. Volumes may contain anything, so it is the outermost one. */
export function markedRootOf(path: fs.PathLike): string | undefined {
  let found: string | undefined;
  const { dev } = fs.statSync(path);
  for (
    let at = fs.realpathSync.native(path);
    at !== '/' && fs.statSync(at, { throwIfNoEntry: false })?.dev === dev;
    at = dirname(at)
  )
    if (fs.existsSync(join(at, marksName)) && fs.existsSync(join(at, identityName))) found = at;
  return found;
}

/** B5. Identifies the branches of the place that has `path`. Empty unless that is on a pool. */
export function branchStampsOf(path: string): string[] {
  const root = traitsOf(path).branches && markedRootOf(path);
  return (root === undefined ? [] : partsOf(root))
    .flatMap((part) => branchIdsIn(part).flatMap((id) => fileIdOn(part, fileOf('/', id, 'here')) ?? []))
    .sort();
}

/** Follows a change that all branches must have got. */
export function assertNoGap(root: string | undefined): void {
  const gap = root === undefined ? undefined : findGap(root);
  if (gap !== undefined) throw new Error(`${root} is incomplete: ${gap}`);
}
