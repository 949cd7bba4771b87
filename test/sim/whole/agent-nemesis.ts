// Brings faults over nodes: agents that are killed, boxes that lose power or shut down, cables that are cut, checks that fail.
// Owns: when whom. After `stop` nothing new is struck, and all nodes are up and connected.

import { present } from '../../../src/lib/assert.ts';
import { limits } from '../../../src/lib/limits.ts';
import type { Prng } from '../../../src/lib/prng.ts';
import { drawFrom } from '../faults.ts';
import type { SimAgent } from './agent.ts';
import type { WholeCluster } from './cluster.ts';

export class AgentNemesis {
  readonly #cluster: WholeCluster;
  readonly #prng: Prng;
  /** Between two faults, on average. */
  readonly #everyMs: number;
  #isStopped = false;

  constructor(cluster: WholeCluster, prng: Prng) {
    this.#cluster = cluster;
    this.#prng = prng;
    this.#everyMs = drawFrom(prng, { from: 500, to: 5_000 });
  }

  start(): void {
    this.#cluster.time.after(drawFrom(this.#prng, { from: 0, to: 2 * this.#everyMs }), () => {
      if (this.#isStopped) return;
      this.#strike();
      this.start();
    });
  }

  stop(): void {
    this.#isStopped = true;
    for (const agent of this.#cluster.agents) {
      agent.mend();
      agent.start();
    }
  }

  #strike(): void {
    const { agents, situations, peers } = this.#cluster;
    const agent = present(agents[this.#prng.int({ from: 0, to: agents.length })], 'there are agents');
    const dice = this.#prng.fraction();
    if (dice < 0.3) {
      if (agent.box.failCheck(drawFrom(this.#prng, { from: 50, to: 3_000 })))
        situations.add('checks that failed');
    } else if (dice < 0.5) {
      situations.add('agents killed');
      agent.kill();
      this.#startAfter(agent, this.#drawMs(2_000));
    } else if (dice < 0.65) {
      situations.add('nodes that lost power');
      agent.losePower();
      this.#startAfter(agent, this.#drawMs(3_000));
    } else if (dice < 0.75) {
      situations.add('nodes shut down');
      agent.shutDown(() => this.#startAfter(agent, this.#drawMs(3_000)));
    } else if (dice < 0.9) {
      situations.add('nodes cut off');
      this.#cut(
        agent,
        peers.map(({ name }) => name),
      );
    } else {
      const leader = peers.find(({ peer }) => peer?.controlTerm() !== undefined);
      situations.add('nodes cut off from the leader');
      this.#cut(agent, leader === undefined ? [] : [leader.name]);
    }
  }

  /** Soon, or so late that its replicas have been given up. */
  #drawMs(shortMs: number): number {
    return this.#prng.chance(0.6)
      ? drawFrom(this.#prng, { from: 10, to: shortMs })
      : limits.nodeDownMs + drawFrom(this.#prng, { from: 1_000, to: 12_000 });
  }

  #startAfter(agent: SimAgent, ms: number): void {
    this.#cluster.time.after(ms, () => agent.start());
  }

  #cut(agent: SimAgent, names: readonly string[]): void {
    agent.cut(names);
    this.#cluster.time.after(this.#drawMs(6_000), () => agent.mend());
  }
}
