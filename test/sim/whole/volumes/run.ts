// One run of whole peers with a group of two volumes: a fault strikes in one phase of a copy, a move or a failover, and the service
// must then write again, with a copy on another node. The ledger judges the data throughout.

import '../bounds.ts';
import { present, unreachable } from '../../../../src/lib/assert.ts';
import { isOrionError, messageOf, passingCodes } from '../../../../src/lib/errors.ts';
import { limits } from '../../../../src/lib/limits.ts';
import { Prng } from '../../../../src/lib/prng.ts';
import type { CommandBody } from '../../../../src/model/command.ts';
import { supportedLevel } from '../../../../src/model/level.ts';
import { parseManifests } from '../../../../src/model/manifest/manifest.ts';
import type { Volume } from '../../../../src/model/objects.ts';
import { drawFrom } from '../../faults.ts';
import { Violation } from '../../observation.ts';
import { Trace } from '../../trace.ts';
import { AgentNemesis } from '../agent-nemesis.ts';
import type { SimAgent } from '../agent.ts';
import { WholeCluster } from '../cluster.ts';
import { soundWholeParts } from '../machine.ts';
import { WholeNemesis } from '../nemesis.ts';
import { drawWholePlan, quiet, type WholePlan } from '../plan.ts';
import { runUntil } from '../run.ts';
import type { WholePeer } from '../whole-peer.ts';
import { originOf } from '../workload.ts';
import { VolumeLedger } from './ledger.ts';
import { NodeVolumes } from './node-volumes.ts';

export const phases = [
  'copy/capturing',
  'copy/sending',
  'copy/applying',
  'move/preparing',
  'move/stopping',
  'move/finishing',
  'move/promoting',
  'failover/waiting',
  'failover/promoting',
] as const;

/** The source is the owner at the beginning, and the target is the node that receives the data. */
export const faults = [
  'sender killed',
  'receiver killed',
  'agent of the source killed',
  'agent of the target killed',
  'leader killed',
  'disk of the source full',
  'disk of the target full',
  'nodes cut apart',
  'source cut off',
  'target cut off',
  'source without power',
  'target without power',
] as const;

const isOfSource = (fault: (typeof faults)[number]): boolean => /source|sender/.test(fault);

export interface Strike {
  readonly phase: (typeof phases)[number];
  readonly fault: (typeof faults)[number];
}

/** Consecutive seeds go through all of them. From the second round on, random faults follow each. */
export const strikes: readonly Strike[] = faults.flatMap((fault) =>
  phases.map((phase) => ({ phase, fault })),
);

export interface VolumeResult {
  readonly failure: string | undefined;
  /** Absent: the run did not reach its phase. */
  readonly struck: Strike | undefined;
  readonly commits: VolumeLedger['commits'];
}

const names = ['data', 'files'];
const failoverMs = 10_000;
const stormMs = 40_000;
/** Longer than the limit of a stalled move and the backoff of a drain. */
const livenessMs = 150_000;

export async function runVolumes(seed: number, print?: (line: string) => void): Promise<VolumeResult> {
  const run = new VolumeRun(seed, print);
  let failure: string | undefined;
  try {
    await run.play(present(strikes[(seed - 1) % strikes.length], 'seeds begin at 1'), seed > strikes.length);
  } catch (error) {
    const detail = error instanceof Violation ? error.message : ((error as Error).stack ?? messageOf(error));
    failure = `at ${run.cluster.time.now.toFixed(3)} ms: ${detail}`;
  }
  return { failure, struck: run.struck, commits: run.ledger.commits };
}

interface SimNode {
  readonly name: string;
  readonly agent: SimAgent;
  readonly volumes: NodeVolumes;
}

class VolumeRun {
  readonly cluster: WholeCluster;
  readonly ledger: VolumeLedger;
  struck: Strike | undefined;
  readonly #prng: Prng;
  readonly #plan: WholePlan;
  readonly #volumes = new Map<string, NodeVolumes>();
  /** Nodes that reach no other node. */
  readonly #apart = new Set<string>();
  /** The latest rows of the first volume. */
  #status: Volume['status'] | undefined;
  #version = 0;
  #requests = 0;

