// The real failure detector on each peer, and the network that its probes cross.

import { present } from '../../../src/lib/assert.ts';
import {
  type MachineProbe,
  probeIntervalMs,
  type ProbeOutcome,
} from '../../../src/model/network/machine-probe.ts';
import { FailureDetector } from '../../../src/server/control/failover/detector.ts';
import { Survey } from '../../../src/server/control/failover/survey.ts';
import type { WholeCluster } from './cluster.ts';
import type { WholeParts } from './machine.ts';

export class Probes {
  /** Whether an attempt gets no response. `from` is a peer or a node. */
  drops: (from: string, to: string) => boolean = () => false;
  attempts = 0;
  readonly #cluster: () => WholeCluster;

  constructor(cluster: () => WholeCluster) {
    this.#cluster = cluster;
  }

  readonly controllers: NonNullable<WholeParts['controllers']> = (peer, dispatcher, clock) => {
    const { view } = peer;
    const { peers, onBroken } = this.#cluster();
    const { name, run } = present(
      peers.find((one) => one.run?.peer === peer),
      'the peer runs',
    );
    const probe = (request: MachineProbe): Promise<ProbeOutcome> => this.send(name, request, clock);
    return [
      new FailureDetector({
        view,
        survey: new Survey({ view, probe, clock, log: () => {} }),
        probe,
        heardMs: (node) => run?.control?.heardMs(node),
        callsOf: (node) => dispatcher.agents.sessionOf(node)?.calls,
        propose: (term, body) => peer.proposeAsLeader(term, body),
        nowMs: () => clock.monotonicMs(),
        onError: onBroken,
      }),
    ];
  };

  readonly send = async (
    from: string,
    { address, attempts }: MachineProbe,
    clock: { after(ms: number, callback: () => void): unknown } = this.#cluster().time,
  ): Promise<ProbeOutcome> => {
    for (let attempt = 0; attempt < attempts; attempt += 1) {
      this.attempts += 1;
      const isDropped = this.drops(from, address);
      await new Promise<void>((resolve) => void clock.after(probeIntervalMs, resolve));
      if (!isDropped) return 'responds';
    }
    return 'silent';
  };
}
