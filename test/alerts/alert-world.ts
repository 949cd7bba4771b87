// The real state and controllers on three modelled machines, with the alert controller. Tests set the measurements.

import { expect } from 'vitest';
import type { Verdict } from '../../src/features/alerts/checks.ts';
import { AlertController } from '../../src/features/alerts/controller.ts';
import type { Alert } from '../../src/features/alerts/schema.ts';
import type { Poll } from '../../src/features/git/schema.ts';
import type { NodeUsage, ReplicaUsage } from '../../src/protocol/agent/usage.ts';
import type { ClusterView, PeerView } from '../../src/protocol/api/api.ts';
import { FleetTraffic } from '../../src/server/dispatcher/traffic.ts';
import { jobAlarms } from '../../src/server/peer/job-alarms.ts';
import type { Ports } from '../../src/server/ports.ts';
import { manifest } from '../control/backup-world.ts';
import { CopyWorld } from '../control/copy-world.ts';
import { drained } from '../control/world.ts';
import { Transcript } from './transcript.ts';

export const channels = [{ name: 'phone', webhook: 'http://127.0.0.1/' }];

export class AlertWorld {
  readonly world: CopyWorld;
  readonly transcript = new Transcript();
  readonly traffic: FleetTraffic;
  peers = ['n1', 'n2', 'n3'];
  readonly deadPeers = new Set<string>();
  alarms: ClusterView['alarms'] = [];
  /** How far the clocks of peers are ahead. */
  readonly peerClocks = new Map<string, number>();
  nodeUsage: readonly NodeUsage[] = [];
  replicaUsage: readonly ReplicaUsage[] = [];
  poll: Poll | undefined;
  dnsProblems: ReturnType<Ports['dnsProblems']> = new Map();
  verdict: Verdict = { state: 'unknown', summary: 'not checked yet' };
  /** Commands of the alert controller. */
  writes = 0;
  readonly #controller: AlertController;

  constructor(world: CopyWorld) {
    this.world = world;
    const { view } = world.facts;
    const { onChanges } = world;
    world.onChanges = (changes) => {
      onChanges(changes);
      this.transcript.record(changes);
    };
    this.traffic = new FleetTraffic({ view, nowMs: () => world.now });
    this.#controller = new AlertController({
      ...world.facts,
      cluster: () => ({
        peers: this.peers.map((id) => this.#peer(id)),
        alarms: [...this.alarms, ...jobAlarms(view)],
      }),
      usage: { now: () => ({ at: 0, nodes: this.nodeUsage, replicas: this.replicaUsage }) },
      traffic: this.traffic,
      lastPoll: () => this.poll,
      dnsProblems: () => this.dnsProblems,
      peerAheadMs: (id) => this.peerClocks.get(id),
      checks: { run: () => {}, reset: () => {}, verdict: () => this.verdict },
      clock: { monotonicMs: () => world.now, wallMs: () => world.lab.time },
      propose: async (_term, command) => {
        this.writes += 1;
        expect(world.run(command)).toEqual({ kind: 'done' });
      },
      onError: (error) => world.errors.push(error),
    });
    this.#controller.start(world.lab.term);
  }

  /** With a channel. */
  static async with(
    app: Parameters<typeof CopyWorld.with>[0],
    ...alerts: readonly object[]
  ): Promise<AlertWorld> {
    const it = new AlertWorld(await CopyWorld.with({ services: {}, ...app }));
    expect(it.world.run(manifest({ channels, alerts }, 'watch'))).toMatchObject({ kind: 'applied' });
    return it;
  }

  /** The new lines of the transcript. */
  async after(seconds: number, eachSecond: (second: number) => void = () => {}): Promise<readonly string[]> {
    for (let second = 0; second < seconds; second += 1) {
      eachSecond(second);
      await this.world.pass(1);
      this.#controller.tick();
      await drained();
    }
    return this.transcript.take();
  }

  status(alert: string): Alert['status'] | undefined {
    return this.world.lab.state.table('alert').get(alert)?.status;
  }

  setCpu(percentByNode: Readonly<Record<string, number>>): void {
    this.nodeUsage = Object.entries(percentByNode).map(([node, cpu]) => ({
      node,
      cpu,
      memory: 0,
      capacity: { cpu: 100, memory: 1 },
    }));
  }

  powerOff(machine: string): void {
    this.world.kill(machine);
    this.deadPeers.add(machine);
  }

  powerOn(machine: string): void {
    this.world.connect(machine);
    this.deadPeers.delete(machine);
  }

  /** Ends the attempts of `job`. */
  finish(job: string, exitCode: number): void {
    const { lab } = this.world;
    const [state, reason] =
      exitCode === 0 ? (['exited', 'COMPLETED'] as const) : (['failed', 'CRASHED'] as const);
    const message = `exit code ${exitCode}; it wrote last:\npassword`;
    for (const { metadata } of lab.state.assignmentsOfService(`job/${job}`))
      this.world.run(lab.reporting(metadata.name, state, { reason, exitCode, message }));
  }

  changeLeader(): void {
    this.#controller.stop();
    this.world.newTerm();
    this.#controller.start(this.world.lab.term);
  }

  #peer(id: string): PeerView {
    const lastContactMs = this.deadPeers.has(id) ? null : 0;
    const unused = { storeId: id, api: '', match: null, replication: null, version: null };
    return { ...unused, id, raft: `${id}:7070`, role: 'follower', voter: true, lastContactMs };
  }
}
