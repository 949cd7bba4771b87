// Writes one agent's reports to the log: coalesced, batched, with one command in flight.
// Owns: the newest unapplied report of each assignment. Ends with its session.
// P1. At most one report waits per assignment, and only for this node's assignments, which bounds the queue.
// P2. A report that the state already has is not written again, although a reconnecting agent repeats it.
// P3. A command with an unknown outcome is retried: sequence numbers make a duplicate a no-op.

import { backoffMs } from '../../lib/backoff.ts';
import type { Clock } from '../../lib/clock.ts';
import { messageOf } from '../../lib/errors.ts';
import type { Log } from '../../lib/log.ts';
import type { AssignmentReport, CommandResult } from '../../model/command.ts';
import type { AgentUp } from '../../protocol/agent/agent.ts';
import type { View } from '../state/view.ts';
import { dispatcherLimits } from './limits.ts';

export interface ReportQueueOptions {
  readonly node: string;
  readonly view: View;
  readonly clock: Clock;
  readonly propose: (reports: readonly AssignmentReport[]) => Promise<CommandResult>;
  readonly log: Log;
}

const retryMs = { baseMs: 50, maxMs: 1_000 };

/** Peers of the previous release do not know `written`. */
function atLevel5({ data, ...report }: AssignmentReport): AssignmentReport {
  return data === undefined
    ? report
    : { ...report, data: { mounts: data.mounts, imageVolumes: data.imageVolumes } };
}

export class ReportQueue {
  readonly #options: ReportQueueOptions;
  readonly #waiting = new Map<string, AssignmentReport>();
  #state: 'held' | 'idle' | 'inFlight' | 'stopped' = 'held';
  #failures = 0;

  constructor(options: ReportQueueOptions) {
    this.#options = options;
  }

  add(status: Extract<AgentUp, { type: 'status' }>): void {
    const { type: _, ...report } = status;
    if (!this.#isMine(report.assignmentId)) return; // P1
    const waiting = this.#waiting.get(report.assignmentId);
    if (waiting !== undefined && waiting.sequence >= report.sequence) return;
    this.#waiting.set(report.assignmentId, this.#options.view.level >= 6 ? report : atLevel5(report));
    this.#pump();
  }

  /** Until the node is registered, reports wait. */
  start(): void {
    if (this.#state === 'held') this.#state = 'idle';
    this.#pump();
  }

  stop(): void {
    this.#state = 'stopped';
    this.#waiting.clear();
  }

  #pump(): void {
    if (this.#state !== 'idle') return;
    const batch = this.#takeBatch();
    if (batch.length === 0) return;
    this.#state = 'inFlight';
    void this.#send(batch);
  }

  #takeBatch(): readonly AssignmentReport[] {
    const batch: AssignmentReport[] = [];
    for (const [id, report] of this.#waiting) {
      if (batch.length === dispatcherLimits.agentReportsMax) break;
      if (batch.filter(({ output }) => output !== undefined).length === dispatcherLimits.agentOutputsMax)
        break;
      this.#waiting.delete(id);
      if (this.#isNews(report)) batch.push(report);
    }
    return batch;
  }

  async #send(batch: readonly AssignmentReport[]): Promise<void> {
    const { node, log, propose, clock } = this.#options;
    try {
      const result = await propose(batch);
      if (result.kind === 'refused') log({ node, code: result.code }, 'reports of an agent were refused');
      this.#failures = 0;
      this.#resume();
    } catch (error) {
      // A full disk may refuse them for days.
      if (this.#failures === 0)
        log({ node, error: messageOf(error) }, 'failed to record the reports of an agent; will retry');
      this.#putBack(batch); // P3
      const delayMs = backoffMs(this.#failures, 0, retryMs);
      this.#failures += 1;
      clock.after(delayMs, () => this.#resume());
    }
  }

  #putBack(batch: readonly AssignmentReport[]): void {
    if (this.#isStopped()) return;
    for (const report of batch) {
      if (!this.#waiting.has(report.assignmentId)) this.#waiting.set(report.assignmentId, report);
    }
  }

  #resume(): void {
    if (this.#isStopped()) return;
    this.#state = 'idle';
    this.#pump();
  }

  #isStopped(): boolean {
    return this.#state === 'stopped';
  }

  #isMine(assignmentId: string): boolean {
    return this.#options.view.assignments.get(assignmentId)?.spec.node === this.#options.node;
  }

  #isNews({ assignmentId, sequence }: AssignmentReport): boolean {
    const row = this.#options.view.assignments.get(assignmentId);
    return row !== undefined && row.spec.node === this.#options.node && sequence > row.status.sequence; // P2
  }
}
