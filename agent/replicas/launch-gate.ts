// Holds back the launches of replicas that must not start yet.
//
// L1. Until the gate is opened, every launch waits.
// L2. A replica waits for the leftovers of its service on this node: replicas that have left the set, and have not ended yet. The leader
//     drops the replicas of a node that it gave up, so only the agent can keep `apart` and `recreate` when that node returns.
// L3. A replica that is not wanted any more does not wait for leftovers: its launch fails, and that ends it.
// L4. A replica also waits for one of any service that is being stopped and has the same writable mount or volume, as after a rename.

import { dataMountsOf, sharesMount } from '../../src/model/services/binding.ts';
import { sharesVolume } from '../../src/model/services/volumes.ts';
import type { Replica } from '../../src/protocol/agent/agent-directory.ts';

interface Gated {
  readonly replica: Replica;
  /** It may be `stopped` before `replica.wanted` is (stop-order.ts). */
  readonly desired?: Replica['wanted'];
  /** It has left the set. */
  readonly forgotten: boolean;
}

export interface LaunchGateOptions<Unit> {
  /** All replicas of the node. One that is forgotten is removed when it has ended. */
  readonly units: ReadonlyMap<string, Unit>;
  readonly launch: (unit: Unit) => void;
  /** Called once for each leftover that `unit` waits for. */
  readonly onWait?: (unit: Unit, leftover: Unit) => void;
}

export class LaunchGate<Unit extends Gated> {
  readonly #options: LaunchGateOptions<Unit>;
  /** Each with the leftover that it waited for last. */
  readonly #waiting = new Map<Unit, Unit | undefined>();
  #isOpen = false;

  constructor(options: LaunchGateOptions<Unit>) {
    this.#options = options;
  }

  /** `unit` is launched by the first `review` that permits it. */
  add(unit: Unit): void {
    this.#waiting.set(unit, undefined);
  }

  open(): void {
    this.#isOpen = true;
    this.review();
  }

  /** Launches what need not wait any more. To be called after each change of a replica. */
  review(): void {
    if (!this.#isOpen || this.#waiting.size === 0) return;
    const { units, launch, onWait } = this.#options;
    const leftovers = [...units.values()].filter(({ forgotten }) => forgotten);
    for (const [unit, awaited] of this.#waiting) {
      const { assigned, wanted } = unit.replica;
      const leftover =
        leftovers.find(({ replica }) => replica.assigned.service === assigned.service) ??
        this.#stoppingWriter(unit);
      if (leftover === undefined || wanted !== 'running') {
        this.#waiting.delete(unit);
        launch(unit);
      } else if (leftover !== awaited) {
        this.#waiting.set(unit, leftover);
        onWait?.(unit, leftover);
      }
    }
  }

  /** Finds a replica of any service that is being stopped, and shares a writable mount or a volume (L4). */
  #stoppingWriter({ replica: { assigned } }: Unit): Unit | undefined {
    const mounts = dataMountsOf(assigned.workload);
    if (mounts.length === 0 && assigned.workload.volumes === undefined) return undefined;
    return [...this.#options.units.values()].find(
      ({ replica, desired }) =>
        (desired === 'stopped' || replica.wanted === 'stopped') &&
        replica.phase.kind !== 'ended' &&
        (sharesMount(replica.assigned.workload, { mounts }) ||
          sharesVolume(replica.assigned.workload, assigned.workload)),
    );
  }
}
