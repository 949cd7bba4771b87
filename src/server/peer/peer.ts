// A peer as seen by the API, the dispatcher and controllers: implements the control plane (control-plane.ts) on Lifecycle.
// Owns: the listeners to changes. Does not own: Raft, links, phases, the messages of refusals (refusals.ts).
//
// E3. A request ends within `limits.requestMs` in every phase.
// E4. A write that is refused with NO_LEADER, NO_QUORUM or BUSY was certainly not applied.

import { membersOf } from '../../../raft/membership.ts';
import type { RaftStatus } from '../../../raft/status.ts';
import { asStoreId, type Configuration, type Member } from '../../../raft/types.ts';
import { assert, unreachable } from '../../lib/assert.ts';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { levelNeededBy } from '../../model/command-level.ts';
import { type Command, type CommandBody, commandSchemaVersion, type Origin } from '../../model/command.ts';
import { isWitnessNamed } from '../../model/scheduling/witness.ts';
import { gaveWayText, type SignedTakeover } from '../../model/takeover.ts';
import type { MemberRequest, MembersResponse, TransferResponse } from '../../protocol/api/api.ts';
import type { LeaderStats } from '../../protocol/api/watch.ts';
import { Sandbox } from '../state/sandbox.ts';
import { emptyStateHash } from '../state/state-hash.ts';
import { State } from '../state/state.ts';
import type { RowChange, View } from '../state/view.ts';
import { openBackup } from './backup.ts';
import { certificateAlarms } from './certificate-alarms.ts';
import { clusterView, leaderOf } from './cluster-view.ts';
import type { Applied, BackupSource, ClusterView, ControlPlane, DryRun, Freshness } from './control-plane.ts';
import type { Core } from './core.ts';
import { jobAlarms } from './job-alarms.ts';
import { LeaderCalls } from './leader-calls.ts';
import { Lifecycle } from './lifecycle.ts';
import { assertOwnDisk } from './membership/identity.ts';
import { changeMembers } from './membership/members.ts';
import type { PeerOptions } from './peer-options.ts';
import { statsOf } from './peer-stats.ts';
import {
  assertLevel,
  assertReadable,
  assertServing,
  assertWritable,
  noLeader,
  notReady,
  quorumProblem,
  tooBusy,
} from './refusals.ts';
import { transferLeadership } from './transfer-request.ts';
import { busy, outcomeUnknown, type Route, Writer } from './writer.ts';

/** The counters and gauges of a peer in one run, for metrics and the event recorder. */
export interface Measures {
  /** Absent before genesis. */
  readonly status: RaftStatus | undefined;
  /** Changes of leader that it saw. */
  readonly leaderChanges: number;
  /** Bytes of the commands that it applied. */
  readonly appliedBytes: number;
  readonly unflushedRows: number;
  /** Commands that wait for their commit. */
  readonly waitingProposals: number;
  /** Peers that are connected. */
  readonly links: number;
}

type ChangeListener = (index: number, changes: readonly RowChange[]) => void;
type ResetListener = (index: number) => void;

export class Peer implements ControlPlane {
  readonly #options: PeerOptions;
  readonly #state: State;
  readonly #life: Lifecycle;
  readonly #writer: Writer;
  readonly #leaderCalls: LeaderCalls;
  readonly #changeListeners = new Set<ChangeListener>();
  readonly #resetListeners = new Set<ResetListener>();
  #onLeft: (api: string) => void = () => {};
  #readNodes: () => LeaderStats['nodes'] = () => ({});

