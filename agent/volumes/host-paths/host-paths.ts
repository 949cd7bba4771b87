// Keeps the *converted paths* of this node, the directories and files that have become volumes, showing those
// volumes. A review derives a *wish* for each from the orders, and a helper process carries it out (main.ts).
//
// H1. The original leaves the path before the volume first appears there, and only a note stays, which nobody
//     can change. So without a mount, as after a boot, the path shows no outdated files, and takes no writes.
// H2. The volume is mounted there while a replica uses it or could start on it. Like a replica, such a *view*
//     keeps the directory from being replaced or set aside, and outlasts the agent.
// H3. The last copy of a move follows the *seal*: every view has turned read-only, and is gone. Linux refuses
//     that while a file is open for writing, and the move then fails.
// H4. A view ends with the lease that allows an automatic failover (expiry.ts).
// H5. Only `orion volume forget` removes an original. When the app or the volume is deleted, the path is
//     *returned*: it gets the volume's files if they are here, and the original appears next to it.
// H6. A view is read-only while Compose could start a second writer on it (neighbours.ts).
// H7. A path is left alone until an app mounts its volume. So after an interrupted start, Compose finds its files as they were.
// H8. Each request takes a process, for which the replicas of its volume wait. So after a boot, the views follow the starts,
//     except those that a container needs.
//
// Why not a symbolic link: backup tools would save only the link, and containers could not follow it. Why not
// the node's copy while the app is away: it changes under its readers, and is outdated while the agent is down.

import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '../../../src/lib/errors.ts';
import { hash128 } from '../../../src/lib/hash.ts';
import { until } from '../../../src/lib/until.ts';
import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import { mountsVolume } from '../../../src/model/services/volumes.ts';
import { type FileSystem, readMountTable } from '../../../src/platform/fs/mount-table.ts';
import type { GroupOrder, PathOrder, VolumeState } from '../../../src/protocol/agent/volume-orders.ts';
import type { ModuleHost } from '../../module.ts';
import { stageDelayMs } from '../../replicas/lease-stages.ts';
import type { Status } from '../../replicas/status.ts';
import { assertUnused, resolved } from '../history/import-source.ts';
import { isFenced } from '../orders/fence.ts';
import type { VolumeParts } from '../orders/parts.ts';
import { overlaps } from '../paths.ts';
import { Expiry } from './expiry.ts';
import { type Neighbours, processesOf, readNeighbours } from './neighbours.ts';
import { type PathRecord, readRecord, readRecords } from './record.ts';
import { ask, type Wish } from './request.ts';

const pollMs = 500;
/** Between two attempts after an error, and between two looks at the engine while no path has a rival. */
const retryMs = 10_000;
/** H8. The leader may withdraw all replicas of the last boot, and send new ones a moment later. */
const boot = { quietMs: 3_000, waitMsMax: 60_000 };
/** The originals of an adopted app stay until it is ready, which is no reason for a warning. */
const rivalGraceMs = 300_000;

type OwnVolume = GroupOrder['volumes'][number];

interface Options extends ModuleHost {
  /** Whether a replica uses the volume of this name, or is about to. */
  readonly isUsed: (name: string) => boolean;
  /** Whether a leader has confirmed that a replica could start on this volume of the node. */
  readonly isUsable: (volume: OwnVolume) => boolean;
  /** False while its files are about to move into an image, or out of it. */
  readonly isSettled: (volume: OwnVolume) => boolean;
  readonly onChange: () => void;
}

interface Entry extends VolumeId {
  record: PathRecord | undefined;
  /** The last request, with all that should cause another one. */
  last?: { readonly wish: Wish; readonly key: string; readonly atMs: number; readonly error?: string };
  /** The mount at the path after that request. */
  mount?: string;
  problems: readonly string[];
  neighbours: Neighbours;
  /** Why it could not be returned. It then goes on showing the volume. */
  whyNotReturned?: string | undefined;
  isBusy: boolean;
}

const unknown: Neighbours = { containers: [], rival: 'the container engine does not respond' };

const isCovered = (record: PathRecord | undefined): record is PathRecord =>
  record !== undefined && record.phase !== 'returned';

const awaitsStart = ({ state, pid }: Status): boolean => state === 'starting' && pid === undefined;

const hasLastingRival = ({ neighbours, record, last }: Entry): boolean =>
  neighbours.rival !== undefined &&
  record?.shown !== undefined &&
  performance.now() - (last?.atMs ?? Infinity) > rivalGraceMs;

/** Kept until the next `await`, so that a review reads it once for all paths. */
let mountTable: readonly FileSystem[] | undefined;

