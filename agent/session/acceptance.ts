// Persists the leader's assignments, then applies them. Retries if they cannot be saved.
//
// C1. If a set cannot be saved, only its stops are applied: a stopped replica may be what fills the disk. Nothing starts before the set
//     is saved. Each waiting replica is reported once as failed, and as stopped if it is no longer wanted.
// C2. The session stays open meanwhile. A new one would deliver the same set, and cost an entry in every peer's log.
// C3. An attempt of a job that was reported as failed never starts, because the leader places it again.

import { messageOf } from '../../src/lib/errors.ts';
import type { AgentDown, Assigned } from '../../src/protocol/agent/agent.ts';
import { isAttempt } from '../replicas/attempt.ts';
import type { Status } from '../replicas/status.ts';
import type { SharedParts } from '../shared-parts.ts';

type Assignments = Extract<AgentDown, { type: 'assignments' }>;

interface AcceptanceOptions extends Pick<SharedParts, 'desired' | 'timing' | 'log'> {
  readonly run: (set: readonly Assigned[]) => void;
  /** Whether the supervisor has this replica, and so reports it. */
  readonly isHere: (assignmentId: string) => boolean;
  readonly nextSequence: () => number;
  readonly onStatus: (status: Status) => void;
}

export class Acceptance {
  readonly #options: AcceptanceOptions;
  #retry: NodeJS.Timeout | undefined;
  /** C1: the desired state of each replica when it was reported, by id. */
  readonly #reported = new Map<string, Assigned['desired']>();
  /** C3: the reported failure, by id. */
  readonly #failedAttempts = new Map<string, string>();

  constructor(options: AcceptanceOptions) {
    this.#options = options;
  }

  /** Returns a reason to close the session, if any. */
  onSet(message: Assignments): string | undefined {
    const refusal = this.#options.desired.accept(message);
    if (refusal !== undefined) return refusal;
    if (message.complete) this.#reported.clear(); // In a new session, earlier reports may be lost.
    this.#follow();
    return undefined;
  }

  /** The node was removed from its cluster, so its replicas must not start again, even after a reboot. */
  onRemoved(): void {
    this.#options.desired.clear();
    this.#follow();
  }

  close(): void {
    clearTimeout(this.#retry);
  }

  #follow(): void {
    clearTimeout(this.#retry);
    const { desired, run, log, timing } = this.#options;
    let failure: string | undefined;
    try {
      desired.save();
    } catch (error) {
      log({ error: messageOf(error) }, 'cannot save the assignments');
      failure = `the agent cannot save what this node shall run: ${messageOf(error)}`;
      this.#retry = setTimeout(() => this.#follow(), timing.saveRetryMs);
    }
    const { set = [], unsaved } = desired;
    this.#report(unsaved ?? set, failure);
    const runnable = unsaved === undefined ? set : stopsOf(set, unsaved);
    run(runnable.filter(({ assignmentId }) => !this.#failedAttempts.has(assignmentId))); // C3
  }

  /** `failure`: why `set` is not saved. */
  #report(set: readonly Assigned[], failure: string | undefined): void {
    const { isHere, nextSequence, onStatus } = this.#options;
    const ids = new Set(set.map(({ assignmentId }) => assignmentId));
    for (const known of [this.#reported, this.#failedAttempts])
      for (const id of known.keys()) if (!ids.has(id)) known.delete(id);
    for (const assigned of set) {
      const { assignmentId, desired: wanted } = assigned;
      const message = failure ?? this.#failedAttempts.get(assignmentId);
      if (message === undefined || isHere(assignmentId) || this.#reported.get(assignmentId) === wanted)
        continue;
      this.#reported.set(assignmentId, wanted);
      if (isAttempt(assigned)) this.#failedAttempts.set(assignmentId, message);
      const common = {
        type: 'status',
        assignmentId,
        sequence: nextSequence(),
        ports: {},
        restarts: 0,
      } as const;
      onStatus(
        wanted === 'stopped'
          ? { ...common, state: 'exited', reason: 'STOPPED' }
          : { ...common, state: 'failed', reason: 'SET_NOT_SAVED', message },
      );
    }
  }
}

/** `saved`, with only the stops and removals of `next` applied. */
function stopsOf(saved: readonly Assigned[], next: readonly Assigned[]): Assigned[] {
  const wanted = new Map(next.map(({ assignmentId, desired }) => [assignmentId, desired]));
  return saved.flatMap((one) => {
    const desired = wanted.get(one.assignmentId);
    return desired === undefined ? [] : [{ ...one, desired: desired === 'stopped' ? desired : one.desired }];
  });
}
