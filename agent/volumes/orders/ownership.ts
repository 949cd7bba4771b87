// Makes the volume directories of this node match its orders. The reconciler calls `review` after each
// change.
//
// Each epoch of a volume has an *origin*, the data with which it begins: a copy, staged data, a mirror or the
// present directory. On the owner, a *promotion* turns the origin into the volume's directory. On any node, a
// directory of an earlier epoch is *outdated*, and is retired.
//
// W1. A directory is never merged into, overwritten, or moved while a program uses it.
// W2. A promotion marks the complete data with its epoch, and then renames it into place. After a crash it is
//     repeated, unless the volume has that epoch already. The copies of a group are promoted together or not
//     at all, since they show one moment.
// W3. An outdated directory becomes kept data, which expires only if a user has replaced it while this node
//     served it. The exception is a directory with exactly the data that a move has committed: a holder turns
//     it into its copy, or keeps it until it has a copy, and other nodes remove it. A directory that contains
//     a mount is always kept, because the new owner may use the same share, which a removal would empty.
// W4. A directory whose final data has left for a move is marked durably. Nothing starts on it until a leader
//     says that the move has ended without a commit.
// W5. A directory whose files are in the image of a synchronous volume stays in place, until they have been
//     copied back or the image has become a mirror (devices/contents.ts).

import * as fs from 'node:fs';
import { join } from 'node:path';
import { isOrionError, messageOf } from '../../../src/lib/errors.ts';
import type { Log } from '../../../src/lib/log.ts';
import type { VolumeEpoch, VolumeId } from '../../../src/model/services/volume-schema.ts';
import { compareGenerations } from '../../../src/model/volumes/generations.ts';
import type { Generation, Origin } from '../../../src/model/volumes/status-schema.ts';
import type { VolumeMarker } from '../../../src/protocol/agent/agent-directory.ts';
import type { GroupOrder, VolumeOrders, VolumeState } from '../../../src/protocol/agent/volume-orders.ts';
import { mountsWithin } from '../../mounts/mount-points.ts';
import { hangs, hangsAt } from '../../shares/shares.ts';
import { recordedIndexIn } from '../copier/ledger.ts';
import { writeSeal } from '../copier/seals.ts';
import { readImageRecord, stageMountPoint } from '../devices/record.ts';
import { unlessUnreadable, type VolumeDirectories } from '../directories.ts';
import { type KeptRecord, keptRecordOf, type VolumeLayout } from '../layout.ts';
import { dataName } from '../paths.ts';
import type { CopierCalls, Generations } from '../replication/calls.ts';
import { dependentsOf, passOn, setHeirs } from '../thin.ts';
import { cancelRevert, hasStagedData, pendingRevertId, takeOriginal } from './moved-original.ts';

const retryMs = 2_000;

/** A volume as the orders name it. */
type OrderedVolume = VolumeEpoch & { readonly origin?: Origin | undefined };

export interface OwnershipOptions {
  readonly nodeId: string;
  readonly layout: VolumeLayout;
  readonly directories: VolumeDirectories;
  readonly orders: () => VolumeOrders;
  /** Whether this node's data of the volume is from the losing side of a takeover (abandoned.ts). */
  readonly isAbandoned: (uid: string) => boolean;
  /** Whether a program runs on the directory of this name, or is about to. */
  readonly isUsed: (name: string) => boolean;
  /** This node's copies. Undefined until the copier has reported them. */
  readonly copies: () => VolumeState['copies'] | undefined;
  /** Calls `use` while the copier leaves these copies alone. */
  readonly take: (volumes: readonly VolumeId[], use: (copies: Generations) => void) => Promise<void>;
  /** Asks the copier to move the data of a directory into its copies. */
  readonly adopt: (copy: VolumeState['copies'][number]) => Promise<void>;
  readonly revert: CopierCalls['revert'];
  readonly onChange: () => void;
  readonly log: Log;
}

