// Delays the stop of a replica until its dependents on this node have ended.
//
// O1. Only dependents that are being stopped count. Until they have ended, the replica runs and is ready as before, so its name and
//     its ports keep working.
// O2. The wait is bounded: a dependent is killed after its grace period, and one that survives even that is given up.
// O3. A replica does not wait if another node may start its successor meanwhile. At the end of a long lease, it waits for a part of
//     the time that is left (lease-stages.ts).
//
// With `onIsolation: stop`, a replica waits only if it is in an app or has volumes. A deleted service loses its `ORION_URL_*` address
// at once, but open connections and names within an app keep working.

import { stopOrderLimits } from '../../src/model/services/stop-order.ts';
import type { Replica } from '../../src/protocol/agent/agent-directory.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import type { Handle } from '../runtimes/runtime.ts';
import { processOf } from './replica.ts';

interface Ordered {
  readonly replica: Replica;
  readonly desired: Assigned['desired'];
  /** Its lease has expired, so it stops whatever the leader desires. */
  readonly isIsolated?: boolean;
  /** It has left the set. */
  readonly forgotten: boolean;
}

export class StopOrder {
  readonly #units: ReadonlyMap<string, Ordered>;
  readonly #waitingSinceMs = new WeakMap<Ordered, number>();
  readonly #killedAtMs = new WeakMap<Handle, number>();

  /** `units`: all replicas of the node. */
  constructor(units: ReadonlyMap<string, Ordered>) {
    this.#units = units;
  }

  /** Whether `unit`, which is to stop, keeps running for now. */
  delays(unit: Ordered): boolean {
    if (!mayWait(unit)) return false;
    const hasDependents = [...this.#units.values()].some(
      // Replicas of different revisions may depend on each other.
      (other) => dependsOn(other, unit) && !dependsOn(unit, other) && this.isEnding(other),
    );
    if (!hasDependents || unit.isIsolated === true) return hasDependents;
    const sinceMs = this.#waitingSinceMs.get(unit) ?? performance.now();
    this.#waitingSinceMs.set(unit, sinceMs);
    return performance.now() - sinceMs < stopOrderLimits.waitMsMax;
  }

  /** It is to stop, and has a process that is worth waiting for (O1, O2). */
  isEnding({ replica, desired, isIsolated }: Ordered): boolean {
    const process = processOf(replica.phase)?.process;
    if ((desired !== 'stopped' && isIsolated !== true) || process === undefined) return false;
    return performance.now() - (this.#killedAtMs.get(process) ?? Infinity) < stopOrderLimits.killedMs;
  }

  onKill(process: Handle): void {
    if (!this.#killedAtMs.has(process)) this.#killedAtMs.set(process, performance.now());
  }
}

/** O3. The leader starts a replica of an app, or one with volumes, only after the last one has ended. */
function mayWait({ replica: { assigned, phase }, forgotten }: Ordered): boolean {
  const { onIsolation, workload } = assigned;
  if (forgotten || (phase.kind !== 'starting' && phase.kind !== 'running')) return false;
  return onIsolation !== 'stop' || (workload.app ?? workload.volumes) !== undefined;
}

const dependsOn = ({ replica }: Ordered, other: Ordered): boolean =>
  replica.assigned.dependencies?.includes(other.replica.assigned.service) === true;