  constructor(seed: number, print: ((line: string) => void) | undefined) {
    const prng = new Prng(seed);
    this.#prng = prng;
    this.#plan = { ...quiet(drawWholePlan(prng), prng), clients: 0 };
    this.ledger = new VolumeLedger(
      () => [...this.#volumes.values()].map(({ disk }) => disk),
      (uid) => this.#reportedRows(uid),
    );
    this.cluster = new WholeCluster({
      prng,
      plan: this.#plan,
      trace: new Trace(print),
      parts: soundWholeParts,
      onChanges: (changes) => {
        this.ledger.changed(changes);
        for (const { after } of changes) if (after?.kind === 'Volume') this.#onVolume(after);
      },
      volumesOf: (box, time) => {
        const volumes = new NodeVolumes({
          box,
          time,
          prng: new Prng(prng.next()),
          ledger: this.ledger,
          guard: (check) => this.cluster.judge.guard(check),
          reach: (node) => {
            const { copier } = this.#node(node).volumes;
            return copier.isUp && !this.#apart.has(node) && !this.#apart.has(box.name) ? copier : undefined;
          },
        });
        this.#volumes.set(box.name, volumes);
        return volumes;
      },
    });
  }

  async play(strike: Strike, hasStorm: boolean): Promise<void> {
    const { cluster } = this;
    cluster.user.leave();
    for (const peer of cluster.peers) peer.start();
    await this.#reach('a cluster', () => {
      const view = this.#leader()?.peer?.view;
      return view?.level === supportedLevel && view.nodes.size === cluster.agents.length;
    });
    this.#ask(applying(this.#prng.chance(0.5) ? 1 : 2));
    await this.#reachHealth();

    const source = this.#node(this.#status?.node);
    const failedOverMs = limits.nodeDownMs + failoverMs;
    const outageMs = strike.phase.startsWith('failover')
      ? this.#loseNode(source, strike.fault, failedOverMs)
      : 0;
    if (strike.phase.startsWith('move')) this.#askToMove(source);
    await this.#reach(strike.phase, () => this.#isIn(strike.phase, source));
    const lastsMs = drawFrom(
      this.#prng,
      this.#prng.chance(0.5) ? { from: 100, to: 3_000 } : { from: 3_000, to: failedOverMs },
    );
    cluster.note('strike', strike.phase, strike.fault, lastsMs);
    cluster.time.after(lastsMs, this.#strike(strike.fault, source, this.#target(source)));
    this.struck = strike;
    const endMs = Math.max(cluster.time.now + lastsMs, outageMs);
    if (hasStorm) await this.#storm();
    await runUntil(cluster, endMs - cluster.time.now + 1, () => false);
    await this.#reachHealth();
  }

  #onVolume({ metadata, status }: Volume): void {
    if (metadata.name !== names[0] || Number(metadata.resourceVersion) <= this.#version) return;
    this.#version = Number(metadata.resourceVersion);
    this.#status = status;
  }

