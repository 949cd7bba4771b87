// Manages the *named disks* of this node, the further directories for volumes that a user has added. Each has
// a `Place`. `review` follows the disks in the orders, and records which data is on each, so that the agent
// still knows that while a disk is absent.
//
// N1. A disk that leaves the orders, as after a restore of the cluster, stays while it has data. An absent
//     one stays only for a volume that this node owns, so that a user can remove a dead disk.
// N2. A copier knows the disks as they were at its start (lent-disks.ts). It is replaced when `stamp`
//     changes.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { MiB } from '../../../src/lib/limits.ts';
import type { NamedDisk } from '../../../src/model/volumes/place-schema.ts';
import { diskDirectory } from '../../../src/model/volumes/places.ts';
import { removeTreeSync } from '../../../src/platform/fs/remove-tree.ts';
import { volumeMarkerSchema } from '../../../src/protocol/agent/agent-directory.ts';
import type { VolumeOrders, VolumeState } from '../../../src/protocol/agent/volume-orders.ts';
import { readWhole } from '../../files.ts';
import { hangsAt, sharesWithin, spaceOfSync } from '../../shares/shares.ts';
import type { SystemUser } from '../../users/users.ts';
import { ensureMode, entriesIn, unlessUnreadable } from '../directories.ts';
import { keptIn } from '../layout.ts';
import { markerName, realPathOf } from '../paths.ts';
import { spareBytesOf } from '../space.ts';
import { refusalOfNewRoot, refusalOfRoot, refusalOfUnknownRoot } from './disk-checks.ts';
import { type DiskRecord, readDiskRecords, writeDiskRecords } from './disk-records.ts';
import { findIdentity } from './identity.ts';
import type { LentDisk } from './lent-disks.ts';
import { Place, type PlaceState } from './place.ts';
import { type Disks, type Placement, type Site, unknownDiskText } from './sites.ts';

const spaceMs = 10_000;

interface NamedDisksOptions {
  readonly directory: string;
  readonly nodeId: string;
  readonly user: SystemUser | undefined;
  readonly orders: () => VolumeOrders;
}

interface Disk {
  readonly record: DiskRecord;
  readonly place: Place;
  /** The stamp of the directory that was prepared for processes. */
  prepared?: string | undefined;
}

export const placementsIn = ({ groups, discard }: VolumeOrders): Placement[] => [
  ...groups.flatMap(({ volumes }) => volumes),
  ...discard,
];

export class NamedDisks implements Disks {
  readonly #options: NamedDisksOptions;
  readonly #disks = new Map<string, Disk>();
  /** Undefined until a leader has sent orders. */
  #identities: VolumeOrders['places'];
  #saved: string;
  /** As the last review has found them. */
  #reviewed: readonly LentDisk[] = [];
  #space = { stamp: '', atMs: -Infinity, report: [] as NonNullable<VolumeState['space']> };

  /** Throws CONFIG_INVALID if its records are damaged. */
  constructor(options: NamedDisksOptions) {
    this.#options = options;
    const records = readDiskRecords(options.directory);
    this.#saved = JSON.stringify(records);
    for (const record of records) this.#open(record);
  }

