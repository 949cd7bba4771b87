// Enforces a replica's resource limits with cgroups(7).
//
// C1. Each start of a replica with limits gets a new cgroup in each hierarchy, so its counters begin at zero. The process joins
//     before the program is loaded (shim.ts), so all its descendants are included.
// C2. In v1, the cgroup is a child of the agent's. In v2, a cgroup with processes cannot have limited children, so it is a
//     sibling. A limit on the agent's own cgroup is meant for its replicas too, so in that case they stay in it.
// C3. If the agent may not create cgroups, a start has none, and its memory is polled instead (process-runtime.ts).
// C4. A cgroup is removed once it is empty. The next agent on the machine removes those that were left behind.
// C5. A replica with a volume gets a cgroup in the freezer's hierarchy even without limits (volumes/pausing/). That is the v1
//     freezer if it is mounted, since container engines then use it too.
// C6. With a delegated cgroup, every replica gets one. That keeps it from the agent's share of the machine (protection.ts), and counts
//     its OOM kills.
//
// Under systemd, v2 cgroups belong in a separate delegated unit, which ORION_CGROUP names. The agent's unit would not work:
// systemd starts a service in the unit's own cgroup, and the kernel refuses that (EBUSY) while controllers are enabled there for
// replicas that still run.

import * as fs from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import type { ResourceLimits } from '../../../src/model/services/resource-limits.ts';
import { makeDirectories } from '../../../src/platform/fs/directories.ts';
import { isWritable } from '../../files.ts';
import { agentLimits } from '../../limits.ts';

type Controller = 'cpu' | 'memory';
export const controllers: readonly Controller[] = ['memory', 'cpu'];

/** The content of `/proc/self/cgroup` and `/proc/self/mountinfo`. */
export interface KernelView {
  readonly groups: string;
  readonly mounts: string;
  /** ORION_CGROUP: a version 2 cgroup without processes that is delegated to agents, as a path within the hierarchy. */
  readonly delegated?: string | undefined;
}

interface Hierarchy {
  readonly version: 1 | 2;
  /** The parent of the agents' cgroups. */
  readonly base: string;
  /** Controllers are enabled from here down to `base`. */
  readonly root: string;
  readonly mount: Mount;
  /** The agent's own cgroup. */
  readonly own: string;
  readonly controllers: readonly Controller[];
  /** It is the freezer's hierarchy, in which a replica with a volume gets a cgroup even without limits (C5). */
  readonly isFreezer: boolean;
  /** C6: all programs of users leave the agent's cgroup. */
  readonly takesAll: boolean;
}

/** A cgroup that can be frozen. */
export interface Freezer {
  readonly version: 1 | 2;
  readonly path: string;
}

/** A group of one start. */
export interface Cgroup {
  readonly path: string;
  /** What it limits, or only counts (C6). */
  readonly limited: readonly Controller[];
}

export interface MemoryKills {
  /** False: the machine had no memory left. */
  readonly wasAtLimit: boolean;
}

/** The prefix of an agent's cgroup. Those of systemd units also begin with `orion-`. */
const prefix = 'orion-replicas-';

/** Engines name a container's cgroup after its id. */
const containerId = /[\da-f]{64}/;

export class Cgroups {
  readonly #hierarchies: readonly Hierarchy[];
  readonly #directory: string;

  constructor(agentId: string, view: KernelView = kernelView()) {
    this.#directory = `${prefix}${agentId}`;
    this.#hierarchies = hierarchiesOf(view);
  }

  get isUsable(): boolean {
    return this.#hierarchies.some((one) => one.controllers.length > 0 && isWritable(one.base));
  }

