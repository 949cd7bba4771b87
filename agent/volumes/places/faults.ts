// Tracks the faults of the volumes that this node owns, such as a missing disk or files that were rolled
// back. The reconciler calls `review`, which inspects the places and each volume (inspector.ts). The other
// methods answer from those findings which groups must not run, and which must not be copied.
//
// F1. The fault of one volume stops its whole group, which fails over as one.
// F2. A disk that has only turned read-only is still copied, once more after the replicas have ended. So a
//     failover loses nothing.
// F3. After the agent's start, or the return of a place, nothing starts until the copier has asked the
//     holders which generations they have, since the disk may have been rolled back. That needs no leader.
//     The wait is bounded, since a holder may be down.
// F4. The leader may be failing a fenced group over just as its disk returns. So the group waits for longer
//     than the short lease: by then the leader has the new report, or the node counts as cut off.
// F5. A share that hangs is no fault: its replicas keep running, and wait for it. Their group neither starts
//     nor is copied, and the copier is replaced, since it may be blocked, too. While the share may only be
//     busy, the review is postponed instead.

import { isDeepStrictEqual } from 'node:util';
import { limits } from '../../../src/lib/limits.ts';
import type { VolumeEpoch } from '../../../src/model/services/volume-schema.ts';
import type { GroupOrder, VolumeFault, Witness } from '../../../src/protocol/agent/volume-orders.ts';
import { ownMountPoints } from '../../mounts/mount-points.ts';
import { hungAmong, mayBeBusy, reach, sharesAround, sharesWithin, silenceOf } from '../../shares/shares.ts';
import { isCopiedRegularly } from '../replication/schedule.ts';
import { type Inspection, Inspector, type InspectorOptions } from './inspector.ts';
import type { NamedDisks } from './named-disks.ts';
import type { PlaceState } from './place.ts';

/** Starts wait at most this long for the copier to ask the holders what they have (F3). */
const comparisonMs = 10_000;
/** The last copy of a read-only disk may take this long (F2). */
const lastCopyMs = 300_000;

export interface FaultsOptions extends InspectorOptions {
  readonly disks: NamedDisks;
  readonly owned: () => readonly GroupOrder[];
  /** Whether a promotion will bring the volume's directory. */
  readonly awaitsPromotion: (volume: GroupOrder['volumes'][number]) => boolean;
  /** The copies on other nodes that may be ahead of this node's volumes. */
  readonly witnesses: () => readonly Witness[];
  /** Whether the copier has asked the holders about this volume (F3). */
  readonly isCompared: (uid: string) => boolean;
  readonly isUsed: (name: string) => boolean;
  /** Copies a group from a read-only disk, so that a failover loses nothing (F2). */
  readonly copy: (group: GroupOrder, signal: AbortSignal) => Promise<unknown>;
  /** Called when a place has gone, has returned, or is another directory, before any other code sees that. */
  readonly onPlaceChange: () => void;
  /** Called when the findings have changed, and include a fault. */
  readonly onFault: () => void;
  readonly onChange: () => void;
}

export class Faults {
  readonly inspector: Inspector;
  readonly #options: FaultsOptions;
  /** By uid. */
  #inspections = new Map<string, Inspection & { readonly volume: VolumeEpoch }>();
  /** The last copies of read-only disks, by the uid of a group's first volume (F2). */
  readonly #lastCopies = new Map<string, 'running' | 'ended'>();
  /** By uid: when its group last had a fault of its disk (F4). */
  readonly #failedMs = new Map<string, number>();
  #place: { readonly stamp: string | undefined; readonly sinceMs: number } | undefined;
  #disksStamp: string | undefined;
  #summary = '';
  #hungShares = '';
  #isPostponed = false;

  constructor(options: FaultsOptions) {
    this.#options = options;
    this.inspector = new Inspector(options);
  }

  /** Changes with the findings of {@link review}. */
  get summary(): string {
    return this.#summary;
  }

  /** Whether the last review was skipped because a share is slow to respond (F5). */
  get isPostponed(): boolean {
    return this.#isPostponed;
  }