  private constructor(options: PeerOptions, state: State) {
    this.#options = options;
    this.#state = state;
    const life = new Lifecycle({
      peer: options,
      state,
      events: {
        onChanges: (index, changes) => {
          for (const listener of this.#changeListeners) listener(index, changes);
        },
        onReset: (index) => {
          for (const listener of this.#resetListeners) listener(index);
        },
        onLeft: (api) => this.#onLeft(api),
        onCall: (request) => this.#leaderCalls.perform(request),
      },
    });
    this.#life = life;
    const { clock } = options;
    const { links, roster, leadership } = life;
    const route = (): Route => {
      assertServing(this.#life); // also between attempts: a peer may be removed while a request waits
      return life.core?.route((storeId) => links.identity(storeId) !== undefined) ?? { kind: 'nowhere' };
    };
    this.#leaderCalls = new LeaderCalls({
      clock,
      leadership,
      core: () => life.core,
      route,
      perform: async (core, request) => {
        if (request.kind === 'stats') return this.#collectStats(core);
        const self = life.self.peerId;
        if (request.kind === 'transfer')
          return transferLeadership(core, request, { self, clock, leadership });
        return changeMembers(core, request, { clock, links, roster, leadership });
      },
      noLeader: () => noLeader(life),
    });
    this.#writer = new Writer({
      clock,
      leadership,
      route,
      parts: () => life.core,
      noLeader: () => noLeader(life),
      busy: () => tooBusy(life),
    });
  }

  /** Loads the state from disk; the log was opened in line with it. Throws `CONFIG_INVALID` for the disk of another cluster. */
  static async open(options: PeerOptions): Promise<Peer> {
    const { snapshot, rows } = await options.stateStore.load();
    const applied = snapshot?.index ?? 0;
    const { lastIndex, genesis } = options.log.restored;
    assert(applied <= lastIndex, 'the log holds what the state has applied');
    assertOwnDisk(options);
    const clusterId = applied === 0 ? '' : (genesis?.clusterId ?? '');
    return new Peer(options, new State({ applied, clusterId, rows, hash: snapshot?.hash ?? emptyStateHash }));
  }

  start(): Promise<void> {
    return this.#life.start();
  }

  stop(): Promise<void> {
    return this.#life.stop();
  }

  /** This peer's addresses have changed. */
  moveTo(place: Pick<Member, 'api' | 'raft'>): void {
    this.#life.moveTo(place);
  }

  /** Which learners may become voters once they have caught up, by their store ids; undefined: any. */
  setPromotable(learners: readonly string[] | undefined): void {
    this.#life.setPromotable(learners?.map(asStoreId));
  }

  /** Raises the alarm that this peer lacks service files, or clears it. */
  setLack(message: string | undefined): void {
    this.#life.alarms.set('archives', this.#life.self.peerId, message);
  }

  /** Sets the listener that learns the URL of the peer whose later epoch has made this one leave. */
  onLeft(listener: (api: string) => void): void {
    this.#onLeft = listener;
  }

  /** Stops leading and serving. The caller makes that durable, and repeats it before each start. */
  giveWay(signed: SignedTakeover): void {
    this.#life.giveWay(signed);
  }

  get gaveWayTo(): SignedTakeover | undefined {
    return this.#life.gaveWayTo;
  }

  /** Undefined until this disk has entries of its cluster. */
  get clusterId(): string | undefined {
    return this.#options.log.restored.lastIndex > 1
      ? this.#options.log.identity.clusterId
      : this.#state.clusterId || undefined;
  }

  get configuration(): Configuration | undefined {
    const { configurations, base } = this.#options.log.restored;
    // The API responds before the core starts, and after it has stopped.
    return this.#life.core?.status.configuration ?? configurations.at(-1) ?? base.configuration;
  }

  get view(): View {
    return this.#state;
  }

  get epoch(): number {
    return this.#options.log.identity.epoch;
  }

  async propose(
    body: CommandBody,
    origin: Origin | undefined,
    withinMs: number = limits.requestMs,
  ): Promise<Applied> {
    assertWritable(this.#life, body, 'user');
    const need = levelNeededBy(body);
    if (need === undefined || need.level <= this.#state.level)
      return this.#writer.write(this.#encode(body, origin), withinMs);
    // A peer that is catching up may not have applied the new level yet.
    const { clock } = this.#options;
    const deadlineMs = clock.monotonicMs() + withinMs;
    await this.readBarrier(withinMs);
    assertLevel(need, this.cluster());
    return this.#writer.write(this.#encode(body, origin), deadlineMs - clock.monotonicMs());
  }

  async proposeAsLeader(term: number, body: CommandBody): Promise<Applied> {
    const core = this.#life.core;
    if (core === undefined || this.#life.leadership.controlTerm !== term) throw noLeader(this.#life);
    assertWritable(this.#life, body, 'controller');
    const settlement = await core.proposals.submit(this.#encode(body), limits.requestMs);
    switch (settlement.kind) {
      case 'applied':
        return settlement.applied;
      case 'unknown':
        throw outcomeUnknown();
      case 'refused':
        throw settlement.reason === 'BUSY' ? tooBusy(this.#life) : noLeader(this.#life);
      default:
        return unreachable(settlement);
    }
  }

  async dryRun(body: CommandBody, withinMs?: number, role?: Origin['role']): Promise<DryRun> {
    await this.readBarrier(withinMs);
    const need = levelNeededBy(body);
    if (need !== undefined) assertLevel(need, this.cluster());
    const status = this.#life.core?.status;
    return this.#state.dryRun(body, { term: status?.term ?? 0, time: this.#options.clock.wallMs() }, role);
  }

  /** A scratch copy of the state. */
  sandbox(): Generator<void, Sandbox> {
    return Sandbox.of(this.#state, this.#options.clock.wallMs());
  }

  async readBarrier(totalMs: number = limits.requestMs): Promise<void> {
    const { clock } = this.#options;
    const deadline = clock.monotonicMs() + totalMs;
    for (;;) {
      assertServing(this.#life);
      const withinMs = deadline - clock.monotonicMs();
      if (withinMs <= 0) throw noLeader(this.#life);
      const outcome = (await this.#life.core?.barriers.pass(withinMs)) ?? 'NO_LEADER';
      if (outcome === 'passed') return;
      if (outcome === 'BUSY') throw busy();
      await this.#life.leadership.changed(
        Math.min(limits.leaderRetryMs, Math.max(0, deadline - clock.monotonicMs())),
      );
    }
  }

  async changeMembers(request: MemberRequest, origin: Origin): Promise<MembersResponse> {
    return (await this.#leaderCalls.call({ ...request, origin })) as MembersResponse;
  }

  async transferLeadership(to: string | undefined, origin: Origin): Promise<TransferResponse> {
    const { clock, logger } = this.#options;
    const deadlineMs = clock.monotonicMs() + limits.requestMs;
    const response = (await this.#leaderCalls.call({ kind: 'transfer', to })) as TransferResponse;
    const { before, leader: after } = response;
    await new Promise<void>((resolve) => {
      const cancelTimer = clock.after(Math.max(0, deadlineMs - clock.monotonicMs()), resolve); // E3
      this.propose({ kind: 'leadership.moved', before, after }, origin)
        .catch((error: unknown) =>
          logger({ before, after, error: messageOf(error) }, 'failed to record a leadership transfer'),
        )
        .finally(() => (cancelTimer(), resolve()));
    });
    return response;
  }

  async stats(): Promise<LeaderStats> {
    return (await this.#leaderCalls.call({ kind: 'stats' })) as LeaderStats;
  }

  offerNodeStats(read: () => LeaderStats['nodes']): void {
    this.#readNodes = read;
  }

  async openBackup(): Promise<BackupSource> {
    assertServing(this.#life);
    return openBackup(this.#options, this.#life);
  }

  measures(): Measures {
    const { core, leadership, links } = this.#life;
    return {
      status: core?.status,
      leaderChanges: leadership.changes,
      appliedBytes: core?.applier.appliedBytes ?? 0,
      unflushedRows: this.#state.dirtyCount,
      waitingProposals: core?.proposals.pendingCount ?? 0,
      links: links.identities().length,
    };
  }

  freshness(): Freshness {
    const status = this.#life.core?.status;
    const leader = leaderOf(status);
    const nowMs = this.#options.clock.monotonicMs();
    const { ledMs = Number.NEGATIVE_INFINITY } = this.#life.leadership;
    const heardMs = status?.role === 'leader' ? nowMs : Math.max(ledMs, status?.leaderHeardMs ?? ledMs);
    return {
      index: this.#state.appliedIndex,
      leader: leader?.peerId,
      lastContactMs: Number.isFinite(heardMs) ? Math.max(0, Math.round(nowMs - heardMs)) : undefined,
    };
  }

  cluster(): ClusterView {
    const { clusterName, version, supportedLevel, founders, clock, raftConfig } = this.#options;
    return clusterView({
      name: clusterName,
      self: this.#life.self,
      version,
      level: { active: this.#state.level, supported: supportedLevel },
      founders,
      clusterId: this.#life.genesis?.clusterId,
      status: this.#life.core?.status,
      appliedIndex: this.#state.appliedIndex,
      links: this.#life.links,
      addresses: this.#life.addresses,
      log: this.#options.log,
      alarms: [
        ...this.#takeoverAlarms(),
        ...this.#life.alarms.list(),
        ...jobAlarms(this.#state),
        ...certificateAlarms(
          { security: this.#state.security, certificates: this.#state.table('certificate').values() },
          clock.wallMs(),
        ),
      ],
      isWitness: (id) => isWitnessNamed(this.#state, id),
      nowMs: clock.monotonicMs(),
      presentMs: raftConfig.electionMaxMs,
    });
  }

  #takeoverAlarms(): ClusterView['alarms'] {
    const { self, gaveWayTo } = this.#life;
    if (gaveWayTo === undefined) return [];
    const { takeover } = gaveWayTo;
    return [
      {
        peer: self.peerId,
        kind: 'gave-way',
        message: gaveWayText(takeover),
        sinceMs: Date.parse(takeover.time),
      },
    ];
  }

  notReady(): readonly string[] {
    return notReady(this.#life, this.#isLed());
  }

  /** Why the cluster cannot commit; undefined if it can, or if this peer was removed from it. */
  quorumProblem(): string | undefined {
    return quorumProblem(this.#life, this.#isLed());
  }

  #isLed(): boolean {
    const { lastContactMs } = this.freshness();
    return lastContactMs !== undefined && lastContactMs <= this.#options.raftConfig.electionMaxMs;
  }

  leaderApi(): string | undefined {
    const status = this.#life.core?.status;
    if (status === undefined || status.role === 'leader') return undefined;
    const leader = leaderOf(status);
    return leader === undefined ? undefined : this.#life.addresses.current(leader).api;
  }

  peerApis(): readonly string[] {
    const { configuration } = this.#life.core?.status ?? {};
    const members =
      configuration === undefined
        ? this.#options.founders
        : membersOf(configuration).map((member) => this.#life.addresses.current(member));
    const others = members.filter((member) => member.peerId !== this.#life.self.peerId);
    return [this.#life.self.api, ...new Set(others.map((member) => member.api))];
  }

  controlTerm(): number | undefined {
    return this.#life.leadership.controlTerm;
  }

  onControlTerm(listener: (term: number | undefined) => void): () => void {
    return this.#life.leadership.onControlTerm(listener);
  }

  onChanges(listener: ChangeListener): () => void {
    this.#changeListeners.add(listener);
    return () => this.#changeListeners.delete(listener);
  }

  /** How far the wall clock of another peer is ahead of this one's, if that is known. */
  aheadMsOf(peerId: string): number | undefined {
    return this.#life.core?.peerStats.aheadMsOf(peerId);
  }

  #collectStats(core: Core): LeaderStats {
    const peers = core.peerStats.look();
    const { fsyncP99Ms, logBytes } = statsOf(this.#options.log, this.#state);
    const at = Math.floor(this.#options.clock.wallMs());
    return { at, cluster: this.cluster(), disk: { fsyncP99Ms, logBytes }, peers, nodes: this.#readNodes() };
  }

  #encode(body: CommandBody, origin?: Origin): Uint8Array {
    if (this.#life.core?.applier.lagging === true) throw tooBusy(this.#life);
    // Builds the keys in encoding order, provided that those of the body are (CommandCodec).
    const asked = origin === undefined ? { requestId: this.#options.requestId() } : { origin };
    const command: Command = Object.assign({}, body, asked, { schema: commandSchemaVersion } as const);
    const data = this.#options.codec.encode(command);
    if (data.length > limits.commandBytesMax) {
      throw new OrionError(
        'TOO_LARGE',
        `the request is ${data.length} bytes as a command, at most ${limits.commandBytesMax} are allowed: split it`,
      );
    }
    return data;
  }

  assertReadable(): void {
    assertReadable(this.#life);
  }

  onReset(listener: ResetListener): () => void {
    this.#resetListeners.add(listener);
    return () => this.#resetListeners.delete(listener);
  }
}