function mountAt(path: string | undefined): string {
  if (mountTable === undefined) queueMicrotask(() => (mountTable = undefined));
  mountTable ??= readMountTable();
  return JSON.stringify(mountTable.findLast(({ point }) => point === path) ?? null);
}

export class HostPaths {
  readonly #parts: VolumeParts;
  readonly #options: Options;
  readonly #expiry: Expiry;
  /** By uid. */
  readonly #entries = new Map<string, Entry>();
  /** By uid: when the last copy of a conversion began, until its path is covered. */
  readonly #lastCopies = new Map<string, { readonly operation: string; readonly sinceMs: number }>();
  #timer: NodeJS.Timeout | undefined;
  #wasLeaseOver = false;
  #lookedMs = -Infinity;
  /** H8: since when the views wait, and when a replica was last seen that had yet to start. */
  #starts: { readonly beganMs: number; seenMs: number; isOver: boolean } | undefined;

  /** Throws CONFIG_INVALID if a record is damaged. */
  constructor(parts: VolumeParts, options: Options) {
    this.#parts = parts;
    this.#options = options;
    this.#expiry = new Expiry(options.directory, options.lease.file);
    for (const record of readRecords(options.directory)) this.#entryOf(record).record = record;
  }

  /** Whether the directory of this name must stay in place (H2). */
  holds(name: string): boolean {
    return this.#named(name).some(({ isBusy, record }) => isBusy || record?.shown !== undefined);
  }

  /**
   * Whether a replica must wait, since the helper could take its mounts for those of another container, or has yet to copy the late
   * writes. The replica may arrive before the order that ends H7.
   */
  isChanging(name: string): boolean {
    return this.#named(name).some(
      ({ uid, isBusy }) => isBusy || (this.#lastCopies.has(uid) && this.#orderOf(uid)?.isUsed === false),
    );
  }

  /** Whether a helper is about to cover the path of an order. Its record shows that only afterwards. */
  isCovering(path: string): boolean {
    return [...this.#entries.values()].some(
      ({ uid, isBusy, record }) => isBusy && !isCovered(record) && this.#orderOf(uid)?.path === path,
    );
  }

  /** The record of the converted path at `path`, which is without links. */
  recordAt(path: string): PathRecord | undefined {
    const records = [...this.#entries.values()].flatMap(({ record }) =>
      record?.path === path ? record : [],
    );
    return records.find(isCovered) ?? records.toSorted((a, b) => b.time.localeCompare(a.time))[0];
  }

