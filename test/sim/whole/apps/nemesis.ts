// The ordinary faults of nodes that run something: network gaps, reboots, killed agents and failing checks.
// Most gaps end shortly before or after the node counts as unreachable, or as down. Replicas keep running through them.

import { present } from '../../../../src/lib/assert.ts';
import { limits } from '../../../../src/lib/limits.ts';
import type { Prng } from '../../../../src/lib/prng.ts';
import { drawFrom, type Span } from '../../faults.ts';
import type { SimAgent } from '../agent.ts';
import type { Program } from '../box.ts';
import type { WholeCluster } from '../cluster.ts';

const pauseMs = { from: 500, to: 16_000 };
const earlyMs = { from: 2_000, to: 6_500 };
const lateMs = { from: limits.nodeDownMs - 1_500, to: limits.nodeDownMs + 5_000 };

export class AppNemesis {
  /** Nodes that are cut off, or without power. */
  readonly unreachable = new Set<string>();
  /** Programs that ran when their machine began to shut down. */
  readonly shutDown = new WeakSet<Program>();
  readonly #cluster: WholeCluster;
  readonly #prng: Prng;
  /** Each has one fault at a time. */
  readonly #struck = new Set<SimAgent>();
  #isStopped = false;

  constructor(cluster: WholeCluster, prng: Prng) {
    this.#cluster = cluster;
    this.#prng = prng;
  }

  get isOver(): boolean {
    return this.#isStopped && this.#struck.size === 0;
  }

  start(): void {
    this.#cluster.time.after(drawFrom(this.#prng, pauseMs), () => {
      if (this.#isStopped) return;
      const free = this.#cluster.agents.filter((agent) => !this.#struck.has(agent));
      const busy = free.filter(({ box }) => box.programs.size > 0);
      const agents = busy.length > 0 && this.#prng.chance(0.85) ? busy : free;
      if (agents.length > 0)
        this.#strike(present(agents[this.#prng.int({ from: 0, to: agents.length })], 'one of them'));
      this.start();
    });
  }

  /** Faults that have begun take their time. */
  stop(): void {
    this.#isStopped = true;
  }

  #strike(agent: SimAgent): void {
    const { situations, peers, note } = this.#cluster;
    const { box } = agent;
    const span = this.#prng.chance(0.5) ? earlyMs : lateMs;
    const dice = this.#prng.fraction();
    if (dice < 0.08) {
      note('check fails', box.name);
      return void box.failCheck(drawFrom(this.#prng, earlyMs));
    }
    this.#struck.add(agent);
    if (dice < 0.18) {
      agent.kill();
      this.#recoverAfter(agent, span);
    } else if (dice < 0.65) {
      note('gap', box.name);
      situations.add('network gaps');
      agent.cut(peers.map(({ name }) => name));
      this.#disconnect(agent, span);
    } else if (dice < 0.8) {
      situations.add('reboots');
      agent.losePower();
      this.#disconnect(agent, span);
    } else {
      situations.add('reboots');
      for (const program of box.programs.values()) this.shutDown.add(program);
      agent.shutDown(() => this.#disconnect(agent, span));
    }
  }

  #disconnect(agent: SimAgent, span: Span): void {
    this.unreachable.add(agent.box.name);
    this.#recoverAfter(agent, span);
  }

  #recoverAfter(agent: SimAgent, span: Span): void {
    this.#cluster.time.after(drawFrom(this.#prng, span), () => {
      this.#cluster.note('back', agent.box.name);
      this.#struck.delete(agent);
      this.unreachable.delete(agent.box.name);
      agent.mend();
      agent.start();
    });
  }
}
