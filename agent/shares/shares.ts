// Keeps the agent's threads off a share that hangs. A share is a file system that depends on a server or a daemon, also a pool.
//
// H1. `reach` and `isOnShare` access no share. Work on a path that is on one belongs in a child process (apart.ts).
// H2. At rest, only a sentinel accesses a share (sentinel.ts).
// H3. Code that must be synchronous calls `hangs` first, in the same turn. That waits for the sentinel, for at most `patienceMs`
//     of each outage. Its result lasts until the next `await`, so that no decision sees a share both present and absent.
// H4. An outage lasts until a prompt response. A soft mount whose server is off responds each time, but only after its timeout.
// H5. A share can stop after its sentinel's response, or for one file only. So a deputy makes the agent's calls on it (delegation.ts).
//     One that takes too long throws an inconclusive error, and the share hangs until that call returns.

import { lstatSync, readlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { isErrno, silentCode } from '../../src/lib/errors.ts';
import { sleep } from '../../src/lib/until.ts';
import { readDiskSpace, readDiskSpaceSync } from '../../src/platform/fs/disk-space.ts';
import { mayHang, readMountTable } from '../../src/platform/fs/mount-table.ts';
import { readOr } from '../../src/platform/process/proc-files.ts';
import { Deputy } from './deputy.ts';
import { directly } from './direct-calls.ts';
import { pause } from './memory-file.ts';
import { patienceMs, Sentinel, type Space } from './sentinel.ts';

/** The shares of one server hang together. So after a wait in vain, the next ones are short for a while. */
const shortPatienceMs = 200;
/** Until then, a share that does not respond may only be busy, or its disks may be spinning up. */
const doubtMs = 10_000;
const tableMs = 100;
const idleMs = 30_000;
const attemptsMax = 3;
/** The kernel follows this many links in one path. */
const linksMax = 40;

interface Watched {
  readonly sentinel: Sentinel;
  readonly idle: NodeJS.Timeout;
  /** Makes the agent's calls on this share (H5). */
  deputy?: Deputy;
  /** The result of `hangs`, cached until the next `await` (H3). */
  verdict?: boolean | undefined;
}

let table = { text: '', atMs: -Infinity, shares: new Map<string, string>() };
/** By the key of the mount. */
const watched = new Map<string, Watched>();
let gaveUpMs = -Infinity;

/** The key of each share's mount, by its mount point. Nothing runs without the root, so that does not count. */
function mountedShares(): ReadonlyMap<string, string> {
  if (performance.now() - table.atMs < tableMs) return table.shares;
  const text = readOr('/proc/self/mountinfo');
  if (text !== table.text) {
    table.shares = new Map();
    for (const mount of readMountTable(text)) {
      const { id, device, point } = mount;
      if (mayHang(mount) && !/^\/($|proc\/)/.test(point)) table.shares.set(point, `${id} ${device} ${point}`);
      else table.shares.delete(point);
    }
  }
  table = { ...table, text, atMs: performance.now() };
  return table.shares;
}

/** H1. Follows the links in `path` until it enters a share or does not exist. */
export function reach(path: string): string {
  const shares = mountedShares();
  const names = resolve(path).split('/');
  let [reached, links] = ['/', 0];
  for (let name = names.shift(); name !== undefined; name = names.shift()) {
    const next = join(reached, name);
    if (shares.has(next) || links > linksMax) return join(next, ...names);
    const target = directly(() => targetOf(next));
    if (target === undefined) reached = next;
    else {
      links += 1;
      if (target.startsWith('/')) reached = '/';
      names.unshift(...target.split('/'));
    }
  }
  return reached;
}

function targetOf(path: string): string | undefined {
  try {
    return lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true
      ? readlinkSync(path)
      : undefined;
  } catch {
    return undefined;
  }
}

/** The mount points of the shares on the way to `path`, outermost first. */
export const sharesAround = (path: string): string[] =>
  mountedShares().size === 0 ? [] : sharesAroundReached(reach(path));

/** The same for a path whose links are not to be followed. */
export const sharesAroundReached = (path: string): string[] =>
  [...mountedShares().keys()].filter((point) => `${path}/`.startsWith(`${point}/`)).sort();

/** Whether there was a share when the mounts were last read. It costs nothing. */
export const knowsShares = (): boolean => table.shares.size > 0;

/** The mount points of the shares at or below `directory`, which is without links. */
export const sharesWithin = (directory: string): string[] =>
  [...mountedShares().keys()].filter((point) => `${point}/`.startsWith(`${directory}/`));

export const isOnShare = (path: string): boolean => sharesAround(path).length > 0;

/** H3. Whether an access to `path` would have to wait. */
export const hangs = (path: string): boolean => sharesAround(path).some(hangsAt);

/** H3. False unless a share is mounted exactly at `point`. */
export function hangsAt(point: string): boolean {
  const share = watch(point);
  if (share === undefined) return false;
  if ((share.deputy?.lateMs() ?? 0) > 0) return true; // H5
  if (share.verdict === undefined) queueMicrotask(() => (share.verdict = undefined));
  return (share.verdict ??= !responds(share.sentinel));
}

/** For how long the share has kept its sentinel or its deputy waiting. */
const lateMs = (share: Watched | undefined): number =>
  Math.max(share?.sentinel.lateMs() ?? 0, share?.deputy?.lateMs() ?? 0);

/** H5. Undefined unless `point` has a share. Throws an inconclusive error if none can start. */
export function deputyAt(point: string): Deputy | undefined {
  const share = watch(point);
  try {
    if (share !== undefined && share.deputy?.isClosed !== false) share.deputy = new Deputy();
  } catch {
    throw silenceError(point);
  }
  return share?.deputy;
}

export const silenceError = (point: string): Error =>
  Object.assign(new Error(silenceOf(point)), { code: silentCode });

/** H3. All are asked first, so that their waits overlap. */
export function hungAmong(points: readonly string[]): string[] {
  for (const point of points) watch(point)?.sentinel.ask();
  return points.filter(hangsAt);
}

function responds(sentinel: Sentinel): boolean {
  if (sentinel.lateMs() > 0) return false; // H4
  // The first response includes the start of the sentinel.
  const isShort = sentinel.hasResponded && performance.now() - gaveUpMs < doubtMs;
  const limitMs = isShort ? shortPatienceMs : patienceMs;
  sentinel.ask();
  if ((sentinel.pendingMs() ?? 0) >= limitMs) return false;
  for (let ageMs = sentinel.pendingMs(); ageMs !== undefined; ageMs = sentinel.pendingMs()) {
    if (ageMs >= limitMs) {
      if (limitMs === patienceMs) gaveUpMs = performance.now();
      return false;
    }
    pause(ageMs);
  }
  return true;
}

/** Never waits, and knows only the shares that were asked. */
export const isAnyShareLate = (): boolean => [...watched.values()].some((share) => lateMs(share) > 0);

/** H5. Repeats `work` if a share has kept it waiting, after the time that disks need to spin up. `work` must be safe to interrupt. */
export async function retryAfterSilence<Result>(
  work: () => Promise<Result>,
  isWanted: () => boolean,
): Promise<Result> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await work();
    } catch (error) {
      if (!isErrno(error, silentCode) || attempt === attemptsMax) throw error;
      const untilMs = performance.now() + 2 * doubtMs;
      do await sleep(tableMs);
      while (isAnyShareLate() && isWanted() && performance.now() < untilMs);
      if (!isWanted()) throw error;
    }
  }
}

