// Learns which machines respond to this peer's probes while they are up. Behind a firewall or NAT, silence proves nothing.
// It runs on followers, too: a new leader must already know the machine of its predecessor.

import { isLoopback } from '../../../lib/address.ts';
import type { Clock } from '../../../lib/clock.ts';
import type { Log } from '../../../lib/log.ts';
import type { MachineProbe, ProbeOutcome } from '../../../model/network/machine-probe.ts';
import type { Node } from '../../../model/objects.ts';
import type { View } from '../../state/view.ts';
import { failoverLimits } from './limits.ts';

const { everyMs, machinesMax, attempts, repeatMs, retryMs } = failoverLimits.survey;

export type Target = Omit<MachineProbe, 'attempts'>;

interface SurveyOptions {
  readonly view: Pick<View, 'nodes'>;
  readonly probe: (probe: MachineProbe) => Promise<ProbeOutcome>;
  readonly clock: Clock;
  readonly log: Log;
}

interface Result {
  readonly target: Target;
  readonly responds: boolean;
  readonly dueMs: number;
}

export class Survey {
  readonly #options: SurveyOptions;
  /** By node. */
  readonly #results = new Map<string, Result>();
  #cancel: () => void = () => {};

  constructor(options: SurveyOptions) {
    this.#options = options;
    this.#schedule();
  }

  close(): void {
    this.#cancel();
  }

  /** Undefined unless the machine has responded at its current address. */
  targetOf(node: Node): Target | undefined {
    const result = this.#resultOf(node);
    return result?.responds === true ? result.target : undefined;
  }

  #resultOf({ metadata, status }: Node): Result | undefined {
    const result = this.#results.get(metadata.name);
    const isCurrent = result?.target.address === status.address && result.target.port === status.proxy?.port;
    return isCurrent ? result : undefined;
  }

  #schedule(): void {
    this.#cancel = this.#options.clock.after(everyMs, () => this.#round(), 'periodic');
  }

  #round(): void {
    const { view, clock } = this.#options;
    this.#schedule();
    for (const name of this.#results.keys())
      if (view.nodes.get(name) === undefined) this.#results.delete(name);
    const due = [...view.nodes.values()].flatMap((node) => {
      const { state, address, proxy: { port } = {} } = node.status;
      if (state !== 'ready' || port === undefined || isLoopback(address)) return [];
      const dueMs = this.#resultOf(node)?.dueMs ?? 0;
      return dueMs > clock.monotonicMs()
        ? []
        : [{ name: node.metadata.name, target: { address, port }, dueMs }];
    });
    for (const { name, target } of due.sort((a, b) => a.dueMs - b.dueMs).slice(0, machinesMax))
      void this.#probe(name, target);
  }

  async #probe(node: string, target: Target): Promise<void> {
    const { probe, clock, log } = this.#options;
    const responds = (await probe({ ...target, attempts })) === 'responds';
    if (responds !== this.#results.get(node)?.responds) {
      log(
        { node, ...target },
        responds ? 'node responds to probes' : 'node does not respond to probes; it cannot fail over early',
      );
    }
    this.#results.set(node, {
      target,
      responds,
      dueMs: clock.monotonicMs() + (responds ? repeatMs : retryMs),
    });
  }
}