export class Ownership {
  readonly #options: OwnershipOptions;
  /** The uids of volumes whose promotion waits for the copier. */
  readonly #promoting = new Set<string>();
  /** By `UID.EPOCH` of a directory that has left for a move. */
  readonly #adoptions = new Map<string, 'running' | 'ended'>();
  /** By uid. */
  readonly #errors = new Map<string, string>();
  /**
   * By uid: the id of the last restore or import that began while this node served the volume (W3). If a
   * restart loses it, the replaced directory is kept as superseded, which only a user removes.
   */
  readonly #replacements = new Map<string, string>();
  #retry: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(options: OwnershipOptions) {
    this.#options = options;
  }

  get owned(): readonly GroupOrder[] {
    const { orders, nodeId, isAbandoned } = this.#options;
    return orders().groups.filter(
      ({ owner, volumes }) => owner === nodeId && !volumes.some(({ uid }) => isAbandoned(uid)),
    );
  }

  /** Returns the owned group that has the volume, if any. */
  groupOf(uid: string): GroupOrder | undefined {
    return this.owned.find(({ volumes }) => volumes.some((one) => one.uid === uid));
  }

  /** Whether the volume's directory is on this node, with this uid and epoch. */
  has({ name, uid, epoch }: VolumeEpoch): boolean {
    const marker = this.#markerOf(name);
    return marker?.uid === uid && marker.epoch === epoch && this.#options.directories.hasData(name);
  }

  /** Whether the volume lacks its directory, and this node has the origin from which to promote it. */
  awaitsPromotion(volume: OrderedVolume): boolean {
    if (!this.#needsPromotion(volume)) return false;
    if (!isFromCopy(volume)) return this.#hasOrigin(volume);
    const group = this.owned.find(({ volumes }) => volumes.some(({ uid }) => uid === volume.uid));
    const copied = group?.volumes.filter((one) => isFromCopy(one) && this.#needsPromotion(one)) ?? [];
    return copied.every((one) => this.#hasOrigin(one)); // W2
  }

  /**
   * Whether its former directory is about to be adopted or set aside. A first copy would duplicate those
   * files.
   */
  mayBecomeCopy({ name, uid, epoch }: VolumeEpoch): boolean {
    const marker = this.#markerOf(name);
    if (marker?.uid !== uid || marker.epoch >= epoch) return false;
    return this.#options.isUsed(name) || this.#adoptions.get(epochKeyOf({ ...marker, name })) === 'running';
  }

  /** The volume with this uid, if the orders mention it. */
  ordered(uid: string): OrderedVolume | undefined {
    const { groups, discard } = this.#options.orders();
    return [...groups.flatMap(({ volumes }) => volumes), ...discard].find((one) => one.uid === uid);
  }

  state(): Pick<VolumeState, 'missing' | 'warnings'> {
    const missing = this.owned
      .flatMap(({ volumes }) => volumes)
      .filter((volume) => !this.has(volume) && !this.awaitsPromotion(volume))
      .filter(({ operation }) => (operation?.source ?? operation?.conversion) === undefined); // The operation brings the data.
    return {
      missing: missing.map(({ name, uid, epoch }) => ({ name, uid, epoch })),
      warnings: [...this.#errors].map(([uid, message]) => ({ uid, message })),
    };
  }

  /** Marks the directories whose final data has left for a move, so that nothing starts on them (W4). */
  handOver(volumes: readonly VolumeEpoch[], operation: string, generations: Generations): void {
    for (const volume of volumes) {
      const marker = this.#markerOf(volume.name);
      const generation = generations[volume.uid];
      if (marker === undefined || generation === undefined || !this.has(volume))
        throw new Error(`the volume ${volume.name} has changed during its move`);
      this.#options.directories.mark(volume.name, { ...marker, handedOver: { operation, generation } });
    }
  }

  isHandedOver(name: string): boolean {
    return this.#markerOf(name)?.handedOver !== undefined;
  }

  /**
   * Promotes origins, and retires outdated directories. `isConfirmed`: the orders are from the current
   * leader, and saved.
   */
  review(isConfirmed: boolean): void {
    const mayRetry = this.#retry === undefined;
    if (mayRetry) this.#errors.clear();
    for (const { volumes } of this.owned) {
      for (const volume of volumes) {
        if (volume.operation?.source !== undefined && this.has(volume))
          this.#replacements.set(volume.uid, volume.operation.id);
      }
      const coming = volumes.filter((volume) => this.awaitsPromotion(volume));
      const copied = coming.filter(isFromCopy);
      if (mayRetry && copied.length > 0 && copied.every((one) => this.#isFree(one)))
        this.#promoteCopies(copied);
      for (const volume of coming.filter((one) => !isFromCopy(one) && this.#isFree(one)))
        this.#try(volume, () => this.#promoteStaged(volume, mayRetry));
      for (const volume of isConfirmed ? volumes : []) this.#try(volume, () => this.#cancelHandOver(volume));
    }
    const present = this.#options.directories.list();
    this.#forgetAllBut(present);
    for (const directory of present)
      if (!this.#options.isAbandoned(directory.uid))
        this.#try(directory, () => this.#retireIfOutdated(directory));
  }

  /** Keeps a directory, whatever the orders say of it. False while it cannot be moved (W1, W5). */
  setAside({ name, ...marker }: VolumeMarker & VolumeId): boolean {
    const volume = { name, uid: marker.uid, epoch: marker.epoch };
    if (this.#isFree(volume)) this.#try(volume, () => this.#retire(volume, marker));
    return this.#markerOf(name)?.uid !== marker.uid;
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#retry);
  }

  #forgetAllBut(directories: readonly VolumeEpoch[]): void {
    for (const uid of this.#replacements.keys())
      if (!directories.some((one) => one.uid === uid)) this.#replacements.delete(uid);
    for (const [key, state] of this.#adoptions)
      if (state === 'ended' && !directories.some((one) => epochKeyOf(one) === key))
        this.#adoptions.delete(key);
  }

  /** Whether its epoch has an origin, and has yet to get its directory. */
  #needsPromotion({ name, uid, epoch, origin }: OrderedVolume): boolean {
    if (origin === undefined) return false;
    const marker = this.#markerOf(name);
    return marker?.uid !== uid || marker.epoch < epoch;
  }

  /** Whether no program or promotion uses the directory, so that it may be moved (W1). */
  #isFree({ name, uid, origin }: OrderedVolume): boolean {
    const { isUsed, directories } = this.#options;
    return (
      !this.#promoting.has(uid) &&
      !isUsed(name) &&
      !directories.sharesOf(name).some(hangsAt) &&
      (origin?.kind === 'directory' || !directories.isOnDevice(name))
    ); // W5
  }

  #hasOrigin(volume: OrderedVolume): boolean {
    const { name, uid, origin } = volume;
    if (origin?.kind === 'directory') return this.has({ name, uid, epoch: origin.epoch });
    if (origin?.kind === 'mirror') {
      const image = readImageRecord(this.#options.layout.pathOf('devices', uid));
      return image?.isWhole === true && image.id === origin.device;
    }
    const source = this.#originDirectoryOf(volume);
    if (hangs(source) || !hasStagedData(source)) return false;
    const copies = this.#options.copies();
    if (!isFromCopy(volume) || copies === undefined) return true;
    return isCopyRecentEnough(copies.find((copy) => copy.uid === uid)?.generation, volume);
  }

  /** The directory whose `data` is the staged or copied origin. */
  #originDirectoryOf(volume: OrderedVolume): string {
    const { layout } = this.#options;
    if (volume.origin?.kind === 'mirror') return join(layout.pathOf('devices', volume.uid), 'next');
    return volume.origin?.kind === 'staged'
      ? layout.pathOf('staged', layout.stagedEntryOf(volume, volume.origin.operation))
      : layout.pathOf('copies', volume.uid);
  }

  /**
   * Promotes the copies of a group together (W2). It checks the orders, the users and the copies again, since
   * they may change before the copier releases the copies.
   */
  #promoteCopies(volumes: readonly OrderedVolume[]): void {
    const { take, isUsed } = this.#options;
    const taking = take(volumes, (copies) => {
      const owned = new Set(this.owned.flatMap((group) => group.volumes.map(epochKeyOf)));
      if (this.#isClosed || volumes.some((one) => !owned.has(epochKeyOf(one)) || isUsed(one.name))) return;
      if (!volumes.every((one) => isCopyRecentEnough(copies[one.uid], one)))
        throw new Error('its copy is not whole or too old');
      for (const volume of volumes) this.#promote(volume);
    });
    this.#awaitCopier(volumes, taking);
  }

  #promoteStaged(volume: OrderedVolume, mayRetry: boolean): void {
    const source = this.#originDirectoryOf(volume);
    const id = pendingRevertId(source);
    if (id === undefined) return this.#promote(volume);
    const { name, uid, epoch } = volume;
    if (!mayRetry) return;
    const reverting = this.#options
      .revert({ name, uid, epoch, id, to: join(source, dataName) })
      .catch((error: unknown) => {
        // No retry helps. The volume is then missing, so a user can restore another entry.
        if (isOrionError(error, 'NOT_FOUND', 'CONFLICT')) cancelRevert(source);
        throw error;
      });
    this.#awaitCopier([volume], reverting);
  }

  /** Leaves the volumes alone until the copier has done its part of their promotion. */
  #awaitCopier(volumes: readonly OrderedVolume[], work: Promise<void>): void {
    const { onChange } = this.#options;
    for (const { uid } of volumes) this.#promoting.add(uid);
    void work
      .catch((error: unknown) => this.#fail(volumes, error))
      .then(() => {
        for (const { uid } of volumes) this.#promoting.delete(uid);
        onChange();
      });
  }

  /** Marks the complete data with its epoch, and then renames it into place (W2). */
  #promote(volume: OrderedVolume): void {
    const { directories, log } = this.#options;
    const { name, uid, epoch, origin } = volume;
    const marker: VolumeMarker = { format: 1, uid, epoch };
    if (origin?.kind === 'directory') {
      directories.mark(name, marker);
    } else {
      while (fs.existsSync(directories.pathOf(name))) this.#retire(volume, this.#markerOf(name));
      if (origin?.kind === 'staged') takeOriginal(this.#originDirectoryOf(volume));
      if (origin?.kind === 'mirror') stageMountPoint(this.#originDirectoryOf(volume));
      directories.install(name, this.#originDirectoryOf(volume), marker);
    }
    log({ volume: name, uid, epoch, origin }, 'volume promoted');
  }

  /** Removes the mark of a move that has ended without a commit (W4). */
  #cancelHandOver(volume: GroupOrder['volumes'][number]): void {
    const marker = this.#markerOf(volume.name);
    if (marker?.handedOver === undefined || !this.has(volume)) return;
    const { handedOver, ...usable } = marker;
    if (handedOver.operation !== volume.operation?.id) this.#options.directories.mark(volume.name, usable);
  }

  /**
   * Retires a directory of an earlier epoch (W3). The owner keeps its directory until the promotion replaces
   * it.
   */
  #retireIfOutdated(directory: VolumeMarker & VolumeId): void {
    const { orders, isUsed, copies, directories } = this.#options;
    const volume = this.ordered(directory.uid);
    if (volume === undefined || volume.epoch <= directory.epoch || isUsed(directory.name)) return;
    if (this.#adoptions.get(epochKeyOf(directory)) === 'running' || directories.isOnDevice(directory.name))
      return; // W5
    if (directories.sharesOf(directory.name).some(hangsAt)) return;
    const group = orders().groups.find(({ volumes }) => volumes.some(({ uid }) => uid === volume.uid));
    if (group?.owner === this.#options.nodeId) return;
    const awaitsCopy =
      group?.volumes.some(({ uid, isCopied }) => uid === volume.uid && isCopied) === true &&
      !(copies() ?? []).some(({ uid, generation }) => uid === volume.uid && generation.epoch >= volume.epoch);
    if (awaitsCopy && hasMoved(directory, volume) && directories.hasData(directory.name))
      return this.#adopt(directory);
    this.#retire({ ...volume, name: directory.name }, directory);
  }

  /**
   * Turns the directory that a move has left into this holder's copy (W3). It is tried once: after a failure,
   * the owner sends a whole copy.
   */
  #adopt({ name, uid, epoch, handedOver }: VolumeMarker & VolumeId): void {
    const { adopt, onChange, log } = this.#options;
    const key = epochKeyOf({ name, uid, epoch });
    if (handedOver === undefined || this.#adoptions.has(key)) return;
    this.#adoptions.set(key, 'running');
    void adopt({ name, uid, generation: handedOver.generation })
      .catch((error: unknown) =>
        log({ volume: name, error: messageOf(error) }, 'failed to keep a moved volume as a copy'),
      )
      .then(() => {
        this.#adoptions.set(key, 'ended');
        onChange();
      });
  }

  /** Keeps or removes the directory that has the name of `successor` (W3). */
  #retire(successor: OrderedVolume, marker: VolumeMarker | undefined): void {
    const { layout, directories, log } = this.#options;
    const { name } = successor;
    const path = directories.pathOf(name);
    const mounts = mountsWithin(path);
    if (mounts.includes(path))
      throw new Error(`${path} is a mount point, and cannot be set aside: unmount it`);
    const index = marker && recordedIndexIn(layout.pathOf('sending', marker.uid));
    if (index !== undefined) unlessUnreadable(() => writeSeal(path, index, index.scanStart));
    if (marker !== undefined && directories.hasData(name))
      setHeirs(path, dependentsOf(layout.keptNextTo(path), marker.uid));
    if (marker !== undefined && hasMoved(marker, successor) && mounts.length === 0) {
      passOn(path, layout.keptNextTo(path));
      layout
        .discard(path)
        .catch((error: unknown) => log({ error: messageOf(error) }, 'failed to remove data'));
      directories.link(name);
      return log({ volume: name }, 'moved volume removed');
    }
    const record = this.#keptRecordFor(successor, marker);
    layout.keep(path, record);
    directories.link(name);
    log({ volume: name, reason: record.cause ?? record.reason }, 'volume directory set aside');
  }

  /**
   * Describes why an outdated directory is kept (W3). All directories that one operation replaces get the
   * same time, by which the history groups them.
   */
  #keptRecordFor({ name, uid, origin }: OrderedVolume, marker: VolumeMarker | undefined): KeptRecord {
    const { layout } = this.#options;
    const now = new Date(layout.clock.nowMs()).toISOString();
    if (origin?.kind !== 'staged')
      return marker?.uid === uid
        ? { name, uid, reason: 'failover', time: now }
        : keptRecordOf({ name, uid: marker?.uid ?? uid }, 'superseded', now);
    const { operation } = origin;
    const time = layout.kept().find((one) => one.operation === operation)?.time ?? now;
    if (marker?.uid === uid && this.#replacements.get(uid) === operation)
      return { name, uid, reason: 'replaced', time, epoch: marker.epoch, operation };
    return { ...keptRecordOf({ name, uid: marker?.uid ?? uid }, 'superseded', time), operation };
  }

  #markerOf(name: string): VolumeMarker | undefined {
    return unlessUnreadable(() => this.#options.directories.markerOf(name));
  }

  #try(volume: VolumeId, act: () => void): void {
    try {
      act();
    } catch (error) {
      this.#fail([volume], error);
    }
  }

  #fail(volumes: readonly VolumeId[], error: unknown): void {
    const message = `${this.#options.nodeId} cannot update its directory: ${messageOf(error)}`;
    for (const { uid } of volumes) this.#errors.set(uid, message);
    if (this.#retry !== undefined || this.#isClosed) return;
    this.#options.log(
      { volumes: volumes.map(({ name }) => name), error: messageOf(error) },
      'failed to update a volume',
    );
    this.#retry = setTimeout(() => {
      this.#retry = undefined;
      this.#options.onChange();
    }, retryMs);
  }
}

const epochKeyOf = ({ uid, epoch }: VolumeEpoch): string => `${uid}.${epoch}`;

const isFromCopy = ({ origin }: OrderedVolume): boolean => origin?.kind === 'copy';

const isCopyRecentEnough = (copy: Generation | undefined, { origin }: OrderedVolume): boolean =>
  origin?.kind === 'copy' && copy !== undefined && compareGenerations(copy, origin.generation) >= 0;

/** Whether the epoch of `volume` began with exactly the data of this directory. */
function hasMoved({ uid, handedOver }: VolumeMarker, volume: OrderedVolume): boolean {
  if (uid !== volume.uid || handedOver === undefined || volume.origin?.kind !== 'copy') return false;
  return compareGenerations(handedOver.generation, volume.origin.generation) === 0;
}