  /** Where the memory cgroup that a run file names is now, which `moveReplicaGroups` may have changed. Never a path outside the hierarchies. */
  locate(recorded: string | undefined): string | undefined {
    if (recorded === undefined) return undefined;
    return this.#hierarchies
      .flatMap(({ base, mount }) => [
        ...(resolve(recorded).startsWith(`${mount.point}/`) ? [resolve(recorded)] : []),
        join(base, this.#directory, basename(recorded)),
      ])
      .find((path) =>
        ['memory.max', 'memory.limit_in_bytes'].some((file) => fs.existsSync(join(path, file))),
      );
  }

  /** C5: the cgroup of the replica or container that `pid` is in. Never one that contains the agent. */
  freezerOf(pid: number): Freezer | undefined {
    const hierarchy = this.#hierarchies.find(({ isFreezer }) => isFreezer);
    const its = hierarchy && groupIn(hierarchy.mount, read(`/proc/${pid}/cgroup`) ?? '');
    if (hierarchy === undefined || its === undefined) return undefined;
    let path = hierarchy.mount.point;
    for (const name of relative(path, its).split('/')) {
      const isWhole = basename(path) === this.#directory || containerId.test(name);
      path = join(path, name);
      if (isWhole && !`${hierarchy.own}/`.startsWith(`${path}/`)) return this.freezerAt(path);
    }
    return undefined;
  }

  /** Undefined if `path` is not in the freezer's hierarchy. */
  freezerAt(path: string): Freezer | undefined {
    const hierarchy = this.#hierarchies.find(({ isFreezer }) => isFreezer);
    const isInside = hierarchy !== undefined && resolve(path).startsWith(`${hierarchy.mount.point}/`);
    return isInside ? { version: hierarchy.version, path } : undefined;
  }

  /** C1, C5, C6. Never throws: limits that cannot be set are omitted from the result (C3). */
  make(assignmentId: string, most: ResourceLimits, { isFreezable = false } = {}): readonly Cgroup[] {
    this.remove(assignmentId);
    const name = `${nameOf(assignmentId)}.${Date.now().toString(36)}`;
    return this.#hierarchies.flatMap((hierarchy) => {
      const wanted = hierarchy.controllers.filter(
        (one) => most[one] !== undefined || (hierarchy.takesAll && one === 'memory'),
      );
      const isNeeded =
        hierarchy.takesAll || (isFreezable && hierarchy.isFreezer && !hasLimits(hierarchy.own));
      if ((wanted.length === 0 && !isNeeded) || !fs.existsSync(hierarchy.base)) return [];
      const directory = join(hierarchy.base, this.#directory);
      const path = join(directory, name);
      try {
        if (hierarchy.version === 2) enableBelow(hierarchy.root, hierarchy.base, wanted);
        makeDirectories(directory);
        if (hierarchy.version === 2) enable(directory, wanted);
        fs.mkdirSync(path);
      } catch {
        return [];
      }
      const limited = wanted.filter(
        (controller) =>
          most[controller] === undefined || set(path, settingsOf(hierarchy.version, controller, most)),
      );
      if (limited.length > 0 || isNeeded) return [{ path, limited }];
      removeGroup(path);
      return [];
    });
  }

