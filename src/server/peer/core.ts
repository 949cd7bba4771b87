// The running half of a peer: a Raft core with its driver, the applier, and the requests that wait for either.
// It exists from genesis on and is discarded as a whole; the phases around it are in lifecycle.ts.

import { membersOf } from '../../../raft/membership.ts';
import type { Raft } from '../../../raft/raft.ts';
import type { RaftStatus } from '../../../raft/status.ts';
import type { Entry, Genesis, Member, Message, Snapshot, StoreId, Term } from '../../../raft/types.ts';
import type { Clock } from '../../lib/clock.ts';
import { OrionError } from '../../lib/errors.ts';
import type { Log } from '../../lib/log.ts';
import { beginsTooOld, oldestRelease } from '../../model/level.ts';
import type { LeaderRequest } from '../../protocol/api/api.ts';
import type { State } from '../state/state.ts';
import type { RowChange } from '../state/view.ts';
import { type Alarms, ownAlarmMessages } from './alarms.ts';
import { Applier } from './applier.ts';
import { Barriers } from './barriers.ts';
import { Driver } from './driver.ts';
import { handleForward } from './forwarding.ts';
import { freesSpace, neededFullDisks } from './full-disks.ts';
import { peerLimits } from './limits.ts';
import { PendingMemberChanges } from './membership/pending-member-changes.ts';
import { MismatchFlagWriter } from './mismatch-flag-writer.ts';
import type { MismatchFlag } from './mismatch-flag.ts';
import { PeerRequests } from './peer-requests.ts';
import { PeerStatsExchange, statsOf } from './peer-stats.ts';
import type {
  CallReply,
  CommandCodec,
  ForwardReply,
  LogStore,
  PeerMessage,
  Space,
  StateStore,
  Transport,
} from './ports.ts';
import { Proposals } from './proposals.ts';
import { type CompactionBounds, Compactor } from './snapshots/compactor.ts';
import { SnapshotExchange } from './snapshots/exchange.ts';
import { StateCheck } from './state-check.ts';
import type { Standing } from './state-comparison.ts';
import { Transfers } from './transfers.ts';
import type { Route, WriteParts } from './writer.ts';

export interface CoreOptions {
  readonly raft: Raft;
  readonly self: Member;
  readonly genesis: Genesis;
  readonly log: LogStore;
  readonly state: State;
  readonly stateStore: StateStore;
  readonly mismatchFlag: MismatchFlag;
  readonly codec: CommandCodec;
  readonly transport: Transport;
  readonly clock: Clock;
  readonly compaction: CompactionBounds;
  readonly alarms: Alarms;
  /** The peers that this peer has links to. */
  readonly linked: () => readonly StoreId[];
  readonly onStatus: (status: RaftStatus) => void;
  readonly onChanges: (index: number, changes: readonly RowChange[]) => void;
  /** A snapshot replaced the state; its last entry is `index`. */
  readonly onReset: (index: number) => void;
  /**
   * Called with false when this peer must not serve or control from its state, and with true when it may
   * again.
   */
  readonly onTrusted: (isTrusted: boolean) => void;
  readonly onStall: (ms: number) => void;
  /** Carries out a request that only the leader can; this peer leads. */
  readonly onCall: (request: LeaderRequest) => Promise<CallReply>;
  readonly logger: Log;
  readonly onFatal: (error: unknown) => void;
}

const awaitsSnapshot =
  `It has no state, and cannot rebuild one from the log of a leader that runs orion ${oldestRelease}. ` +
  'Upgrade the leader, or make an upgraded peer the leader (orion cluster transfer).';

export class Core implements WriteParts {
  readonly proposals: Proposals;
  /** Writes forwarded to the leader. */
  readonly forwards: PeerRequests<ForwardReply>;
  readonly members: PendingMemberChanges;
  /** Requests that only the leader can carry out. */
  readonly calls: PeerRequests<CallReply>;
  readonly barriers: Barriers;
  readonly transfers: Transfers;
  readonly applier: Applier;
  readonly snapshots: SnapshotExchange;
  readonly stateCheck: StateCheck;
  readonly peerStats: PeerStatsExchange;
  readonly #options: CoreOptions;
  readonly #driver: Driver;
  readonly #compactor: Compactor;
  readonly #mismatchFlagWriter: MismatchFlagWriter;
  #status: RaftStatus;
  #space: Space = 'free';
  /** Raft has the input `diskFull`. */
  #refusesEntries = false;
  #freeingUntilMs = Number.NEGATIVE_INFINITY;
  /** Why this build cannot apply the log any further. */
  #outdated: OrionError | undefined;