  #leader(): WholePeer | undefined {
    return this.cluster.peers.find(({ peer }) => peer?.controlTerm() !== undefined);
  }

  #node(name = ''): SimNode {
    const agent = present(
      this.cluster.agents.find(({ box }) => box.name === name),
      'the node exists',
    );
    return { name, agent, volumes: present(this.#volumes.get(name), 'each node has volumes') };
  }

  #target(source: SimNode): SimNode {
    const { node, operation, holders } = present(this.#status, 'the volume exists');
    return this.#node(node === source.name ? (operation?.to ?? holders?.[0]) : node);
  }

  /** L3 of ledger.ts. */
  #reportedRows(uid: string): number {
    const reports = this.#leader()?.run?.gateway?.volumes.states.current ?? [];
    const lengths = [...reports].flatMap(([node, { copies }]) => {
      const copy = this.#node(node).volumes.disk.copies.get(uid);
      const isReported = copies.some(
        (one) => one.uid === uid && one.generation.time === copy?.generation.time,
      );
      return isReported ? (copy?.rows.length ?? 0) : [];
    });
    return Math.max(0, ...lengths);
  }

  #ask(body: CommandBody): void {
    const leader = present(this.#leader(), 'no fault has struck yet');
    this.#requests += 1;
    leader.enter(() => {
      leader.peer?.propose(body, originOf(`volumes-${this.#requests}`)).then(
        ({ result }) => result.kind === 'refused' && this.cluster.onBroken(new Error(result.message)),
        (error: unknown) => isOrionError(error, ...passingCodes) || this.cluster.onBroken(error),
      );
    });
  }

  #askToMove({ name }: SimNode): void {
    const others = [...this.#volumes.keys()].filter((one) => one !== name);
    const to = present(others[this.#prng.int({ from: 0, to: others.length })], 'there are other nodes');
    if (this.#prng.chance(0.5)) this.#ask({ kind: 'node.drain', name });
    else this.#ask({ kind: 'volume.begin', id: 'move', operation: 'move', name: 'data', to });
  }

  /** The node is cut off or loses its power, whichever leaves something for `fault` to strike. Returns the time at which it is back. */
  #loseNode(source: SimNode, fault: Strike['fault'], ms: number): number {
    const { time } = this.cluster;
    const isCut = isOfSource(fault) ? fault !== 'source cut off' : this.#prng.chance(0.5);
    time.after(ms, this.#strike(isCut ? 'source cut off' : 'source without power', source, source));
    return time.now + ms;
  }

  /** Random faults of peers and nodes. */
  async #storm(): Promise<void> {
    const parts = { cluster: this.cluster, plan: this.#plan, prng: this.#prng };
    const nemeses = [
      new WholeNemesis({ ...parts, setsClocks: false }),
      new AgentNemesis(this.cluster, this.#prng),
    ];
    for (const nemesis of nemeses) nemesis.start();
    await runUntil(this.cluster, stormMs, () => false);
    for (const nemesis of nemeses) nemesis.stop();
  }

  #isIn(phase: Strike['phase'], source: SimNode): boolean {
    const [kind, step] = phase.split('/');
    const { node, operation } = present(this.#status, 'the volume exists');
    if (kind === 'copy') return source.volumes.copier.phase === step;
    if (step === 'promoting') return node !== source.name && this.#node(node).volumes.isPromoting;
    if (kind === 'move')
      return operation?.step === step && (step === 'stopping' || source.volumes.copier.phase === 'sending');
    return node === source.name && this.#leader()?.peer?.view.nodes.get(node)?.status.state === 'unknown';
  }

  /** Returns what ends the fault. */
  #strike(fault: Strike['fault'], source: SimNode, target: SimNode): () => void {
    const { name, agent, volumes } = isOfSource(fault) ? source : target;
    switch (fault) {
      case 'sender killed':
      case 'receiver killed':
        volumes.copier.kill();
        return () => {};
      case 'agent of the source killed':
      case 'agent of the target killed':
        agent.kill();
        return () => agent.start();
      case 'leader killed': {
        const leader = present(this.#leader(), 'no peer was struck before');
        leader.crash('killed');
        return () => void (leader.isDown && leader.start());
      }
      case 'disk of the source full':
      case 'disk of the target full':
        volumes.copier.isFull = true;
        return () => void (volumes.copier.isFull = false);
      case 'nodes cut apart':
        this.#apart.add(name);
        return () => void this.#apart.delete(name);
      case 'source cut off':
      case 'target cut off':
        agent.cut(this.cluster.peers.map((peer) => peer.name));
        return () => agent.mend();
      case 'source without power':
      case 'target without power':
        agent.losePower();
        return () => agent.start();
      default:
        return unreachable(fault);
    }
  }

  /** Nothing is in progress, one program writes, and each holder has a row that was written after this call. */
  async #reachHealth(): Promise<void> {
    const { written } = this.ledger;
    const { agents } = this.cluster;
    await this.#reach('a service that writes, with current copies', () => {
      const { node = '', operation, fence, holders = [] } = this.#status ?? {};
      const hasNewRows = (holder: string): boolean => {
        const copies = [...this.#node(holder).volumes.disk.copies.values()];
        return copies.length === names.length && copies.every(({ rows }) => (rows.at(-1) ?? 0) > written);
      };
      const view = this.#leader()?.peer?.view;
      return (
        operation === undefined &&
        fence?.acknowledged === true &&
        view?.nodes.get(node)?.spec.drain === undefined &&
        view?.services.get('store')?.status.ready === 1 &&
        view.assignments.size === 1 &&
        agents.every(({ box, isHeard }) => isHeard && box.programs.size === Number(box.name === node)) &&
        holders.length > 0 &&
        holders.every(hasNewRows)
      );
    });
  }

  async #reach(what: string, isDone: () => boolean): Promise<void> {
    if (await runUntil(this.cluster, livenessMs, isDone)) return;
    throw new Violation(`liveness: no ${what}; ${JSON.stringify(this.#status)}`);
  }
}

function applying(copies: number): CommandBody {
  const failover = { afterSeconds: failoverMs / 1_000, maxAgeSeconds: 900 };
  const store = {
    name: 'store',
    path: '/srv',
    command: '/bin/program good',
    mounts: names.map((volume) => ({ volume })),
  };
  const spec = {
    services: [store],
    volumes: names.map((name) => ({ name, copies, everySeconds: 2, failover })),
  };
  const manifest = { apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'store' }, spec };
  return {
    kind: 'manifest.apply',
    manifests: parseManifests(JSON.stringify(manifest), 'json'),
    prune: false,
  };
}
