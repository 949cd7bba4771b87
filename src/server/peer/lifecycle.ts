// The lifecycle of a peer, from an empty disk to a member of a running cluster.
// Owns: the phases, the links, the admission of other peers. Does not own: Raft (Core), requests from API and
// controllers (Peer).
//
// Phases:
// - founding (empty log: waits for every founder, or to be added) → running (genesis in the log) → stopped.
// - founding → foreign (the cluster knows this name with another disk): serves only requests that need no
//   log.
// E1. Raft exchanges messages only with stores whose handshake has the same genesis.
// E2. A genesis is replaced only before this store has voted or acknowledged anything (raft/genesis.ts).
// E3. A peer that sees a higher epoch of its cluster stops participating, unless it has promised nothing yet:
//     then it joins that epoch.
// E4. A peer whose disk was rolled back (disk-rollback.ts) closes all links permanently, also after a
//     restart. So does one that gives way to a takeover.

import { membersOf } from '../../../raft/membership.ts';
import { Raft } from '../../../raft/raft.ts';
import { asIndex, type Genesis, type Member, type PeerId, type StoreId } from '../../../raft/types.ts';
import { present, unreachable } from '../../lib/assert.ts';
import { limits } from '../../lib/limits.ts';
import { gaveWayText, type SignedTakeover } from '../../model/takeover.ts';
import type { State } from '../state/state.ts';
import { Alarms } from './alarms.ts';
import { Core, type CoreOptions } from './core.ts';
import { handOver } from './hand-over.ts';
import { LeadershipTracker } from './leadership-tracker.ts';
import { Links } from './links.ts';
import { AddressBook } from './membership/address-book.ts';
import {
  committedRemovals,
  factsOf,
  isWelcome,
  refusalOf,
  supersededReason,
} from './membership/admission.ts';
import { Bootstrap, isOfLeader, isPristine } from './membership/bootstrap.ts';
import { diskRollbackReason, noteRun, reportsDiskRollback, retire } from './membership/disk-rollback.ts';
import { identityOf } from './membership/identity.ts';
import { Readdressing } from './membership/readdressing.ts';
import { Roster } from './membership/roster.ts';
import type { PeerOptions } from './peer-options.ts';
import type { PeerIdentity, PeerMessage, PeerRun, RestoredLog, Space } from './ports.ts';

type Phase =
  | { readonly kind: 'founding'; readonly reason: string }
  | { readonly kind: 'foreign'; readonly reason: string }
  | Running
  /** The cluster has moved on: to a higher epoch, or beyond this old copy of the disk. */
  | { readonly kind: 'superseded'; readonly reason: string }
  | { readonly kind: 'stopped' };

interface Running {
  readonly kind: 'running';
  readonly genesis: Genesis;
  readonly core: Core;
  /** A read barrier has passed: everything committed at the first contact with a leader is applied. */
  caughtUp: boolean;
}

/** Events for the peer around this lifecycle. */
type LifecycleEvents = Pick<CoreOptions, 'onChanges' | 'onReset' | 'onCall'> & {
  /** The peer with the API at this URL has made this one leave. */
  readonly onLeft: (api: string) => void;
};

export class Lifecycle {
  readonly links = new Links();
  readonly leadership: LeadershipTracker;
  readonly addresses: AddressBook;
  readonly roster: Roster;
  readonly alarms: Alarms;
  readonly #options: PeerOptions;
  readonly #state: State;
  #self: Member;
  readonly #bootstrap: Bootstrap;
  readonly #readdressing: Readdressing;
  readonly #events: LifecycleEvents;
  #phase: Phase = { kind: 'founding', reason: 'no other peer has connected yet' };
  /** Set while genesis is being written; handshakes that arrive meanwhile are evaluated afterwards. */
  #writing: Promise<void> | undefined;
  #space: Space = 'free';
  #promotable: readonly StoreId[] | undefined;
  /** The genesis of a leader that sends to this store although it has no log yet. */
  #followed: Genesis | undefined;
  #gaveWayTo: SignedTakeover | undefined;

