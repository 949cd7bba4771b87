// Membership changes under one leader: appends requested configurations, and completes changes that any
// leader started.
// Owns: when a configuration is appended. Does not own: its contents (membership.ts), commit (leadership.ts).
// V1. One change at a time: nothing is appended until the last configuration is committed (§4.1), and this
//     term's no-op too (Ongaro's correction of 2015: otherwise two leaders could each change a different
//     configuration).
// V2. A committed joint configuration is left immediately (§4.3).
// V3. A learner that is to become a voter is promoted at the first heartbeat at which it has all entries that
//     were committed at the previous heartbeat. In an idle cluster that is also true of a learner that is
//     unreachable or has a full disk; such a learner is not promoted, nor is one that lacks data outside the
//     log (`promotable`).
// V4. Nothing is appended on a full disk, or during a leadership transfer, because the target would fall
//     behind again. The next leader, or this one if it stays, completes the change.

import { isJoint, validateChange, leaveJoint, type MemberFacts, nextToPromote } from './membership.ts';
import type { Replication } from './replication.ts';
import type { Shared } from './shared.ts';
import type { ChangeRefusal, Entry, EntryPayload, Input, LogIndex, Membership, StoreId } from './types.ts';

type Append = (payload: Extract<EntryPayload, { kind: 'configuration' }>, time: number) => Entry;
type ChangeMembers = Extract<Input, { kind: 'changeMembers' }>;

export class MemberChanges {
  readonly #shared: Shared;
  readonly #replication: Replication;
  readonly #append: Append;
  readonly #isHeldUp: () => boolean;
  /** The commit index at the last heartbeat. A learner below it is lagging. */
  #beatCommit: LogIndex;

  constructor(options: {
    readonly shared: Shared;
    readonly replication: Replication;
    readonly append: Append;
    readonly isHeldUp: () => boolean;
  }) {
    this.#shared = options.shared;
    this.#replication = options.replication;
    this.#append = options.append;
    this.#isHeldUp = options.isHeldUp;
    this.#beatCommit = options.shared.log.commit;
  }

  /** The entry that removed this leader is committed. */
  get isRemoved(): boolean {
    const { self, log, quorum } = this.#shared;
    return !quorum.has(self) && log.configurations.current.index <= log.commit;
  }

  /** Appends the requested configuration. Returns its entry, or the reason for the refusal. */
  tryAppend({ change, basedOn, time, note }: ChangeMembers, isNoopCommitted: boolean): Entry | ChangeRefusal {
    const { log } = this.#shared;
    const { current } = log.configurations;
    if (!isNoopCommitted) return 'NO_OP_NOT_COMMITTED';
    if (this.#isHeldUp()) return 'TRANSFERRING';
    if (current.index > log.commit || isJoint(current)) return 'CHANGE_IN_PROGRESS';
    if (basedOn !== current.index) return 'CONFIGURATION_MOVED';
    const verdict = validateChange(current, change, this.#facts);
    if (verdict.kind === 'refused') return verdict.reason;
    const payload = { kind: 'configuration', membership: verdict.membership } as const;
    return this.#append(note === undefined ? payload : { ...payload, note }, time);
  }

  /** V2. The commit index has advanced, to the no-op or beyond. */
  onCommitted(): void {
    const { log } = this.#shared;
    const { current } = log.configurations;
    if (this.#isHeldUp()) return;
    if (isJoint(current) && current.index <= log.commit) this.#appendDue(leaveJoint(current));
  }

  /** V3. A heartbeat is due. */
  onBeat(isNoopCommitted: boolean): void {
    if (isNoopCommitted && !this.#isHeldUp()) this.#appendWhatIsDue(); // V4
    this.#beatCommit = this.#shared.log.commit;
  }

  #appendWhatIsDue(): void {
    this.onCommitted();
    const { log } = this.#shared;
    const { current } = log.configurations;
    if (current.index > log.commit || isJoint(current)) return;
    const verdict = nextToPromote(current, this.#facts);
    if (verdict?.kind === 'allowed') this.#appendDue(verdict.membership);
  }

  /** Appends a configuration that no user asked for. */
  #appendDue(membership: Membership): void {
    this.#append({ kind: 'configuration', membership }, 0);
  }

  get #facts(): MemberFacts {
    const { self, timer, config, promotable } = this.#shared;
    const sinceMs = timer.now - config.electionMaxMs;
    const isFit = (storeId: StoreId): boolean => this.#replication.isFit(storeId, sinceMs);
    return {
      isCaughtUp: (storeId) =>
        isFit(storeId) &&
        this.#replication.holds(storeId, this.#beatCommit) &&
        (promotable === undefined || promotable.includes(storeId)),
      isHeard: (storeId) => storeId === self || isFit(storeId),
    };
  }
}
