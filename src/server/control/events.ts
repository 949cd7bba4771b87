// Collects events on the leader and writes them to the state in batches.
// Owns: unwritten events. Does not own: which changes cause events (event-rules.ts) or retention (apply).
// R1. The recorder sends at most one command per `eventLimits.everyMs`, with at most `eventLimits.pendingMax`
//     events, and waits for its result. Without events it sends nothing.
// R2. Events have the lowest priority: the recorder drops and counts them when too many are pending, when the
//     peer is under load, and when a command fails. It never retries a command.
// R3. Events of one term are not written in another.

import { isOrionError } from '../../lib/errors.ts';
import { eventLimits } from '../../lib/limits.ts';
import type { SeenEvent } from '../../model/command.ts';
import type { RowChange } from '../state/view.ts';
import { eventsOf, type EventSpec, leaderElected, memberEvents, type MemberFact } from './event-rules.ts';
import type { Propose } from './leader-loop.ts';

export interface EventRecorderOptions {
  /** Id of this peer. */
  readonly self: string;
  /** The current members of the cluster. */
  readonly members: () => readonly MemberFact[];
  /** Applies a command in `term`, or throws an OrionError. */
  readonly propose: Propose;
  /** Monotonic milliseconds. */
  readonly nowMs: () => number;
  /** Milliseconds since 1970. */
  readonly wallMs: () => number;
  /** Whether the peer is too busy for events (R2). */
  readonly isUnderLoad: () => boolean;
  /** Called after the next successful command if events were dropped. */
  readonly onDropped: (count: number) => void;
  /** Reports a bug in the recorder or in apply. */
  readonly onError: (error: unknown) => void;
}

interface Run {
  readonly term: number;
  /** Keyed by content. */
  pending: Map<string, SeenEvent>;
  isSending: boolean;
  sentMs: number;
  members: readonly MemberFact[];
  /** When `members` was read. */
  membersMs: number;
}

export class EventRecorder {
  readonly #options: EventRecorderOptions;
  #run: Run | undefined;
  #dropped = 0;
  /** The last term whose leader was recorded: a slow leader may lose and regain control within one term. */
  #recordedTerm: number | undefined;

  constructor(options: EventRecorderOptions) {
    this.#options = options;
  }

  /** Starts recording when this peer becomes the leader. */
  start(term: number): void {
    const nowMs = this.#options.nowMs();
    const members = this.#options.members();
    this.#run = { term, pending: new Map(), isSending: false, sentMs: nowMs, members, membersMs: nowMs };
    if (this.#recordedTerm !== term) this.#add(leaderElected(this.#options.self));
    this.#recordedTerm = term;
  }

  // R3
  stop(): void {
    this.#run = undefined;
  }

  /** Records an event that is not derived from an object change. */
  record(event: EventSpec): void {
    this.#add(event);
  }

  onChanges(changes: readonly RowChange[]): void {
    if (this.#run === undefined) return;
    for (const change of changes) for (const event of eventsOf(change)) this.#add(event);
  }

  /** Call several times a second. */
  tick(): void {
    const run = this.#run;
    if (run === undefined) return;
    const nowMs = this.#options.nowMs();
    this.#checkMembers(run, nowMs);
    if (run.isSending || run.pending.size === 0) return;
    if (nowMs - run.sentMs < eventLimits.everyMs) return; // R1
    run.sentMs = nowMs;
    const events = [...run.pending.values()];
    run.pending = new Map();
    if (this.#options.isUnderLoad()) this.#dropped += events.length; // R2
    else void this.#send(run, events);
  }

  /** Membership changes are only in the log, not in a row. */
  #checkMembers(run: Run, nowMs: number): void {
    if (nowMs - run.membersMs < eventLimits.everyMs) return;
    const before = run.members;
    run.members = this.#options.members();
    run.membersMs = nowMs;
    for (const event of memberEvents(before, run.members)) this.#add(event);
  }

  #add(event: EventSpec): void {
    const run = this.#run;
    if (run === undefined) return;
    const truncated = { ...event, message: event.message.slice(0, eventLimits.messageChars) };
    const key = JSON.stringify(truncated);
    const lastSeen = new Date(this.#options.wallMs()).toISOString();
    const known = run.pending.get(key);
    if (known !== undefined) run.pending.set(key, { ...known, count: known.count + 1, lastSeen });
    else if (run.pending.size >= eventLimits.pendingMax) this.#dropped += 1; // R2
    else run.pending.set(key, { ...truncated, count: 1, firstSeen: lastSeen, lastSeen });
  }

  async #send(run: Run, events: readonly SeenEvent[]): Promise<void> {
    run.isSending = true;
    try {
      const body = { kind: 'event.record' as const, fence: { term: run.term }, events };
      const { result } = await this.#options.propose(run.term, body);
      if (result.kind === 'refused') this.#dropped += events.length;
      else this.#reportDropped();
    } catch (error) {
      this.#dropped += events.length; // R2
      if (!isOrionError(error)) this.#options.onError(error);
    }
    run.isSending = false;
  }

  #reportDropped(): void {
    if (this.#dropped === 0) return;
    const count = this.#dropped;
    this.#dropped = 0;
    this.#options.onDropped(count);
  }
}