  /** C4: removes those that are empty. */
  remove(assignmentId: string): void {
    for (const { base } of this.#hierarchies) {
      const directory = join(base, this.#directory);
      for (const name of namesIn(directory)) {
        if (name.startsWith(`${nameOf(assignmentId)}.`)) removeGroup(join(directory, name));
      }
      removeGroup(directory);
    }
  }

  /** C4. Call before starting anything. New cgroups are spared, since another agent may be about to use them. */
  prune(nowMs = Date.now()): void {
    for (const { base } of this.#hierarchies) {
      for (const directory of namesIn(base).filter((name) => name.startsWith(prefix))) {
        const isOwn = directory === this.#directory;
        for (const name of namesIn(join(base, directory))) {
          const madeMs = Number.parseInt(name.slice(name.lastIndexOf('.') + 1), 36);
          if (isOwn || nowMs - madeMs > agentLimits.abandonedGroupMs)
            removeGroup(join(base, directory, name));
        }
        removeGroup(join(base, directory));
      }
    }
  }
}

/** C6: the cgroup that builds, hooks, checks and other commands share. It may not exist yet. */
export function commandGroup(): string | undefined {
  const hierarchy = hierarchiesOf(kernelView()).find(({ takesAll }) => takesAll);
  return hierarchy && join(hierarchy.base, 'commands');
}

/**
 * Moves running replicas with their limits from one version 2 cgroup to another, and disables the controllers of the first, so that systemd
 * can start a process there. Both are paths within the hierarchy. Memory that a replica already uses stays charged to `from`.
 */
export function moveReplicaGroups(
  paths: { readonly from: string; readonly to: string },
  { mounts }: Pick<KernelView, 'mounts'> = kernelView(),
): void {
  const mount = mounts
    .split('\n')
    .flatMap(parseMount)
    .find(({ type }) => type === 'cgroup2');
  if (mount === undefined) return;
  const [from, to] = [pathIn(mount, paths.from), pathIn(mount, paths.to)];
  for (const directory of namesIn(from).filter((name) => name.startsWith(prefix))) {
    const [source, target] = [join(from, directory), join(to, directory)];
    makeDirectories(target);
    for (const path of [to, target]) enable(path, enabledIn(source));
    for (const name of namesIn(source)) moveGroup(join(source, name), join(target, name));
    disableAll(source);
    removeGroup(source);
  }
  disableAll(from);
}

/** Passes over a cgroup whose processes fork while they are moved. */
const movePassesMax = 50;

function moveGroup(source: string, target: string): void {
  makeDirectories(target);
  for (const [file] of controllers.flatMap((controller) => settingsOf(2, controller, {}))) {
    const value = read(join(source, file));
    if (value !== undefined) write(join(target, file), value);
  }
  for (let pass = 0; pass < movePassesMax; pass += 1) {
    const pids = wordsIn(join(source, 'cgroup.procs'));
    if (pids.length === 0) break;
    for (const pid of pids) write(join(target, 'cgroup.procs'), pid);
  }
  removeGroup(source);
}

/** Whether the kernel killed processes of a group for memory. */
export function memoryKillsIn(path: string): MemoryKills | undefined {
  const events = read(join(path, 'memory.events')); // Version 2.
  if (counterIn(events ?? read(join(path, 'memory.oom_control')) ?? '', 'oom_kill') === 0) return undefined;
  if (events !== undefined) return { wasAtLimit: counterIn(events, 'oom') > 0 };
  // Version 1 reports the peak usage instead, which excludes the last, failed charge.
  const [most, limit] = ['memory.max_usage_in_bytes', 'memory.limit_in_bytes'].map((file) =>
    Number(read(join(path, file))),
  );
  return { wasAtLimit: (most ?? 0) >= (limit ?? 0) * 0.9 };
}

const counterIn = (text: string, name: string): number =>
  Number(new RegExp(`^${name} (\\d+)$`, 'm').exec(text)?.[1] ?? 0);

const nameOf = (assignmentId: string): string => encodeURIComponent(assignmentId);

/** The kernel's CPU accounting period, in microseconds. */
const periodUs = 100_000;

type Setting = readonly [file: string, value: string | number, isOptional?: 'optional'];

function settingsOf(version: 1 | 2, controller: Controller, most: ResourceLimits): readonly Setting[] {
  const { cpu = 0, memory = 0 } = most;
  const quotaUs = Math.round(cpu * periodUs);
  if (controller === 'cpu') {
    return version === 2
      ? [['cpu.max', `${quotaUs} ${periodUs}`]]
      : [
          ['cpu.cfs_period_us', periodUs],
          ['cpu.cfs_quota_us', quotaUs],
        ];
  }
  // No swap: a replica at its limit would slow down the whole machine instead of being killed.
  return version === 2
    ? [
        ['memory.max', memory],
        ['memory.swap.max', 0, 'optional'],
        ['memory.oom.group', 1, 'optional'],
      ]
    : [
        ['memory.limit_in_bytes', memory],
        ['memory.memsw.limit_in_bytes', memory, 'optional'],
      ];
}

function set(path: string, settings: readonly Setting[]): boolean {
  return settings.every(([file, value, isOptional]) => {
    return write(join(path, file), String(value)) || isOptional !== undefined;
  });
}

/** Enables limits for the children of `directory` (version 2). */
function enable(directory: string, wanted: readonly string[]): void {
  const enabled = enabledIn(directory);
  for (const one of wanted)
    if (!enabled.includes(one)) write(join(directory, 'cgroup.subtree_control'), `+${one}`);
}

function disableAll(directory: string): void {
  for (const one of enabledIn(directory)) write(join(directory, 'cgroup.subtree_control'), `-${one}`);
}

const enabledIn = (directory: string): readonly string[] =>
  wordsIn(join(directory, 'cgroup.subtree_control'));

function enableBelow(root: string, base: string, wanted: readonly Controller[]): void {
  if (base !== root) enableBelow(root, dirname(base), wanted);
  enable(base, wanted);
}

function hierarchiesOf({ groups, mounts, delegated }: KernelView): readonly Hierarchy[] {
  const all = mounts.split('\n').flatMap(parseMount);
  const freezer =
    all.find(({ options }) => options.includes('freezer')) ?? all.find(({ type }) => type === 'cgroup2');
  const found: Hierarchy[] = [];
  for (const mount of all) {
    const own = groupIn(mount, groups);
    if (own === undefined) continue;
    const shared = { mount, own, isFreezer: mount === freezer };
    if (mount.type === 'cgroup') {
      const its = controllers.filter((one) => mount.options.includes(one));
      found.push({ ...shared, version: 1, base: own, root: mount.point, controllers: its, takesAll: false });
      continue;
    }
    const offered = (read(join(mount.point, 'cgroup.controllers')) ?? '').trim().split(' ');
    const its = controllers.filter((one) => offered.includes(one) && !isBounded(own, one));
    const root = delegated === undefined ? mount.point : pathIn(mount, resolve('/', delegated));
    const base = delegated !== undefined || own === root ? root : dirname(own);
    const takesAll = delegated !== undefined && !hasLimits(own);
    found.push({ ...shared, version: 2, base, root, controllers: its, takesAll });
  }
  return found.filter((one) => one.controllers.length > 0 || one.isFreezer);
}

/** The directory of a process's cgroup under `mount`. `groups` is the content of its `/proc/PID/cgroup`. */
function groupIn(mount: Mount, groups: string): string | undefined {
  for (const line of groups.split('\n')) {
    const [, names, path] = /^\d+:([^:]*):(\/.*)$/.exec(line) ?? [];
    if (names === undefined || path === undefined) continue;
    const isIts =
      mount.type === 'cgroup2' ? names === '' : names.split(',').some((one) => mount.options.includes(one));
    if (isIts) return pathIn(mount, path);
  }
  return undefined;
}

/** Whether the cgroup at `path` has a limit, which its replicas must not escape (C2). */
function isBounded(path: string, controller: Controller): boolean {
  const bound = read(join(path, `${controller}.max`));
  return bound !== undefined && !bound.startsWith('max');
}

const hasLimits = (path: string): boolean => controllers.some((one) => isBounded(path, one));

interface Mount {
  readonly type: string;
  readonly point: string;
  /** Which group of the hierarchy is seen at `point`. */
  readonly root: string;
  readonly options: readonly string[];
}

/** proc(5), `/proc/PID/mountinfo`. */
function parseMount(line: string): readonly Mount[] {
  const [first = '', second = ''] = line.split(' - ');
  const [, , , root = '', point = ''] = first.split(' ');
  const [type = '', , options = ''] = second.split(' ');
  return type === 'cgroup' || type === 'cgroup2' ? [{ type, point, root, options: options.split(',') }] : [];
}

function pathIn({ point, root }: Mount, group: string): string {
  const isBelow = root !== '/' && (group === root || group.startsWith(`${root}/`));
  return resolve(join(point, isBelow ? group.slice(root.length) : group));
}

const kernelView = (): KernelView => ({
  groups: read('/proc/self/cgroup') ?? '',
  mounts: read('/proc/self/mountinfo') ?? '',
  delegated: process.env['ORION_CGROUP'] || undefined,
});

function namesIn(directory: string): readonly string[] {
  try {
    const entries = fs.readdirSync(directory, { withFileTypes: true });
    return entries.filter((entry) => entry.isDirectory()).map(({ name }) => name);
  } catch {
    return [];
  }
}

/** The kernel keeps a group that has processes or other groups. */
function removeGroup(path: string): void {
  try {
    fs.rmdirSync(path);
  } catch {
    // Then it is removed later.
  }
}

function read(path: string): string | undefined {
  try {
    return fs.readFileSync(path, 'latin1');
  } catch {
    return undefined;
  }
}

const wordsIn = (path: string): readonly string[] => (read(path) ?? '').split(/\s+/).filter(Boolean);

function write(path: string, text: string): boolean {
  try {
    fs.writeFileSync(path, text);
    return true;
  } catch {
    return false;
  }
}
