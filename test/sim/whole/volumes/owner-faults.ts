// A model of the faults that an owner finds in its volumes (agent/volumes/places/faults.ts, whose rules F1 to F4 it cites).

import { limits } from '../../../../src/lib/limits.ts';
import type { VolumeFault } from '../../../../src/protocol/agent/volume-orders.ts';
import type { VirtualTime } from '../../virtual-time.ts';
import type { SimBox } from '../box.ts';
import type { Ordered, SimCopier } from './copier.ts';
import type { SimPlace } from './place.ts';

/** How long starts wait for the holders to report their generations (F3). */
const comparisonMs = 10_000;

interface OwnerFaultsOptions {
  readonly box: SimBox;
  readonly time: VirtualTime;
  readonly place: SimPlace;
  readonly copier: SimCopier;
  readonly owned: () => readonly Ordered[];
  readonly awaitsPromotion: (volume: Ordered) => boolean;
}

export class OwnerFaults {
  readonly #options: OwnerFaultsOptions;
  #startedMs = 0;
  #failedMs = -Infinity;
  /** F2. Since when a fault has kept all programs stopped. */
  #stoppedMs: number | undefined;

  constructor(options: OwnerFaultsOptions) {
    this.#options = options;
  }

  /** Whether there is no fault, the holders were asked, and no failover can be in progress (F1, F3, F4). */
  get allowsStart(): boolean {
    const { time, copier } = this.#options;
    const isCompared = copier.asked !== undefined || time.now - this.#startedMs > comparisonMs;
    return this.#found().length === 0 && isCompared && time.now - this.#failedMs > limits.nodeDownMs;
  }

  onAgentStart(): void {
    this.#startedMs = this.#options.time.now;
  }

  /** Kills the programs while a volume has a fault (F1). */
  review(): void {
    const { box, time } = this.#options;
    const faults = this.#found();
    if (faults.some(({ kind }) => kind !== 'heldBack')) this.#failedMs = time.now;
    if (faults.length === 0) this.#stoppedMs = undefined;
    else if (box.programs.size === 0) this.#stoppedMs ??= time.now;
    else for (const { assigned, handle } of box.programs.values()) box.signal(assigned, handle, 'SIGKILL');
  }

  /** The faults as the leader receives them (F2). */
  report(): VolumeFault[] {
    const { copier } = this.#options;
    const stoppedMs = this.#stoppedMs ?? Infinity;
    return this.#found().map((fault) => {
      const isSettled = (fault.kind === 'failing' ? copier.lastBeganMs : Number.MAX_VALUE) >= stoppedMs;
      return Object.assign(fault, isSettled && { isSettled });
    });
  }

  #found(): VolumeFault[] {
    const { place, owned, awaitsPromotion } = this.#options;
    return owned().flatMap((volume): VolumeFault | [] => {
      const { name, uid, epoch } = volume;
      const directory = awaitsPromotion(volume) ? undefined : place.readable?.directories.get(uid);
      const isOutdated = directory !== undefined && (directory.epoch < epoch || directory.isBehind);
      const fault = isOutdated ? ({ kind: 'heldBack', message: 'it is outdated' } as const) : place.problem;
      return fault === undefined ? [] : { name, uid, epoch, kind: fault.kind, message: fault.message };
    });
  }
}