  constructor(options: { peer: PeerOptions; state: State; events: LifecycleEvents }) {
    this.#options = options.peer;
    this.#state = options.state;
    this.#events = options.events;
    const { peerId, joins, log, clock, founders, clusterName, hash, transport } = options.peer;
    const { epoch } = log.identity;
    const listed = founders.find((founder) => founder.peerId === peerId);
    this.#self = { ...present(listed, 'the file lists this peer'), storeId: log.identity.storeId };
    this.alarms = new Alarms({
      clock,
      linked: () => this.links.storeIds(),
      send: (to, message) => transport.send(to, message),
      logger: options.peer.logger,
    });
    this.leadership = new LeadershipTracker(clock);
    this.addresses = new AddressBook(options.peer.savedPlaces);
    this.roster = new Roster({
      self: this.self,
      listed: founders,
      founds: !joins,
      epoch,
      addresses: this.addresses,
      transport,
    });
    this.#readdressing = new Readdressing({
      self: () => this.self,
      core: () => this.core,
      links: this.links,
      leadership: this.leadership,
      clock,
      logger: options.peer.logger,
    });
    this.#bootstrap = new Bootstrap({
      level: options.peer.supportedLevel,
      name: clusterName,
      founders: joins ? [] : founders.map((founder) => founder.peerId),
      self: this.self,
      log,
      links: this.links,
      hash,
    });
  }

  get self(): Member {
    return this.#self;
  }

  /** This peer's addresses have changed: announces them to all other peers. */
  moveTo({ api, raft }: Pick<Member, 'api' | 'raft'>): void {
    this.#self = { ...this.#self, api, raft };
    this.roster.onMoved(this.#self);
    this.#readdressing.check();
    this.#options.transport.reconnect();
  }

  /** Which learners may become voters; undefined: any. */
  setPromotable(learners: readonly StoreId[] | undefined): void {
    this.#promotable = learners;
    this.core?.setPromotable(learners);
  }

  get phase(): Phase {
    return this.#phase;
  }

  get core(): Core | undefined {
    return this.#phase.kind === 'running' ? this.#phase.core : undefined;
  }

  get genesis(): Genesis | undefined {
    return this.#phase.kind === 'running' ? this.#phase.genesis : undefined;
  }

  /** The active level (src/model/level.ts). */
  get level(): number {
    return this.#state.level;
  }

  /** A committed configuration removed this store. */
  get isRemoved(): boolean {
    return committedRemovals(this.core?.status).includes(this.self.storeId);
  }

  get gaveWayTo(): SignedTakeover | undefined {
    return this.#gaveWayTo;
  }

  /** Stops leading and serving (E4). It may be called before the start. */
  giveWay(signed: SignedTakeover): void {
    const reason = gaveWayText(signed.takeover);
    this.#gaveWayTo = signed;
    if (this.#phase.kind === 'running') return this.#leave(reason);
    if (this.#phase.kind === 'stopped') return;
    this.#phase = { kind: 'superseded', reason };
    this.#options.logger({}, reason);
  }

  async start(): Promise<void> {
    if (this.#gaveWayTo !== undefined) return;
    const { log, transport } = this.#options;
    const { genesis } = log.restored;
    if (log.identity.retired) return void (this.#phase = { kind: 'superseded', reason: diskRollbackReason }); // E4
    log.onSpace((space) => {
      this.#space = space;
      this.core?.onSpace(space);
    });
    if (genesis !== undefined) {
      await log.joinCluster(genesis.clusterId);
      this.#run(genesis, log.restored);
    }
    await transport.start({
      self: () => identityOf(this.#options, this),
      peers: this.roster.peers,
      isWelcome: (identity) => isWelcome(factsOf(this.#options, this), identity),
      refuse: (identity) => this.#refusal(identity),
      events: {
        onUp: (identity) => this.#onUp(identity),
        onDown: (peer) => this.#onDown(peer),
        onLost: (peer) => this.#onLost(peer),
        onMessage: (from, message) => this.#onMessage(from, message),
        onRefused: (...refusal) => this.#onRefused(...refusal),
      },
    });
    this.roster.start();
    void this.#maybeBootstrap();
  }

  /**
   * Transfers leadership if this peer leads, then stops controlling, sending and writing, in that order.
   * Pending requests end with an unknown outcome.
   */
  async stop(): Promise<void> {
    const { core, leadership, links } = this;
    if (core !== undefined) await handOver({ core, leadership, links, clock: this.#options.clock });
    const phase = this.#phase;
    this.#phase = { kind: 'stopped' };
    this.leadership.stop();
    await this.#options.transport.stop();
    this.#options.log.onSpace(undefined); // writes that wait for space fail now
    await this.#writing;
    if (phase.kind === 'running') await phase.core.stop();
  }

  #run(genesis: Genesis, restored: RestoredLog): void {
    const { log, stateStore, mismatchFlag, codec, transport, clock, raftConfig, seed, compaction, logger } =
      this.#options;
    const { onLeft: _onLeft, ...events } = this.#events;
    const raft = new Raft({
      storeId: this.self.storeId,
      config: raftConfig,
      seed,
      now: clock.monotonicMs(),
      restored: { ...restored, genesis },
      applied: asIndex(this.#state.appliedIndex),
    });
    const core: Core = new Core({
      raft,
      self: this.self,
      genesis,
      log,
      state: this.#state,
      stateStore,
      mismatchFlag,
      codec,
      transport,
      clock,
      compaction,
      alarms: this.alarms,
      linked: () => this.links.storeIds(),
      onStatus: (status) => {
        this.leadership.onStatus(status);
        this.roster.onConfiguration(status.configuration, genesis);
      },
      ...events,
      onTrusted: (isTrusted) => this.leadership.onTrusted(isTrusted),
      onStall: (ms) => logger({ ms }, 'this process was paused'),
      logger,
      onFatal: (error) => void this.#fail(error),
    });
    const phase: Running = { kind: 'running', genesis, core, caughtUp: false };
    this.#phase = phase;
    this.roster.onConfiguration(core.status.configuration, genesis);
    core.start();
    if (this.#space !== 'free') core.onSpace(this.#space);
    core.setPromotable(this.#promotable);
    void catchUp(phase, this.leadership, () => this.#phase === phase);
  }

  async #maybeBootstrap(): Promise<void> {
    const isOver = this.#phase.kind === 'stopped' || this.#phase.kind === 'superseded';
    if (this.#writing !== undefined || isOver || !isPristine(this.core?.status)) return;
    const decision = this.#bootstrap.decide({ own: this.genesis, pristine: true, followed: this.#followed });
    switch (decision.kind) {
      case 'settled':
        return;
      case 'wait':
        return this.#wait({ kind: 'founding', reason: decision.reason });
      case 'foreign':
        return this.#wait({ kind: 'foreign', reason: decision.reason });
      case 'write':
        return this.#adoptGenesis(this.#bootstrap.make(decision.founders));
      case 'adopt':
        return this.#adoptGenesis(decision.genesis);
      default:
        unreachable(decision);
    }
  }

  #wait(phase: Phase & { kind: 'founding' | 'foreign' }): void {
    if (this.#phase.kind === phase.kind && this.#phase.reason === phase.reason) return;
    this.#phase = phase;
    this.#options.logger({ reason: phase.reason }, 'this peer is not a member of a cluster yet');
  }

  #adoptGenesis(genesis: Genesis, epoch = this.links.highestEpoch(genesis.clusterId)): Promise<void> {
    this.#writing = this.#writeGenesis(genesis, epoch).finally(() => {
      if (this.#phase.kind !== 'superseded') this.#writing = undefined;
    });
    return this.#writing;
  }

  async #writeGenesis(genesis: Genesis, epoch: number): Promise<void> {
    try {
      const replaced = this.core;
      const phase: Phase = { kind: 'founding', reason: 'writing the genesis record' };
      this.#phase = phase;
      await replaced?.stop();
      await this.#bootstrap.write(genesis, replaced !== undefined);
      await this.#options.log.raiseEpoch(Math.max(epoch, this.#options.log.identity.epoch));
      if (this.#phase !== phase) return; // it stopped meanwhile
      this.#options.logger({ clusterId: genesis.clusterId }, 'genesis written');
      this.#run(genesis, this.#bootstrap.restored(genesis));
      this.#options.transport.reconnect();
    } catch (error) {
      await this.#fail(error);
    }
  }

  async #fail(error: unknown): Promise<void> {
    if (this.#phase.kind === 'stopped') return;
    this.leadership.stop();
    this.core?.halt();
    this.#phase = { kind: 'stopped' };
    await this.#options.transport.stop();
    this.#options.onFatal(error);
  }

  #refusal(identity: PeerIdentity): string | undefined {
    const reason = refusalOf(factsOf(this.#options, this), identity);
    if (reason === supersededReason) this.#onSuperseded(identity);
    return reason;
  }

  /** Joins the higher epoch if this peer has promised nothing yet, and otherwise leaves (E3). */
  #onSuperseded({ epoch, api }: PeerIdentity): void {
    const phase = this.#phase;
    if (phase.kind !== 'running' || this.#writing !== undefined) return;
    if (isPristine(phase.core.status)) return void this.#adoptGenesis(phase.genesis, epoch);
    this.#leave(supersededReason);
    this.#events.onLeft(api);
  }

  #onRefused(peer: PeerId | undefined, reason: string, identity: PeerIdentity | undefined): void {
    if (identity !== undefined) this.#refusal(identity);
    if (peer !== undefined) this.links.refused(peer, reason);
    this.#options.logger({ peer, reason }, 'peer link refused');
    if (reportsDiskRollback(this.#options.log.identity.clusterId, reason, identity))
      this.#leave(diskRollbackReason); // E4
  }

  #leave(reason: string): void {
    if (this.#phase.kind === 'stopped' || this.#phase.kind === 'superseded') return;
    this.leadership.stop();
    if (this.core !== undefined) this.#writing = this.core.stop();
    this.#phase = { kind: 'superseded', reason };
    this.#options.logger({}, reason);
    this.#writing = retire(this.#options, this.#writing).catch((error: unknown) => this.#fail(error));
  }

  #onUp(identity: PeerIdentity): void {
    this.links.up(identity, this.#options.clock.monotonicMs());
    this.#noteAddresses(identity);
    void noteRun(this.#options, identity).catch((error: unknown) => this.#fail(error));
    this.leadership.wake();
    this.alarms.onLinkUp(identity.storeId);
    this.core?.onLinkUp(identity.storeId);
    void this.#maybeBootstrap();
  }

  #noteAddresses(identity: PeerIdentity): void {
    const members = this.core === undefined ? [] : membersOf(this.core.status.configuration);
    const member = members.find(({ storeId }) => storeId === identity.storeId);
    if (member === undefined) return;
    this.addresses.hear(member, identity);
    this.roster.onAddresses();
    this.#readdressing.check();
  }

  #onLost(peer: PeerRun): void {
    this.#options.logger({ peer: peer.peerId }, 'the process of a peer is dead');
    this.core?.onPeerLost(peer.storeId);
  }

  #onDown(peer: PeerRun): void {
    if (!this.links.down(peer.storeId, peer.incarnation)) return;
    this.core?.onLinkDown(peer.storeId);
    this.alarms.onLinkDown(peer.storeId);
    void this.#maybeBootstrap();
  }

  #onMessage(from: StoreId, message: PeerMessage): void {
    const genesis = this.genesis;
    const theirs = this.links.identity(from)?.genesis;
    if (genesis === undefined && theirs !== undefined && isOfLeader(message)) {
      this.#followed = theirs;
      void this.#maybeBootstrap();
    }
    if (genesis === undefined || theirs?.clusterId !== genesis.clusterId) return; // E1
    this.links.heard(from, this.#options.clock.monotonicMs());
    this.core?.onMessage(from, message);
  }
}

/** Resolves once the peer has caught up, or `isCurrent` returns false. */
async function catchUp(
  phase: Running,
  leadership: LeadershipTracker,
  isCurrent: () => boolean,
): Promise<void> {
  while (isCurrent() && !phase.caughtUp) {
    phase.caughtUp = (await phase.core.barriers.pass(limits.requestMs)) === 'passed';
    if (!phase.caughtUp) await leadership.changed(limits.leaderRetryMs);
  }
}
