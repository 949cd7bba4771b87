// Three simulated machines with the real alert controller. The transcript has every incident that the log has fired or resolved.

import './bounds.ts';
import { AlertController, type AlertControllerOptions } from '../../../src/features/alerts/controller.ts';
import { assert, present } from '../../../src/lib/assert.ts';
import { Prng } from '../../../src/lib/prng.ts';
import type { CommandBody, CommandResult } from '../../../src/model/command.ts';
import type { Sections } from '../../../src/model/manifest/sections.ts';
import { Transcript } from '../../alerts/transcript.ts';
import { Trace } from '../trace.ts';
import type { SimAgent } from './agent.ts';
import { WholeCluster } from './cluster.ts';
import { soundWholeParts } from './machine.ts';
import { drawWholePlan, quiet } from './plan.ts';
import { runUntil } from './run.ts';
import type { WholePeer } from './whole-peer.ts';
import { applying, type Asked, originOf } from './workload.ts';

/** Breaks the controller, to show that a test notices. */
export type Defect = (options: AlertControllerOptions) => AlertControllerOptions;

/** An installed peer has the name of its node. */
export const machineOf = (peer: string): string => peer.replace('sim', 'node');

export class AlertRun {
  readonly cluster: WholeCluster;
  readonly transcript = new Transcript();
  /** By node. Simulated agents measure nothing, so `pass` reports for them. */
  readonly diskPercent = new Map<string, number>();
  #requests = 0;

  private constructor(seed: number, defect: Defect) {
    const prng = new Prng(seed);
    this.cluster = new WholeCluster({
      prng,
      plan: { ...quiet(drawWholePlan(prng), prng), clients: 0 },
      trace: new Trace(undefined),
      onChanges: (changes) => this.transcript.record(changes),
      parts: {
        ...soundWholeParts,
        controllers: (peer, { usage, traffic }, clock, states) => [
          new AlertController(
            defect({
              view: peer.view,
              states,
              cluster: () => ({
                peers: peer.cluster().peers.map((one) => Object.assign({}, one, { id: machineOf(one.id) })),
                alarms: peer
                  .cluster()
                  .alarms.map((one) => Object.assign({}, one, { peer: machineOf(one.peer) })),
              }),
              usage,
              traffic,
              peerAheadMs: () => undefined,
              lastPoll: () => undefined,
              dnsProblems: () => undefined,
              checks: { run: () => {}, reset: () => {}, verdict: () => ({ state: 'unknown', summary: '' }) },
              clock,
              propose: (term, command) => peer.proposeAsLeader(term, command),
              onError: (error) => this.cluster.onBroken(error),
            }),
          ),
        ],
      },
    });
  }

  /** A cluster with a channel, and a replica of `web` on each node. */
  static async start(seed: number, defect: Defect = (options) => options): Promise<AlertRun> {
    const run = new AlertRun(seed, defect);
    run.cluster.user.leave();
    for (const founder of run.cluster.founders) founder.start();
    await run.pass(8);
    await run.configure('channels', { channels: [{ name: 'phone', webhook: 'http://127.0.0.1/' }] });
    await run.deploy({ name: 'web', version: 'good', replicas: 3 });
    await run.pass(5);
    return run;
  }

  get leader(): WholePeer {
    return present(
      this.cluster.peers.find(({ peer }) => peer?.controlTerm() !== undefined),
      'a peer leads',
    );
  }

  get follower(): WholePeer {
    return present(
      this.cluster.peers.find((one) => one !== this.leader),
      'a peer follows',
    );
  }

  agent(node: string): SimAgent {
    return present(
      this.cluster.agents.find(({ box }) => box.name === node),
      'the node exists',
    );
  }

  async pass(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second += 1) {
      await runUntil(this.cluster, 1_000, () => false);
      for (const { run } of this.cluster.peers) {
        for (const node of run?.control?.liveNodes ?? []) {
          const disk = { used: this.diskPercent.get(node) ?? 10, size: 100 };
          run?.gateway?.usage.onReport(node, { type: 'usage', disk, replicas: [] });
        }
      }
    }
  }

  /** The new lines of the transcript. */
  async after(seconds: number): Promise<readonly string[]> {
    await this.pass(seconds);
    return this.transcript.take();
  }

  deploy(asked: Omit<Asked, 'number'>): Promise<void> {
    const rollout = { healthySeconds: 1, deadlineSeconds: 5, ...asked.rollout };
    return this.#ask(applying([{ ...asked, rollout, number: this.#requests }]));
  }

  configure(owner: string, sections: Sections): Promise<void> {
    return this.#ask({
      kind: 'manifest.apply',
      prune: false,
      manifests: [{ owner, services: [], sections }],
    });
  }

  async #ask(body: CommandBody): Promise<void> {
    const { leader, cluster } = this;
    let result: CommandResult | undefined;
    this.#requests += 1;
    leader.enter(() => {
      leader.peer
        ?.propose(body, originOf(`alerts-${this.#requests}`))
        .then((one) => (result = one.result), cluster.onBroken);
    });
    await runUntil(cluster, 5_000, () => result !== undefined);
    assert(result?.kind === 'applied', `the manifest is applied: ${JSON.stringify(result)}`);
  }
}