  constructor(options: CoreOptions) {
    const { raft, log, state, stateStore, codec, transport, clock, onFatal } = options;
    this.#options = options;
    this.#status = raft.status();
    this.#driver = new Driver({
      raft,
      log,
      clock,
      events: {
        send: (message) => void transport.send(message.to, { kind: 'raft', message }),
        apply: (entry) => this.applier.apply(entry),
        sendSnapshot: (request, term) => this.snapshots.request(request, term),
        install: (snapshot) => this.#install(snapshot),
        onInstalled: () => this.snapshots.onInstalled(),
        discard: () => this.snapshots.onDiscarded(),
        onProposal: (outcome) => this.proposals.onOutcome(outcome),
        onTransfer: (outcome) => this.transfers.onOutcome(outcome),
        onChange: (outcome) => this.members.onOutcome(outcome),
        onRead: (outcome) => this.barriers.onRead(outcome),
        onStatus: (status) => this.#onStatus(status),
        onDiskStalled: (stalls) => this.#raise('disk-stalled', stalls),
        onStall: options.onStall,
        onFatal,
      },
    });
    this.proposals = new Proposals({
      clock,
      push: (requestId, time, data) => this.#driver.tryPush({ kind: 'propose', requestId, time, data }),
    });
    const send = (to: StoreId, message: PeerMessage): boolean => transport.send(to, message);
    const { incarnation } = log.identity;
    const requests = { clock, incarnation, send };
    this.forwards = new PeerRequests({ ...requests, waitingMax: peerLimits.proposalsMax });
    this.calls = new PeerRequests({ ...requests, waitingMax: peerLimits.callsMax });
    this.transfers = new Transfers({ clock, push: (input) => this.#driver.tryPush(input) });
    this.members = new PendingMemberChanges({ clock, push: (input) => this.#driver.tryPush(input) });
    this.barriers = new Barriers({
      clock,
      push: (requestId) => this.#driver.tryPush({ kind: 'read', requestId }),
      appliedIndex: () => state.appliedIndex,
    });
    this.applier = new Applier({
      state,
      store: stateStore,
      codec,
      clock,
      events: {
        onApplied: (entry, result) => {
          if (result?.kind === 'refused' && result.code === 'INTERNAL') {
            options.logger({ index: entry.index, error: result.message }, 'a command could not be applied');
          }
          this.#noteFreeing(entry);
          this.proposals.onApplied(entry, result);
          this.members.onApplied(entry);
          this.barriers.onApplied();
          this.stateCheck.onApplied();
        },
        onChanges: options.onChanges,
        onFlushed: (index) => this.#compactor.onFlushed(index),
        onUnreadable: (error) => this.#onOutdated(error),
        onFatal,
      },
    });
    this.snapshots = new SnapshotExchange({
      store: stateStore,
      clock,
      status: () => this.#driver.status(),
      isFull: () => this.#space !== 'free',
      send,
      onSent: (storeId, index) => this.#driver.notify({ kind: 'snapshotSent', storeId, index }),
      onReceived: (term, snapshot) => this.#driver.notify({ kind: 'snapshotReceived', term, snapshot }),
      logger: options.logger,
      onFatal,
    });
    this.#compactor = new Compactor({
      bounds: options.compaction,
      log,
      clock,
      notify: (base) => this.#driver.notify({ kind: 'compacted', base }),
      onFatal,
    });
    this.#mismatchFlagWriter = new MismatchFlagWriter(options);
    this.stateCheck = new StateCheck({
      self: options.self,
      clock,
      state,
      configuration: () => this.#status.configuration,
      linked: options.linked,
      send,
      alarms: options.alarms,
      mismatchFlag: options.mismatchFlag,
      onStanding: (standing) => this.#onStanding(standing),
    });
    this.peerStats = new PeerStatsExchange({
      self: options.self.peerId,
      own: () => statsOf(log, state),
      clock: options.clock,
      linked: options.linked,
      members: () => membersOf(this.#status.configuration),
      send,
    });
  }

  /** As of the end of the last batch of inputs. */
  get status(): RaftStatus {
    return this.#status;
  }

  /** Why nothing may be read here or through here, or undefined. */
  get refusesAll(): OrionError | undefined {
    return this.#outdated ?? this.stateCheck.refusesAll;
  }

  start(): void {
    this.#driver.start();
    this.stateCheck.start();
  }

  onSpace(space: Space): void {
    const isFull = space !== 'free';
    this.#space = space;
    this.#driver.onSpace(isFull);
    this.snapshots.onSpace(isFull);
    this.#raise('disk-full', isFull);
    this.#updateRefusal();
  }

  /** Whether the controllers may write to full disks (F2 of full-disks.ts). */
  get isFreeing(): boolean {
    return this.#options.clock.monotonicMs() < this.#freeingUntilMs;
  }

  /** Which learners may become voters; undefined: any. */
  setPromotable(learners: readonly StoreId[] | undefined): void {
    this.#driver.notify({ kind: 'promotable', learners });
  }

  /** Stops sending, writing and applying. Pending requests end with an unknown outcome. */
  halt(): void {
    this.#driver.stop();
    this.proposals.stop();
    this.forwards.abandon();
    this.members.stop();
    this.calls.abandon();
    this.barriers.stop();
    this.transfers.stop();
    this.stateCheck.stop();
    this.#mismatchFlagWriter.stop();
  }

  /**
   * Halts, and flushes the state. A log write in flight, which may be waiting for space, finishes on its own.
   */
  async stop(): Promise<void> {
    this.halt();
    await this.snapshots.stop();
    await this.applier.stop();
    await this.#compactor.stop();
  }

  /** Where a user's write can go now; `isUp` returns whether a store has a live link. */
  route(isUp: (storeId: StoreId) => boolean): Route {
    const { role, leader, term } = this.#status;
    if (role === 'leader') return { kind: 'here' };
    if (leader === undefined || !isUp(leader)) return { kind: 'nowhere' };
    return { kind: 'leader', storeId: leader, term };
  }

  /** The process of that store is dead. */
  onPeerLost(storeId: StoreId): void {
    this.#driver.notify({ kind: 'peerLost', storeId });
  }

  onMessage(from: StoreId, message: PeerMessage): void {
    switch (message.kind) {
      case 'raft':
        if (message.message.from === from && !this.#refusesOlderHead(message.message))
          this.#driver.tryPush({ kind: 'receive', message: message.message });
        return;
      case 'forward':
        void this.#handleForward(from, message.requestId, message.term, message.data);
        return;
      case 'forwardAnswer':
        this.forwards.onResponse(from, message.requestId, message.answer);
        return;
      case 'call':
        void this.#handleCall(from, message.requestId, message.term, message.request);
        return;
      case 'callAnswer':
        this.calls.onResponse(from, message.requestId, message.answer);
        return;
      case 'stateHash':
        this.stateCheck.onHash(from, message.index, message.hash);
        return;
      case 'alarms':
        this.#options.alarms.onMessage(from, message.alarms);
        return;
      case 'figures':
        this.peerStats.onMessage(from, message);
        return;
      default:
        this.snapshots.onMessage(from, message);
    }
  }

  onLinkUp(storeId: StoreId): void {
    this.stateCheck.onLinkUp(storeId);
  }

  /** The link to `storeId` is down: pending requests to that peer will get no response. */
  onLinkDown(storeId: StoreId): void {
    this.forwards.onLinkDown(storeId);
    this.calls.onLinkDown(storeId);
    this.snapshots.onLinkDown(storeId);
    this.peerStats.onLinkDown(storeId);
  }

  /**
   * A leader of the previous release may still have the first entries of its cluster, which this build cannot apply. To Raft they
   * are lost messages. A leader of this build has cut them off, and sends a snapshot.
   */
  #refusesOlderHead(message: Message): boolean {
    const { alarms, self, genesis } = this.#options;
    if (message.kind !== 'appendRequest' || message.previousIndex > 1) return false;
    if (this.#status.base > 0 || !beginsTooOld(genesis)) return false;
    alarms.set('outdated', self.peerId, awaitsSnapshot);
    return true;
  }

  #onStatus(status: RaftStatus): void {
    const { leader, term } = this.#status;
    this.#status = status;
    const hasNewLeader = status.leader !== undefined && (status.leader !== leader || status.term !== term);
    if (hasNewLeader) this.forwards.abandon(); // the new leader knows their outcomes; the old one may never
    this.#raise('corruption', status.impaired);
    this.#updateRefusal();
    this.snapshots.onStatus(status);
    if (this.stateCheck.standing.kind === 'differs') this.snapshots.onDiffers();
    this.#compactor.onStatus(status);
    this.#options.onStatus(status);
  }

  /** F1 of full-disks.ts. */
  #updateRefusal(): void {
    const { alarms, self, linked } = this.#options;
    const isReached = (storeId: StoreId): boolean => storeId === self.storeId || linked().includes(storeId);
    const full =
      this.#space === 'exhausted' ||
      (this.#space === 'full' && neededFullDisks(this.#status.configuration, alarms, isReached).length === 0);
    if (full !== this.#refusesEntries) this.#driver.notify({ kind: 'diskFull', full });
    this.#refusesEntries = full;
  }

  /** Every peer notes it, so that the next leader continues. */
  #noteFreeing({ payload }: Entry): void {
    const { alarms, codec, clock } = this.#options;
    if (payload.kind !== 'command' || !alarms.isActive('disk-full')) return;
    const command = codec.decode(payload.data);
    // A controller's own deletions must not prolong its time.
    if (command.origin !== undefined && freesSpace(command))
      this.#freeingUntilMs = clock.monotonicMs() + peerLimits.freeingMs;
  }

  /** In the order of R10: the state first, then the log, which the driver writes when this has resolved. */
  async #install(snapshot: Snapshot): Promise<void> {
    const { genesis, alarms, self, onReset, logger } = this.#options;
    await this.applier.install(snapshot, genesis.clusterId);
    if (this.#outdated === undefined) alarms.set('outdated', self.peerId, undefined);
    logger({ index: snapshot.index }, 'snapshot installed');
    this.proposals.onJump(snapshot);
    this.members.onJump(snapshot);
    this.barriers.onApplied();
    this.#compactor.onInstalled(snapshot.index);
    onReset(snapshot.index);
  }

  #onStanding(standing: Standing): void {
    const differs = standing.kind === 'differs';
    this.#updateTrust();
    if (standing.kind !== 'undecided') this.#mismatchFlagWriter.write(differs);
  }

  /**
   * This build cannot apply an entry, so the state falls behind while the log stays intact. The peer votes
   * and acknowledges, but neither serves nor leads, like a peer whose state differs.
   */
  #onOutdated(error: OrionError): void {
    const { alarms, self } = this.#options;
    this.#outdated = new OrionError('NO_LEADER', `${error.message} Ask another peer meanwhile.`);
    alarms.set('outdated', self.peerId, error.message);
    this.#updateTrust();
  }

  #updateTrust(): void {
    const { standing } = this.stateCheck;
    const isOutdated = this.#outdated !== undefined;
    this.#driver.notify({ kind: 'distrusted', distrusted: isOutdated || standing.kind === 'differs' });
    this.#options.onTrusted(!isOutdated && standing.kind === 'trusted');
  }

  #raise(kind: keyof typeof ownAlarmMessages, isActive: boolean): void {
    const { alarms, self } = this.#options;
    alarms.set(kind, self.peerId, isActive ? ownAlarmMessages[kind] : undefined);
  }

  async #handleCall(from: StoreId, requestId: number, term: Term, request: LeaderRequest): Promise<void> {
    const leads = this.#status.role === 'leader' && this.#status.term === term;
    const answer: CallReply = leads ? await this.#options.onCall(request) : { kind: 'refused' };
    this.#options.transport.send(from, { kind: 'callAnswer', requestId, answer });
  }

  async #handleForward(from: StoreId, requestId: number, term: Term, data: Uint8Array): Promise<void> {
    const { codec, transport } = this.#options;
    const isTrusted = this.#outdated === undefined && this.stateCheck.standing.kind === 'trusted';
    const mayWrite = this.#status.role === 'leader' && isTrusted;
    const leadsTerm = mayWrite ? this.#status.term : undefined;
    const answer = this.applier.lagging
      ? ({ kind: 'refused', reason: 'BUSY' } as const)
      : await handleForward({ proposals: this.proposals, codec, leadsTerm, term, data });
    transport.send(from, { kind: 'forwardAnswer', requestId, answer });
  }
}