  /** Reads the files again. `isConfirmed`: the orders are those of the current leader. */
  review(isConfirmed = false): void {
    const { place, disks, layout, owned, awaitsPromotion, witnesses, onFault, onChange } = this.#options;
    this.followPlace();
    if (this.#isPostponed) return;
    const volumes = owned().flatMap((group) => group.volumes);
    const mountPoints = volumes.length === 0 ? new Set<string>() : ownMountPoints();
    const witnessed = witnesses();
    const report = place.report();
    this.#recordFailureTimes(); // They have lasted until now.
    this.#inspections = new Map(
      volumes
        .filter(
          (volume) =>
            report.problem !== undefined ||
            !awaitsPromotion(volume) ||
            disks.isFaulty(layout.sites.ofVolume(volume.uid)),
        )
        .map(({ name, uid, epoch }) => {
          const volume = { name, uid, epoch };
          return [uid, { volume, ...this.inspector.inspect(volume, mountPoints, witnessed) }];
        }),
    );
    this.inspector.save(isConfirmed ? volumes.map(({ uid }) => uid) : undefined);
    for (const uid of this.#failedMs.keys()) if (!this.#inspections.has(uid)) this.#failedMs.delete(uid);
    const named = disks.places.map((one) => one.report());
    const warnings = [place, ...disks.places].map(({ warning }) => warning);
    const summary = JSON.stringify([
      report,
      named,
      warnings,
      this.#place?.stamp,
      [...this.#inspections.values()],
    ]);
    if (summary === this.#summary) return;
    onChange();
    this.#summary = summary;
    if ([...this.#inspections.values()].some(({ fault }) => fault !== undefined)) onFault();
  }

  /**
   * Inspects only the owned volumes with these names. False if a finding differs from that of the last
   * {@link review}.
   */
  confirms(names: readonly string[]): boolean {
    const { place, disks, layout, witnesses } = this.#options;
    const known = [...this.#inspections.values()].filter(({ volume }) => names.includes(volume.name));
    if (known.length === 0) return true;
    if (stampOfPlace(place.state()) !== this.#place?.stamp) return false;
    const mountPoints = ownMountPoints();
    const isSame = known.every(
      ({ volume, ...found }) =>
        !disks.hasChanged(layout.sites.ofName(volume.name)) &&
        isDeepStrictEqual(this.inspector.inspect(volume, mountPoints, witnesses()), found),
    );
    this.inspector.save();
    return isSame;
  }

  /**
   * The first step of {@link review}: notices changes of the shares, the named disks and the default place.
   */
  followPlace(): void {
    this.#followShares();
    if (this.#isPostponed) return;
    this.#followDisks();
    const state = this.#options.place.state();
    const stamp = stampOfPlace(state);
    const last = this.#place;
    if (last !== undefined && last.stamp === stamp) return;
    // One that has just got its identity is still the same directory.
    const isSame = last !== undefined && last.stamp === undefined && state.kind === 'present';
    this.#place = { stamp, sinceMs: isSame ? last.sinceMs : performance.now() };
    this.inspector.reload();
    if (last !== undefined && !isSame) this.#options.onPlaceChange();
  }

  /** The fault of one volume is that of its whole group (F1). */
  faultOf({ volumes }: GroupOrder): Omit<VolumeFault, 'isSettled'> | undefined {
    return this.#faultsOf(volumes)[0];
  }

  /** Says which share a group waits for, if any (F5). */
  hungShareMessageOf({ volumes }: GroupOrder): string | undefined {
    const [share] = volumes.flatMap(({ uid }) => this.#inspections.get(uid)?.hungShare ?? []);
    return share && silenceOf(share);
  }

  isHeldBack(uid: string): boolean {
    return this.#inspections.get(uid)?.fault?.kind === 'heldBack';
  }

  /**
   * Returns, by uid, a *stamp* that identifies the directories which the copier may read (F2). Undefined if
   * it must not read the group.
   */
  stampsOf({ volumes }: GroupOrder): Record<string, string> | undefined {
    const stamps = volumes.flatMap(({ uid }) => {
      const stamp = this.#inspections.get(uid)?.stamp;
      return stamp === undefined ? [] : [[uid, stamp] as const];
    });
    return stamps.length === volumes.length ? Object.fromEntries(stamps) : undefined;
  }

  /** Returns what the replicas of a group must wait for, if anything (F1, F3, F4). */
  startBlocker(group: GroupOrder, { name, uid }: VolumeEpoch): string | undefined {
    if (this.#isPostponed) return `the inspection of its volume ${name}`;
    const hang = this.hungShareMessageOf(group);
    if (hang !== undefined) return `its volume ${name}: ${hang}`;
    const fault = this.faultOf(group);
    if (fault?.kind === 'heldBack') return `the volume ${fault.name}, which is held back: ${fault.message}`;
    if (fault !== undefined)
      return `the disk of the volume ${fault.name}, which is ${fault.kind}: ${fault.message}`;
    const nowMs = performance.now();
    if (group.fence !== undefined && nowMs - (this.#failedMs.get(uid) ?? -Infinity) < limits.nodeDownMs)
      return `the leader to confirm that its volume ${name} has not failed over`;
    const isFresh = nowMs - (this.#place?.sinceMs ?? nowMs) < comparisonMs;
    const isCompared = group.volumes.some((one) => this.#options.isCompared(one.uid));
    return isFresh && !isCompared && isCopiedRegularly(group) && this.stampsOf(group) !== undefined
      ? `the comparison of its volume ${name} with its copies`
      : undefined;
  }

  /**
   * Returns the faults for the report, and starts the last copies that are due (F2). Call it after the copier
   * has its configuration.
   */
  state(): VolumeFault[] {
    const { owned, isUsed } = this.#options;
    const stopped = owned().filter(
      (group) => this.faultOf(group) !== undefined && !group.volumes.some(({ name }) => isUsed(name)),
    );
    for (const uid of this.#lastCopies.keys())
      if (!stopped.some(({ volumes }) => volumes[0]?.uid === uid)) this.#lastCopies.delete(uid);
    return owned().flatMap((group) => {
      const settled =
        stopped.includes(group) && this.#hasMadeLastCopy(group) && ({ isSettled: true } as const);
      return this.#faultsOf(group.volumes).map((fault) => Object.assign(fault, settled));
    });
  }

  /**
   * Postpones the review while a share may be busy, and calls `onPlaceChange` when other shares hang than
   * before (F5).
   */
  #followShares(): void {
    const { place, disks, onPlaceChange, onChange } = this.#options;
    const hung = hungAmong(
      [place, ...disks.places].flatMap(({ root }) => sharesAround(root).concat(sharesWithin(reach(root)))),
    );
    const wasPostponed = this.#isPostponed;
    this.#isPostponed = hung.some(mayBeBusy);
    if (wasPostponed !== this.#isPostponed) onChange();
    if (this.#isPostponed || hung.join() === this.#hungShares) return;
    this.#hungShares = hung.join();
    onPlaceChange();
  }

  #followDisks(): void {
    const { disks, onPlaceChange } = this.#options;
    disks.review();
    const last = this.#disksStamp;
    this.#disksStamp = disks.stamp;
    if (last === undefined || last === this.#disksStamp) return;
    this.#place &&= { ...this.#place, sinceMs: performance.now() }; // F3
    onPlaceChange();
  }

  #faultsOf(volumes: readonly VolumeEpoch[]): VolumeFault[] {
    return volumes.flatMap(({ uid, epoch }) => {
      const { volume, fault } = this.#inspections.get(uid) ?? {};
      return fault === undefined || volume?.epoch !== epoch
        ? []
        : { ...volume, kind: fault.kind, message: fault.message };
    });
  }

  /**
   * Starts the last copy of a group, and returns whether it has ended (F2). A failed copy does not delay the
   * failover: the leader knows the age of the last good one.
   */
  #hasMadeLastCopy(group: GroupOrder): boolean {
    const { copy, onChange } = this.#options;
    const key = group.volumes[0]?.uid ?? '';
    if (this.stampsOf(group) === undefined || !isCopiedRegularly(group)) return true;
    if (this.#lastCopies.has(key)) return this.#lastCopies.get(key) === 'ended';
    this.#lastCopies.set(key, 'running');
    const onEnd = (): void => {
      if (this.#lastCopies.has(key)) this.#lastCopies.set(key, 'ended');
      onChange();
    };
    copy(group, AbortSignal.timeout(lastCopyMs)).then(onEnd, onEnd);
    return false;
  }

  /** Records that the groups with a disk fault have had it until now (F4). */
  #recordFailureTimes(): void {
    for (const group of this.#options.owned()) {
      if ((this.faultOf(group)?.kind ?? 'heldBack') === 'heldBack') continue;
      for (const { uid } of group.volumes) this.#failedMs.set(uid, performance.now());
    }
  }
}

const stampOfPlace = (state: PlaceState): string | undefined =>
  state.kind === 'present' ? state.stamp : state.kind;
