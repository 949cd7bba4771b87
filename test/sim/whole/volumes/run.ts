// One run of whole peers with a group of two volumes: a fault strikes in one phase of a copy, a move or a failover, and the service
// must then write again, with a copy on another node. The ledger checks the data throughout. From the second round of seeds on,
// random faults of peers and nodes follow, in half of the runs with random commands of a user.

import type { VolumeFacts } from '../../../../src/features/volumes/control/copies.ts';
import '../bounds.ts';
import { present } from '../../../../src/lib/assert.ts';
import { isOrionError, messageOf, passingCodes } from '../../../../src/lib/errors.ts';
import { limits } from '../../../../src/lib/limits.ts';
import { Prng } from '../../../../src/lib/prng.ts';
import type { CommandBody } from '../../../../src/model/command.ts';
import type { Volume } from '../../../../src/model/objects.ts';
import { compareGenerations } from '../../../../src/model/volumes/generations.ts';
import { drawFrom } from '../../faults.ts';
import { Violation } from '../../observation.ts';
import { Trace } from '../../trace.ts';
import { AgentNemesis } from '../agent-nemesis.ts';
import { WholeCluster } from '../cluster.ts';
import { soundWholeParts } from '../machine.ts';
import { WholeNemesis } from '../nemesis.ts';
import { drawWholePlan, quiet, type WholePlan } from '../plan.ts';
import { runUntil } from '../run.ts';
import type { WholePeer } from '../whole-peer.ts';
import { originOf } from '../workload.ts';
import type { VolumeDisk } from './disk.ts';
import { playLeases } from './leases.ts';
import { VolumeLedger } from './ledger.ts';
import { NodeVolumes } from './node-volumes.ts';
import { applying, failoverMs, Operator, volumeNames } from './operator.ts';
import { type Fault, faultText, needsUser, type SimNode, type Strike, strike, strikes } from './strikes.ts';

export interface VolumeResult {
  readonly failure: string | undefined;
  /** Absent: the run did not reach its phase. */
  readonly struck: Strike | undefined;
  readonly commits: VolumeLedger['commits'];
}

const commandMs = { from: 100, to: 1_500 };
/** A copy that seems older, or from the future, shows a wrong clock. */
const copyAgeMsMax = 60_000;
const stormMs = 40_000;
/** Longer than the limit of a stalled move and the backoff of a drain. */
const livenessMs = 150_000;

export const runVolumes = (seed: number, print?: (line: string) => void): Promise<VolumeResult> =>
  resultOf(new VolumeRun(seed, print), (run) =>
    run.play(present(strikes[(seed - 1) % strikes.length], 'seeds begin at 1'), seed > strikes.length),
  );

/** Plays the story of leases.ts instead. */
export const runLeases = (seed: number, print?: (line: string) => void): Promise<VolumeResult> =>
  resultOf(new VolumeRun(seed, print), (run) => run.playLeases(seed));