  /** The directory of a volume, and when its path was returned. Undefined unless the path is returned, and the volume is here. */
  returnOf(name: string): { readonly data: string; readonly time: string } | undefined {
    const { ownership, directories } = this.#parts;
    const { record } =
      this.#named(name).find(({ uid }) => {
        const volume = this.#volumeOf(uid);
        return volume !== undefined && ownership.has(volume);
      }) ?? {};
    return record?.phase === 'returned' && this.#hasFiles(name)
      ? { data: directories.dataOf(name), time: record.time }
      : undefined;
  }

  /** Call it before the last copy of a conversion. */
  onLastCopy(uid: string, operation: string): void {
    this.#lastCopies.set(uid, { operation, sinceMs: Date.now() });
  }

  review(): void {
    for (const order of this.#parts.orders.current.paths ?? []) this.#entryOf(order);
    if (this.#entries.size === 0) return;
    for (const entry of this.#entries.values()) this.#step(entry);
    const fenced = [...this.#entries.values()].filter(
      ({ uid, record }) => record?.shown !== undefined && isFenced(this.#parts.ownership.groupOf(uid), uid),
    );
    const users = this.#options
      .assigned()
      .filter(({ workload }) => fenced.some(({ name }) => mountsVolume(workload, name)));
    if (fenced.length > 0) this.#options.lease.keepPublished();
    this.#expiry.watch(
      fenced.map(({ uid }) => uid),
      Math.max(0, ...users.map((one) => stageDelayMs(one, 'ended'))),
    );
    if (this.#entries.size === 0) this.close();
    else this.#timer ??= setInterval(() => this.#poll(), pollMs).unref();
  }

  /** Waits for the seals of a move (H3). Rejects with a message for the user. */
  async seal(volumes: readonly VolumeId[], signal: AbortSignal): Promise<void> {
    for (const entry of volumes.flatMap(({ uid }) => this.#entries.get(uid) ?? [])) {
      const error = (): string | undefined =>
        entry.last?.wish.kind === 'seal' ? entry.last.error : undefined;
      await until(
        () => signal.aborted || !this.holds(entry.name) || (!entry.isBusy && error() !== undefined),
      );
      signal.throwIfAborted();
      if (this.holds(entry.name)) throw new Error(`${entry.record?.path} still takes writes: ${error()}`);
    }
  }

  /** Returns the path of a deleted volume, before its files are removed (H5). */
  async remove({ name, uid }: VolumeId): Promise<void> {
    const entry = this.#entries.get(uid);
    this.#lastCopies.delete(uid);
    if (entry === undefined) return;
    while (entry.isBusy) await until(() => !entry.isBusy);
    const { directories } = this.#parts;
    const marker = directories.markerOf(name);
    const isCurrent = marker?.uid === uid && marker.handedOver === undefined && this.#hasFiles(name);
    const data = isCurrent ? directories.dataOf(name) : undefined;
    await this.#run(entry, { kind: 'return', data, isDeleted: true }, 'deleted');
    if (entry.record !== undefined) throw new Error(entry.last?.error);
    this.#entries.delete(uid);
  }

  /** Removes the original with this id of {@link state}, if there is one. */
  async forget(id: string): Promise<void> {
    const entry = [...this.#entries.values()].find(({ uid }) => idOfOriginal(uid) === id);
    if (entry === undefined) return;
    while (entry.isBusy) await until(() => !entry.isBusy);
    await this.#run(entry, { kind: 'forget' }, 'forgotten');
  }

  state(): Pick<VolumeState, 'kept' | 'warnings'> {
    const entries = [...this.#entries.values()];
    return {
      kept: entries.flatMap(({ name, uid, record }) => {
        if (record?.phase !== 'covered' || !record.hasOriginal) return [];
        const { time, path, stash } = record;
        const cause = { reason: 'replaced', cause: 'original' } as const;
        return { name, uid, id: idOfOriginal(uid), ...cause, time, path: `${stash}/original`, only: path };
      }),
      warnings: entries.flatMap((entry) =>
        this.#warningsOf(entry).map((message) => ({ uid: entry.uid, message })),
      ),
    };
  }

  close(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  #warningsOf(entry: Entry): string[] {
    const { uid, record, last, problems, neighbours, whyNotReturned } = entry;
    const texts = [
      ...(last?.error === undefined ? [] : [`cannot be updated: ${last.error}`]),
      ...(whyNotReturned === undefined ? [] : [`still shows the volume: ${whyNotReturned}`]),
      ...problems.map((one) => `is not current in a container: ${one}`),
      ...(hasLastingRival(entry) ? [`is read-only: ${neighbours.rival}`] : []),
    ];
    const path = record?.path ?? this.#orderOf(uid)?.path;
    return texts.map((text) => `on ${this.#options.nodeId}, ${path} ${text}`);
  }

  #entryOf({ name, uid }: VolumeId): Entry {
    const entry = this.#entries.get(uid) ?? {
      name,
      uid,
      record: undefined,
      problems: [],
      neighbours: unknown,
      isBusy: false,
    };
    this.#entries.set(uid, entry);
    return entry;
  }

  #named(name: string): Entry[] {
    return [...this.#entries.values()].filter((one) => one.name === name);
  }

  #orderOf(uid: string): PathOrder | undefined {
    return this.#parts.orders.current.paths?.find((one) => one.uid === uid);
  }

  /** The files of a synchronous volume are there only while its image is mounted. */
  #hasFiles(name: string): boolean {
    const { directories } = this.#parts;
    if (!directories.hasData(name)) return false;
    return !directories.isOnDevice(name) || mountAt(directories.dataOf(name)) !== 'null';
  }

  /** Notices the end of the lease, a mount that has changed, and the time for another attempt. */
  #poll(): void {
    const { lease, onChange } = this.#options;
    const shown = [...this.#entries.values()].filter(({ record }) => record?.shown !== undefined);
    const hasChanged = lease.isOver !== this.#wasLeaseOver;
    this.#wasLeaseOver = lease.isOver;
    const haveStarted = this.#starts?.isOver === false && !this.#awaitsStarts();
    if (hasChanged || haveStarted || [...this.#entries.values()].some((one) => this.#isDue(one))) onChange();
    const isEager = shown.some((one) => one.neighbours.rival !== undefined && !hasLastingRival(one));
    const watched = this.#starts?.isOver === false ? [...this.#entries.values()] : shown;
    if (watched.length === 0 || performance.now() - this.#lookedMs < (isEager ? 0 : retryMs)) return;
    const before = watched.map(({ neighbours }) => neighbours);
    void this.#look().then(() => {
      if (watched.some((one, at) => hasLastingRival(one) || !isDeepStrictEqual(one.neighbours, before[at])))
        onChange();
    });
  }

  #isDue({ isBusy, last, record, mount }: Entry): boolean {
    if (isBusy || last === undefined) return false;
    if (last.error !== undefined) return performance.now() - last.atMs > retryMs;
    return record?.shown !== undefined && mount !== mountAt(record.path);
  }

  /** Never rejects. An engine that does not respond changes nothing. */
  async #look(): Promise<void> {
    this.#lookedMs = Infinity;
    const neighboursOf = await readNeighbours(this.#options.runtimes.container.engine).catch(() => undefined);
    this.#lookedMs = performance.now();
    for (const entry of this.#entries.values()) {
      const path = entry.record ?? this.#orderOf(entry.uid);
      if (path !== undefined && neighboursOf !== undefined) entry.neighbours = neighboursOf(path);
    }
  }

  #step(entry: Entry): void {
    const { epoch, operation } = this.#volumeOf(entry.uid) ?? {};
    const isOther = operation !== undefined && operation.id !== this.#lastCopies.get(entry.uid)?.operation;
    // From then on, the files of the volume may be the newer ones, or those of a restore.
    if (this.#options.isUsed(entry.name) || entry.record?.shown !== undefined || isOther)
      this.#lastCopies.delete(entry.uid);
    if (entry.isBusy) return;
    const order = this.#orderOf(entry.uid);
    if (order === undefined && entry.record === undefined) return void this.#entries.delete(entry.uid);
    if (order?.isUsed === true) entry.whyNotReturned = undefined;
    const wish = this.#wishOf(entry, order);
    if (wish === undefined) return;
    const mayWait = (): boolean =>
      wish.kind === 'show' && this.#awaitsStarts() && !this.#isMountedByOthers(entry);
    if (this.#isAsAfterBoot(entry, order) && (wish.kind === 'hide' || mayWait())) return; // H8
    const key = JSON.stringify([wish, order, epoch, wish.kind === 'seal' && operation?.id]);
    if (withNeighbours(key, wish, entry) !== entry.last?.key || this.#isDue(entry))
      void this.#run(entry, wish, key);
  }

  #awaitsStarts(): boolean {
    const nowMs = performance.now();
    const starts = (this.#starts ??= { beganMs: nowMs, seenMs: nowMs, isOver: false });
    if (!starts.isOver && this.#options.supervisor().statuses.some(awaitsStart)) starts.seenMs = nowMs;
    starts.isOver ||= nowMs - starts.seenMs >= boot.quietMs || nowMs - starts.beganMs >= boot.waitMsMax;
    return !starts.isOver;
  }

  /** Whether a container has the path mounted, or a replica will. It must not take the note for the content. */
  #isMountedByOthers({ record, neighbours }: Entry): boolean {
    const sources = this.#options.assigned().flatMap(({ workload }) => workload.mounts ?? []);
    return (
      neighbours.containers.length > 0 ||
      sources.some(({ source }) => overlaps(resolved(source) ?? source, record?.path ?? '/'))
    );
  }

  /** Whether the path has only its note, and has needed nothing else since this agent started. */
  #isAsAfterBoot({ uid, record, last }: Entry, order: PathOrder | undefined): boolean {
    if (last !== undefined || this.#lastCopies.has(uid) || record?.phase !== 'covered') return false;
    return record.shown === undefined && record.wasUsed && record.path === (order ?? record).path;
  }

  #volumeOf(uid: string): OwnVolume | undefined {
    return this.#parts.ownership.groupOf(uid)?.volumes.find((one) => one.uid === uid);
  }

  /** Undefined: the path stays as it is. */
  #wishOf(entry: Entry, order: PathOrder | undefined): Wish | undefined {
    const { ownership, directories, faults } = this.#parts;
    const { isUsed } = this.#options;
    const { name, uid, record } = entry;
    const [group, volume] = [ownership.groupOf(uid), this.#volumeOf(uid)];
    if (record?.phase === 'returning') return { kind: 'return', data: undefined, isDeleted: false };
    if (order?.view === 'original') return isCovered(record) && !isUsed(name) ? { kind: 'undo' } : undefined;
    if (!isCovered(record)) {
      // `--move` takes the original in the promotion.
      const isComing = volume !== undefined && ownership.awaitsPromotion(volume);
      const isTaken = record === undefined && order?.isMove === true;
      if (order === undefined || isComing || !(order.isUsed || isTaken)) return undefined; // H7
    }
    const isHere = volume !== undefined && ownership.has(volume) && this.#hasFiles(name);
    const isSound = isHere && group !== undefined && faults.faultOf(group) === undefined;
    const data = isSound && !ownership.isHandedOver(name) ? directories.dataOf(name) : undefined;
    const { kind, step = 'preparing' } = volume?.operation ?? {};
    if (step !== 'preparing' && !isUsed(name)) {
      if (kind !== 'move') return { kind: 'hide' };
      if (step === 'finishing') return { kind: 'seal' };
    }
    const isLeft = order?.isUsed === false && record?.wasUsed === true && entry.whyNotReturned === undefined;
    if (isLeft && !isUsed(name) && (data !== undefined || volume === undefined))
      return { kind: 'return', data, isDeleted: false };
    if (data === undefined || volume === undefined) return { kind: 'hide' };
    if (!this.#mayShow(entry, volume)) return { kind: 'hide' };
    return { kind: 'show', data, isWritable: order?.view !== 'read-only' };
  }

  /** A view, like a running replica, needs no leader until the lease ends. A new one needs that, if the volume may have failed over. */
  #mayShow({ name, uid, record }: Entry, volume: OwnVolume): boolean {
    const { isUsed, isUsable, isSettled, lease } = this.#options;
    const needsLease = isFenced(this.#parts.ownership.groupOf(uid), uid);
    const isMounted =
      record?.shown !== undefined && mountAt(record.path).includes(JSON.stringify(record.shown.root));
    if (isUsed(name) && (isMounted || !needsLease)) return true;
    return !(needsLease && lease.isOver) && ((isMounted && isSettled(volume)) || isUsable(volume));
  }

  /** Never rejects. */
  async #run(entry: Entry, wish: Wish, key: string): Promise<void> {
    const { directory, onChange, log } = this.#options;
    entry.isBusy = true;
    if (wish.kind === 'show') {
      await this.#look();
      // H7. If its app has been deleted meanwhile, the path would count as never used, and not be returned.
      if (this.#wishOf(entry, this.#orderOf(entry.uid)) === undefined) {
        entry.isBusy = false;
        return onChange();
      }
    }
    const last = { wish, key: withNeighbours(key, wish, entry) };
    let error: string | undefined;
    try {
      entry.problems = await this.#ask(entry, wish).finally(() => {
        entry.record = readRecord(directory, entry.uid);
      });
    } catch (cause) {
      error = messageOf(cause);
      if (error !== entry.last?.error) log({ volume: entry.name, error }, 'cannot update a converted path');
      if (wish.kind === 'return' && entry.record?.phase === 'covered') entry.whyNotReturned = error;
    }
    entry.last = { ...last, atMs: performance.now(), ...(error !== undefined && { error }) };
    entry.mount = mountAt(entry.record?.path);
    entry.isBusy = false;
    onChange();
  }

  async #ask({ name, uid, record, neighbours }: Entry, wish: Wish): Promise<string[]> {
    const { directory: agentDirectory, runtimes, supervisor, isUsed } = this.#options;
    const { engine } = runtimes.container;
    const order = ['show', 'hide'].includes(wish.kind) ? this.#orderOf(uid) : undefined;
    const sinceMs = this.#lastCopies.get(uid)?.sinceMs;
    const isUnused = !isUsed(name) && this.#hasFiles(name);
    if (order !== undefined && !isCovered(record))
      await assertUnused({ kind: 'path', path: order.path }, resolved(order.path) ?? order.path, engine);
    const containers = wish.kind === 'show' ? await processesOf(neighbours.containers, engine) : [];
    const running = supervisor().running.filter(({ assigned }) => mountsVolume(assigned.workload, name));
    const problems = await ask({
      agentDirectory,
      uid,
      wish: wish.kind === 'show' && neighbours.rival !== undefined ? { ...wish, isWritable: false } : wish,
      order,
      lastCopy:
        isUnused && sinceMs !== undefined
          ? { data: this.#parts.directories.dataOf(name), sinceMs }
          : undefined,
      containers,
      replicas: isUsed(name) ? running.map(({ process }) => process.pid) : undefined,
    });
    this.#lastCopies.delete(uid);
    return problems;
  }
}

const withNeighbours = (key: string, { kind }: Wish, { neighbours }: Entry): string =>
  kind === 'show' ? key + JSON.stringify(neighbours) : key;

const idOfOriginal = (uid: string): string => `original-${hash128(uid).slice(0, 8)}`;
