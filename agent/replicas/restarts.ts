// Follows the restarts of one replica. It marks each in the log, and remembers a repeated failure while the next process runs:
// otherwise a program that crashes every 20 s would look healthy nearly all the time.
//
// A service is `crashing` from a replica's second restart on, if that replica failed within five minutes of its start. It recovers
// once the replica has run for 10 s, and for twice as long as the failed process.

import { restartNote } from '../../src/model/services/output.ts';
import { lastLinesHeading, restartedPrefix } from '../../src/model/services/replica.ts';
import type { Replica, ReplicaEnd } from '../../src/protocol/agent/agent-directory.ts';
import { processOf } from './replica.ts';

/** A failure after a longer run does not count as a repetition. */
const uptimeMsMax = 300_000;

interface RestartsOptions {
  /** A replica has recovered when it has run for this long, and for twice as long as its last process. */
  readonly stableMs: number;
  readonly note: (text: string) => void;
  /** Adds the last lines of output to a message that has none. */
  readonly withOutput: (message: string) => string;
  readonly onRecovered: () => void;
}

export class Restarts {
  readonly #options: RestartsOptions;
  #failure: string | undefined;
  /** Of the last process. Undefined if the last start failed without one. */
  #uptimeMs: number | undefined;
  #recovery: NodeJS.Timeout | undefined;

  constructor(options: RestartsOptions) {
    this.#options = options;
  }

  /** The status message of a replica that has not recovered yet. */
  get failure(): string | undefined {
    return this.#failure;
  }

  onStep(before: Replica, after: Replica): void {
    const [was, is] = [processOf(before.phase), processOf(after.phase)];
    if (was !== undefined && is === undefined) {
      this.clear();
      this.#uptimeMs = Date.now() - Date.parse(was.startedAt);
    }
    if (before.phase.kind === 'launching' && after.phase.kind === 'waiting') this.#uptimeMs = undefined;
    const end = 'end' in before.phase ? before.phase.end : undefined;
    if (after.restarts > before.restarts && end !== undefined) this.#onRestart(after.restarts, end);
    if (was === undefined && is !== undefined) this.#awaitRecovery();
  }

  clear(): void {
    clearTimeout(this.#recovery);
    this.#failure = undefined;
  }

  #onRestart(restarts: number, { state, reason, message = reason }: ReplicaEnd): void {
    const { note, withOutput } = this.#options;
    const isRepeated = state === 'failed' && restarts > 1 && (this.#uptimeMs ?? 0) < uptimeMsMax;
    this.#failure = isRepeated ? `${restartedPrefix}${reason}: ${withOutput(message)}` : undefined;
    const [cause = ''] = message.replace(lastLinesHeading, '\n').split('\n');
    note(restartNote(restarts, cause));
  }

  #awaitRecovery(): void {
    if (this.#failure === undefined || this.#uptimeMs === undefined) return this.clear();
    const { stableMs, onRecovered } = this.#options;
    this.#recovery = setTimeout(
      () => {
        this.clear();
        onRecovered();
      },
      Math.max(stableMs, 2 * this.#uptimeMs),
    );
  }
}