async function resultOf(run: VolumeRun, play: (run: VolumeRun) => Promise<void>): Promise<VolumeResult> {
  let failure: string | undefined;
  try {
    await play(run);
  } catch (error) {
    const detail = error instanceof Violation ? error.message : ((error as Error).stack ?? messageOf(error));
    failure = `at ${run.cluster.time.now.toFixed(3)} ms: ${detail}`;
  }
  return { failure, struck: run.struck, commits: run.ledger.commits };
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
  readonly #snapshots = new Map<string, VolumeDisk>();
  readonly #operator: Operator;
  /** The latest rows of the first volume. */
  #status: Volume['status'] | undefined;
  #version = 0;
  #requests = 0;

  constructor(seed: number, print: ((line: string) => void) | undefined) {
    const prng = new Prng(seed);
    this.#prng = prng;
    this.#plan = { ...quiet(drawWholePlan(prng), prng), clients: 0 };
    this.ledger = new VolumeLedger(
      () => [...this.#volumes.values()].map(({ place }) => place.disk),
      (uid) => this.#reportedRows(uid),
    );
    this.#operator = new Operator(new Prng(prng.next()), this.ledger);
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

  async #formCluster(): Promise<void> {
    const { cluster } = this;
    cluster.user.leave();
    for (const peer of cluster.peers) peer.start();
    await this.#reach('a cluster', () => {
      const view = this.#leader()?.peer?.view;
      return view?.nodes.size === cluster.agents.length;
    });
  }

  async playLeases(seed: number): Promise<void> {
    await this.#formCluster();
    await playLeases(seed, {
      cluster: this.cluster,
      prng: this.#prng,
      operator: this.#operator,
      leader: () => this.#leader(),
      facts: () => this.#facts(),
      ask: (body) => this.#ask(body, { mayBeRefused: true }),
    });
  }

  async play({ phase, fault }: Strike, hasStorm: boolean): Promise<void> {
    const { cluster } = this;
    await this.#formCluster();
    this.#ask(applying(this.#prng.chance(0.5) ? 1 : 2));
    await this.#reachHealth();
    if (fault.kind === 'disk rolled back') {
      for (const [node, { place }] of this.#volumes) this.#snapshots.set(node, structuredClone(place.disk));
      await this.#reachHealth();
    }

    const source = this.#node(this.#status?.node);
    const failedOverMs = limits.nodeDownMs + failoverMs;
    const outageMs = phase.startsWith('failover') ? this.#loseNode(source, fault, failedOverMs) : 0;
    if (phase.startsWith('move')) this.#askToMove(source);
    await this.#reach(phase, () => this.#isIn(phase, source));
    const isBrief = fault.kind !== 'random commands' && this.#prng.chance(0.5);
    const lastsMs = drawFrom(
      this.#prng,
      isBrief ? { from: 100, to: 3_000 } : { from: 3_000, to: failedOverMs },
    );
    cluster.note('strike', phase, faultText(fault), lastsMs);
    cluster.time.after(
      lastsMs,
      this.#strike(fault.kind, fault.on === 'source' ? source : this.#target(source)),
    );
    this.struck = { phase, fault };
    const endMs = Math.max(cluster.time.now + lastsMs, outageMs);
    const hasCommands = hasStorm && this.#prng.chance(0.5);
    if (hasCommands) cluster.time.after(stormMs, this.#strike('random commands', source));
    if (hasStorm) await this.#storm();
    await runUntil(cluster, endMs - cluster.time.now + 1, () => false);
    if (hasCommands || needsUser(fault)) this.#startCommands((facts) => this.#operator.repair(facts));
    await this.#reachHealth();
  }

  #onVolume({ metadata, status }: Volume): void {
    if (metadata.name !== volumeNames[0] || Number(metadata.resourceVersion) <= this.#version) return;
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
    const reports = this.#leader()?.run?.volumeStates?.current ?? [];
    const lengths = [...reports].flatMap(([node, { copies }]) => {
      const copy = this.#node(node).volumes.place.disk.copies.get(uid);
      const isReported = copies.some(
        (one) =>
          one.uid === uid && copy !== undefined && compareGenerations(one.generation, copy.generation) === 0,
      );
      return isReported ? (copy?.rows.length ?? 0) : [];
    });
    return Math.max(0, ...lengths);
  }

  #facts(): VolumeFacts | undefined {
    const leader = this.#leader();
    const [view, states] = [leader?.peer?.view, leader?.run?.volumeStates];
    return view && states && { view, states };
  }

  /** Returns what stops them. */
  #startCommands(choose: (facts: VolumeFacts) => CommandBody | undefined): () => void {
    let isStopped = false;
    const next = (): void => {
      if (isStopped) return;
      const facts = this.#facts();
      const command = facts && choose(facts);
      if (command !== undefined) this.#ask(command, { mayBeRefused: true });
      this.cluster.time.after(drawFrom(this.#prng, commandMs), next);
    };
    next();
    return () => void (isStopped = true);
  }

  #ask(body: CommandBody, { mayBeRefused = false } = {}): void {
    const leader = present(this.#leader(), 'there is a leader');
    this.cluster.note('command', JSON.stringify(body).slice(0, 300));
    this.#requests += 1;
    leader.enter(() => {
      leader.peer?.propose(body, originOf(`volumes-${this.#requests}`)).then(
        ({ result }) => {
          if (result.kind !== 'refused') return;
          this.cluster.note('refused', result.message);
          if (!mayBeRefused) this.cluster.onBroken(new Error(result.message));
        },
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
  #loseNode(source: SimNode, { kind, on }: Fault, ms: number): number {
    const { time } = this.cluster;
    const isCut = on === 'source' ? kind !== 'cut off from the peers' : this.#prng.chance(0.5);
    time.after(ms, this.#strike(isCut ? 'cut off from the peers' : 'without power', source));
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
  #strike(kind: Fault['kind'], node: SimNode): () => void {
    return strike(kind, node, {
      cluster: this.cluster,
      ledger: this.ledger,
      prng: this.#prng,
      leader: this.#leader(),
      apart: this.#apart,
      snapshots: this.#snapshots,
      startCommands: () => this.#startCommands((facts) => this.#operator.randomCommand(facts)),
    });
  }

  /** Nothing is in progress, one program writes, and each holder has a row that was written after this call. */
  async #reachHealth(): Promise<void> {
    const { written } = this.ledger;
    const { agents } = this.cluster;
    await this.#reach('a service that writes, with current copies', () => {
      const { node = '', operation, fence, holders = [] } = this.#status ?? {};
      const hasNewRows = (holder: string): boolean => {
        const copies = [...this.#node(holder).volumes.place.disk.copies.values()];
        return (
          copies.length === volumeNames.length && copies.every(({ rows }) => (rows.at(-1) ?? 0) > written)
        );
      };
      const { view, states } = this.#facts() ?? {};
      const seemsFresh = (holder: string): boolean =>
        states?.current
          .get(holder)
          ?.copies.every(
            ({ generation }) => Math.abs(states.wallMs() - Date.parse(generation.time)) < copyAgeMsMax,
          ) === true;
      return (
        operation === undefined &&
        fence?.acknowledged === true &&
        view?.nodes.get(node)?.spec.drain === undefined &&
        view?.services.get('store')?.status.ready === 1 &&
        view.assignments.size === 1 &&
        agents.every(({ box, isHeard }) => isHeard && box.programs.size === Number(box.name === node)) &&
        holders.length > 0 &&
        holders.every((holder) => hasNewRows(holder) && seemsFresh(holder))
      );
    });
  }

  async #reach(what: string, isDone: () => boolean): Promise<void> {
    if (await runUntil(this.cluster, livenessMs, isDone)) return;
    throw new Violation(`liveness: no ${what}; ${JSON.stringify(this.#status)}`);
  }
}
