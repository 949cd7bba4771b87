// The actions and alarms that follow from a state comparison (state-comparison.ts).
// S1. A peer whose state differs from the majority's serves nothing, sends no snapshots, transfers
//     leadership, and raises an alarm, as do all other peers. It still keeps the log, votes and acknowledges,
//     which depend only on the log, and campaigns if no other peer can lead (raft/own-disk.ts, Y6).
// S2. While states differ and no majority agrees, no peer accepts writes or runs controllers.
// S3. Both conditions clear once a later comparison finds equal states. While such an alarm is active on any
//     peer, states are compared at every entry, so a repaired peer is soon trusted again, and one that only
//     restarted is not.
// S4. Without writes there is no later comparison, so a peer is evaluated again when its link comes back up.
// S5. A starting peer sends the hash of the state that it loaded, and each recipient compares its own state
//     at the same index. This soon restores the results about other peers, which a restart loses.
// S6. The result about the peer's own state survives a restart (mismatch-flag.ts): such a peer serves nothing
//     until the next comparison. A sole voter has nothing to compare with: its state is the state of the
//     cluster.

import { membersOf } from '../../../raft/membership.ts';
import {
  asIndex,
  type Configuration,
  type LogIndex,
  type Member,
  type PeerId,
  type StoreId,
} from '../../../raft/types.ts';
import { unreachable } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import { OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { State } from '../state/state.ts';
import type { Alarms } from './alarms.ts';
import type { MismatchFlag } from './mismatch-flag.ts';
import type { PeerMessage } from './ports.ts';
import { type Standing, StateComparison } from './state-comparison.ts';

export interface StateCheckOptions {
  readonly self: Member;
  readonly clock: Clock;
  readonly state: Pick<State, 'appliedIndex' | 'hash'>;
  readonly configuration: () => Configuration;
  /** The peers that this peer has links to. */
  readonly linked: () => readonly StoreId[];
  readonly send: (to: StoreId, message: PeerMessage) => boolean;
  readonly alarms: Pick<Alarms, 'set' | 'isActive'>;
  readonly mismatchFlag: Pick<MismatchFlag, 'isSet'>;
  /** Called when the result for this peer's own state changes. */
  readonly onStanding: (standing: Standing) => void;
}

export class StateCheck {
  readonly #options: StateCheckOptions;
  readonly #comparison: StateComparison;
  #standing: Standing = { kind: 'trusted' };
  /** The index of the last hash that this peer sent. */
  #sentIndex: LogIndex | undefined;
  /** The peers that may have an active alarm. */
  #evaluated: readonly PeerId[] = [];

  constructor(options: StateCheckOptions) {
    this.#options = options;
    const { self, clock, configuration, linked, send } = options;
    this.#comparison = new StateComparison({
      self: self.storeId,
      clock,
      configuration,
      isLinked: (storeId) => linked().includes(storeId),
      notify: (index, hash) => {
        for (const storeId of linked()) send(storeId, { kind: 'stateHash', index, hash });
      },
      onChange: () => this.#evaluate(),
    });
  }

  /** The result for this peer's own state. */
  get standing(): Standing {
    return this.#standing;
  }

  /** Whether a peer's state is known to differ from the majority's. */
  readonly foundToDiffer = (storeId: StoreId): boolean =>
    this.#comparison.standingOf(storeId).kind === 'differs';

  /** Why nothing may be read here or through here, or undefined (S1). */
  get refusesAll(): OrionError | undefined {
    if (this.#standing.kind !== 'differs') return undefined;
    return new OrionError(
      'NO_LEADER',
      `${differs(this.#options.self, this.#standing.index)} Ask another peer`,
    );
  }

  /** Why nothing may be written, or undefined (S2). */
  get refusesWrites(): OrionError | undefined {
    if (this.#standing.kind !== 'undecided') return undefined;
    return new OrionError('NO_QUORUM', undecided(this.#standing.index));
  }

  /** A state that differed before a restart stays suspect until the next comparison (S6). */
  start(): void {
    const { mismatchFlag, state } = this.#options;
    if (!mismatchFlag.isSet) return;
    this.#comparison.suspect(asIndex(state.appliedIndex));
    this.#evaluate();
    this.#sendHash();
  }

  /** The state here has applied one entry more. */
  onApplied(): void {
    const index = asIndex(this.#options.state.appliedIndex);
    const isDue = index % limits.stateHashEvery === 0 || this.#options.alarms.isActive('state-differs'); // S3
    if (isDue || this.#comparison.hasHashAt(index)) this.#sendHash(); // S5
  }

  onHash(from: StoreId, index: LogIndex, hash: string): void {
    this.#comparison.onHash(from, index, hash);
    const isNews = index === this.#options.state.appliedIndex && index !== this.#sentIndex;
    if (isNews) this.#sendHash(); // S5
  }

  onLinkUp(storeId: StoreId): void {
    if (this.#comparison.standingOf(storeId).kind === 'undecided') this.#comparison.forget(storeId); // S4
    const { newest } = this.#comparison;
    if (newest !== undefined) this.#options.send(storeId, { kind: 'stateHash', ...newest });
    else if (this.#options.state.appliedIndex > 0) this.#sendHash(); // S5
  }

  stop(): void {
    this.#comparison.stop();
  }

  #sendHash(): void {
    const { state } = this.#options;
    this.#sentIndex = asIndex(state.appliedIndex);
    this.#comparison.onApplied(this.#sentIndex, state.hash());
  }

  #evaluate(): void {
    const { self, configuration, alarms, onStanding } = this.#options;
    const messages = new Map<PeerId, string | undefined>(
      this.#evaluated.map((peerId) => [peerId, undefined]),
    );
    const members = membersOf(configuration());
    for (const member of members) {
      const message = messageOf(member, this.#comparison.standingOf(member.storeId));
      messages.set(member.peerId, messages.get(member.peerId) ?? message); // two disks have a name while one is replaced
    }
    this.#evaluated = members.map(({ peerId }) => peerId);
    for (const [peerId, message] of messages) alarms.set('state-differs', peerId, message);
    const before = this.#standing;
    this.#standing = this.#comparison.standingOf(self.storeId);
    if (before.kind !== this.#standing.kind) onStanding(this.#standing);
  }
}

function messageOf(member: Member, standing: Standing): string | undefined {
  switch (standing.kind) {
    case 'trusted':
      return undefined;
    case 'differs':
      return (
        `${differs(member, standing.index)} Check its memory and disk. Then stop it, move the directory "state" out of its ` +
        'data directory, and restart it: it gets the state from the other peers. If several peers differ, repair one at a time, ' +
        'and continue only when no alert names the previous one.'
      );
    case 'undecided':
      return undecided(standing.index);
    default:
      return unreachable(standing);
  }
}

const differs = ({ peerId }: Member, index: LogIndex): string =>
  `The state of ${peerId} at entry ${index} differs from the majority's, so it has stopped serving requests.`;

const undecided = (index: LogIndex): string =>
  `The peers have different states at entry ${index} and no majority agrees, so writes are refused. ` +
  'First find out which peer is right, and make it the leader (orion cluster transfer). Then repair the others, one at a ' +
  'time: stop the peer, move the directory "state" out of its data directory, and restart it; it gets the ' +
  'state from the leader. Continue with the next peer only when no alert names this one: until then it may not count ' +
  'towards a quorum, and two such peers may cost the cluster its quorum.';