  get places(): Place[] {
    return [...this.#disks.values()].map(({ place }) => place);
  }

  /** A text that changes whenever the copier must be replaced (N2). */
  get stamp(): string {
    return this.#reviewed.map(({ disk, stamp, isFailing }) => `${disk} ${stamp} ${isFailing}`).join();
  }

  list(): Site[] {
    return [...this.#disks.values()].map(({ record: { name, root, uids }, place }) => ({
      disk: name,
      root,
      uids,
      obstacle: () => place.obstacle(),
      use: () => place.use(),
    }));
  }

  ordered(uid: string): Placement | undefined {
    return placementsIn(this.#options.orders()).find((one) => one.uid === uid);
  }

  stateOf(disk: string): PlaceState {
    return this.#disks.get(disk)?.place.state() ?? { kind: 'missing', message: unknownDiskText(disk) };
  }

  /** False for the default place. */
  isFaulty({ disk }: Pick<Site, 'disk'>): boolean {
    if (disk === undefined) return false;
    const state = this.stateOf(disk);
    return state.kind !== 'present' || state.failure !== undefined;
  }

  /** Whether it is another directory than at the last review. False for the default place. */
  hasChanged({ disk }: Pick<Site, 'disk'>): boolean {
    if (disk === undefined) return false;
    const state = this.stateOf(disk);
    const stamp = state.kind === 'present' ? state.stamp : undefined;
    return stamp !== this.#reviewed.find((one) => one.disk === disk)?.stamp;
  }

  /** Whether a disk that is missing or failing has any data of the volume. */
  hasUnreachableData(uid: string): boolean {
    return [...this.#disks.values()].some(
      ({ record, place }) =>
        [...record.uids, ...record.otherUids].includes(uid) && place.problem !== undefined,
    );
  }

  /** The present state of the disks, for a copier that is about to start. */
  lend(): LentDisk[] {
    return [...this.#disks.values()].map(({ record: { name, root, uids }, place }) => {
      const state = place.state();
      const stamp = state.kind === 'present' ? state.stamp : undefined;
      const isFailing = place.problem !== undefined;
      return { disk: name, root, stamp, isFailing, uids: isFailing ? uids : [] };
    });
  }

  space(): NonNullable<VolumeState['space']> {
    const { stamp } = this;
    if (stamp === this.#space.stamp && performance.now() - this.#space.atMs < spaceMs)
      return this.#space.report;
    const report = this.#reviewed.flatMap((one) => {
      const space = one.stamp === undefined ? undefined : unlessUnreadable(() => spaceOfSync(one.root));
      if (space === undefined) return [];
      const spareBytes = one.isFailing ? -1 : wholeMebibytes(spareBytesOf(space));
      return {
        disk: one.disk,
        totalBytes: space.sizeBytes,
        freeBytes: wholeMebibytes(space.freeBytes),
        spareBytes,
      };
    });
    this.#space = { stamp, atMs: performance.now(), report };
    return report;
  }

  onOrders(identities: VolumeOrders['places'] = []): void {
    this.#identities = identities;
    for (const place of this.places) place.onOrders(identities);
  }

  /** Follows the orders and the files. The next call tries again what could not be written. */
  review(): void {
    const { directory, orders } = this.#options;
    const { disks: ordered = [] } = orders();
    for (const disk of ordered) this.#followOrderedDisk(disk);
    for (const [name, disk] of this.#disks) {
      this.#refreshRecord(disk);
      const isRenamed = ordered.some(({ path }) => path === disk.record.path);
      if (ordered.some((one) => one.name === name) || (!isRenamed && this.#isNeeded(disk))) continue;
      removeUnusedLedgers(disk);
      disk.place.forget();
      this.#disks.delete(name);
    }
    this.#reviewed = this.lend();
    const records = [...this.#disks.values()].map(({ record }) => record);
    if (JSON.stringify(records) === this.#saved) return;
    unlessUnreadable(() => {
      writeDiskRecords(directory, records);
      this.#saved = JSON.stringify(records);
    });
  }

  #followOrderedDisk({ name, path }: NamedDisk): void {
    const { record, place } = this.#disks.get(name) ?? {};
    const isGivenUp = this.#identities?.some((one) => one.name === name && one.isGivenUp) === true;
    if (record?.path === path && record.isUsed && !isGivenUp) return;
    // N1: a restored cluster may have an older path.
    if (
      record !== undefined &&
      record.path !== path &&
      place?.problem === undefined &&
      record.uids.length + record.otherUids.length > 0
    )
      return;
    const root = join(realPathOf(path), diskDirectory);
    if (record?.path === path && record.root === root) return;
    if (record?.path !== path) place?.forget();
    this.#open({ name, path, root, isUsed: false, uids: [], otherUids: [] });
  }

  #open(record: DiskRecord): void {
    const { name, root } = record;
    const agentDirectory = this.#options.directory;
    const others = (): string[] =>
      [...this.#disks.values()].flatMap(({ record: one }) => (one !== record && one.isUsed ? one.root : []));
    const place = new Place({
      name,
      root,
      agentDirectory,
      awaitsOrders: () => this.#identities === undefined,
      refusal: (isNew) =>
        refusalOfRoot(root, this.#options.user) ??
        (isNew || !record.isUsed ? refusalOfNewRoot(root, agentDirectory, others()) : undefined) ??
        (record.isUsed || this.#identities?.some((one) => one.name === name && !one.isGivenUp) === true
          ? undefined
          : refusalOfUnknownRoot(root, join(agentDirectory, `adopt-disk-${name}`))),
    });
    place.onOrders(this.#identities);
    this.#disks.set(name, { record, place });
  }

  #refreshRecord(disk: Disk): void {
    const { record, place } = disk;
    const state = place.state();
    if (state.kind !== 'present') disk.prepared = undefined;
    if (state.kind !== 'present' || state.failure?.isReadable === false) return;
    if (sharesWithin(record.root).some((point) => dirname(point) === record.root && hangsAt(point))) return;
    const content = uidsOn(record.root);
    // It may have been unmounted meanwhile.
    const { kind, gap } = findIdentity(record.root);
    if (kind === 'identified' && gap === undefined) Object.assign(record, content, { isUsed: true });
    if (disk.prepared === state.stamp) return;
    unlessUnreadable(() => {
      const { user } = this.#options;
      if (user !== undefined && fs.lstatSync(record.root).gid !== user.gid)
        fs.lchownSync(record.root, 0, user.gid);
      ensureMode(record.root, user === undefined ? 0o700 : 0o710);
      disk.prepared = state.stamp;
    });
  }

  /** Whether a disk that has left the orders must stay (N1). */
  #isNeeded({ record: { uids, otherUids }, place }: Disk): boolean {
    const { orders, nodeId } = this.#options;
    if (place.problem === undefined) return uids.length + otherUids.length > 0;
    return orders().groups.some(
      ({ owner, volumes }) => owner === nodeId && volumes.some(({ uid }) => uids.includes(uid)),
    );
  }
}

/** No copier will see this disk again, and files that stay would need consent if a user adds it again. */
function removeUnusedLedgers({ record: { root, isUsed, uids, otherUids }, place }: Disk): void {
  if (isUsed && place.problem === undefined && uids.length + otherUids.length === 0)
    unlessUnreadable(() => removeTreeSync(join(root, '.sending')));
}

const wholeMebibytes = (bytes: number): number => Math.floor(bytes / MiB) * MiB;

function uidsOn(root: string): Pick<DiskRecord, 'uids' | 'otherUids'> {
  const namesIn = (area: string): string[] =>
    entriesIn(join(root, area)).filter((name) => !name.startsWith('.'));
  const live = namesIn('').flatMap(
    (name) => unlessUnreadable(() => readWhole(join(root, name, markerName), volumeMarkerSchema))?.uid ?? [],
  );
  const staged = namesIn('.staged').map((entry) => entry.replace(/\..*/, ''));
  const kept = keptIn(join(root, '.kept')).map(({ uid }) => uid);
  return {
    uids: [...live, ...namesIn('.copies')],
    otherUids: [...new Set([...kept, ...staged, ...namesIn('.filling')])],
  };
}