/** H3. Whether the share at `point` has ceased to respond only a moment ago. */
export function mayBeBusy(point: string): boolean {
  return hangsAt(point) && lateMs(watch(point)) < doubtMs;
}

/**
 * H2. Never waits. The result changes soon after the share at `point` hangs or returns, or one of `paths` changes: a file, whether a
 * directory is empty, or the names in one whose path ends with a slash.
 */
export function observe(point: string, paths: readonly string[]): string {
  const share = watch(point);
  share?.sentinel.ask(paths);
  return lateMs(share) >= doubtMs ? 'hangs' : `${mountedShares().get(point)} ${share?.sentinel.checksum}`;
}

/** Of a share, it is what its sentinel saw last. Throws if it is unknown. */
export function spaceOfSync(path: string): Space {
  const sentinel = watch(sharesAround(path).at(-1) ?? '')?.sentinel;
  if (sentinel?.space === undefined && hangs(path)) throw new Error(silenceOf(path));
  const space = sentinel?.space ?? readDiskSpaceSync(path);
  sentinel?.ask();
  return space;
}

export const spaceOf = async (path: string): Promise<Space> =>
  isOnShare(path) ? spaceOfSync(path) : readDiskSpace(path);

export const silenceOf = (path: string): string => `the file system of ${path} does not respond`;

/** Undefined unless `point` has a share. A machine that cannot start a sentinel goes on without it. */
function watch(point: string): Watched | undefined {
  const key = mountedShares().get(point);
  if (key === undefined) return undefined;
  const last = watched.get(key);
  if (last?.sentinel.isAlive === false && lateMs(last) === 0) forget(key);
  try {
    const share: Watched = watched.get(key) ?? {
      sentinel: new Sentinel(point),
      idle: setTimeout(() => {
        const isUsed = share.sentinel.pendingMs() !== undefined || share.deputy?.isClosed === false;
        if (isUsed && mountedShares().get(point) === key) share.idle.refresh();
        else forget(key);
      }, idleMs).unref(),
    };
    share.idle.refresh();
    watched.set(key, share);
    return share;
  } catch {
    return undefined;
  }
}

function forget(key: string): void {
  clearTimeout(watched.get(key)?.idle);
  watched.get(key)?.sentinel.close();
  watched.get(key)?.deputy?.close();
  watched.delete(key);
}
