// Three simulated machines with the real failure detector, and a network that its probes cross.

import './bounds.ts';
import { present } from '../../../src/lib/assert.ts';
import { Prng } from '../../../src/lib/prng.ts';
import { Trace } from '../trace.ts';
import type { SimAgent } from './agent.ts';
import { machineOf } from './alert-run.ts';
import { WholeCluster } from './cluster.ts';
import { soundWholeParts } from './machine.ts';
import { drawWholePlan, quiet } from './plan.ts';
import { Probes } from './probes.ts';
import { runUntil } from './run.ts';
import type { WholePeer } from './whole-peer.ts';
import { applying, originOf } from './workload.ts';

export class FailoverRun {
  readonly cluster: WholeCluster;
  readonly probes: Probes = new Probes(() => this.cluster);
  /** By service: when it first lost a replica. */
  readonly #lostMs = new Map<string, number>();

  constructor(seed = 1) {
    const prng = new Prng(seed);
    this.cluster = new WholeCluster({
      prng,
      plan: { ...quiet(drawWholePlan(prng), prng), clients: 0 },
      trace: new Trace(undefined),
      parts: { ...soundWholeParts, controllers: this.probes.controllers },
      probe: this.probes.send,
      onChanges: (changes) => {
        for (const { after } of changes) {
          if (
            after?.kind === 'Assignment' &&
            after.status.state === 'lost' &&
            !this.#lostMs.has(after.spec.service)
          )
            this.#lostMs.set(after.spec.service, this.cluster.time.now);
        }
      },
    });
  }

  /** Each node gets a replica of `web`, and one of `db`, which has `onIsolation: stop`. The cluster fails if `db` ever runs twice. */
  async start(): Promise<this> {
    this.cluster.user.leave();
    for (const founder of this.cluster.founders) founder.start();
    await this.pass(4_000);
    // Agents that started before the leader may be relayed by a follower.
    for (const agent of this.cluster.agents) agent.restartWith(this.cluster.peers);
    await this.pass(4_000);
    const common = { version: 'good', number: 1, replicas: 3 } as const;
    const body = applying([
      { ...common, name: 'web' },
      { ...common, name: 'db', onIsolation: 'stop' },
    ]);
    const { leader } = this;
    leader.enter(() => void leader.peer?.propose(body, originOf('deploy')).catch(this.cluster.onBroken));
    await this.pass(5_000);
    return this;
  }

  get leader(): WholePeer {
    return present(
      this.cluster.peers.find(({ peer }) => peer?.controlTerm() !== undefined),
      'a peer leads',
    );
  }

  agent(node: string): SimAgent {
    return present(
      this.cluster.agents.find(({ box }) => box.name === node),
      'the node exists',
    );
  }

  /** The node of each process of `web`. */
  get copies(): readonly string[] {
    return this.cluster.agents.flatMap(({ box }) =>
      [...box.programs.values()].filter(({ assigned }) => assigned.service === 'web').map(() => box.name),
    );
  }

  /** Disconnects a node, but not the peer next to it. */
  cut(node: string): void {
    this.agent(node).cut(this.cluster.peers.map(({ name }) => name));
    this.probes.drops = (from, to) => from === node || to === node;
  }

  mend(node: string): void {
    this.agent(node).mend();
    this.probes.drops = () => false;
  }

  pullPlug(peer: WholePeer): void {
    peer.crash('power');
    this.agent(machineOf(peer.name)).losePower();
    this.cut(machineOf(peer.name));
  }

  /** The services that have lost a replica by the end, each with its time since this call. */
  async pass(ms: number): Promise<Readonly<Record<string, number>>> {
    const startMs = this.cluster.time.now;
    await runUntil(this.cluster, ms, () => false);
    return Object.fromEntries([...this.#lostMs].map(([service, atMs]) => [service, atMs - startMs]));
  }
}
