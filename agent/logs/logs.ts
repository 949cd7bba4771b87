// The logs of all replicas on this node. They are polled in turn to timestamp lines, feed readers and enforce the size limit.

import { join } from 'node:path';
import type { Log } from '../../src/lib/log.ts';
import { jobNameOf } from '../../src/model/jobs/jobs.ts';
import type { AgentDown, Assigned } from '../../src/protocol/agent/agent.ts';
import { agentLimits } from '../limits.ts';
import { hiddenValuesOf } from '../secrets/plain-values.ts';
import { LogFile } from './file.ts';
import { Poller } from './poller.ts';
import { PreviousLogs } from './previous.ts';
import { RunLogs } from './runs.ts';

export interface LogsOptions {
  /** The agent's directory. */
  readonly directory: string;
  /** Maximum size of one file. Default: `agentLimits.logFileBytesMax`. */
  readonly fileBytesMax: number;
  /** Interval for polling the files, and so roughly the delay until a line reaches its readers. */
  readonly pollMs: number;
  /** Called while `get` still returns the log. */
  readonly onRetire?: (owner: Assigned) => void;
  readonly log: Log;
}

export class Logs {
  readonly #options: LogsOptions;
  readonly #files = new Map<string, LogFile>();
  readonly previous: PreviousLogs;
  readonly runs: RunLogs;
  #poller: Poller | undefined;
  #pruning: NodeJS.Timeout | undefined;

  constructor(options: LogsOptions) {
    this.#options = options;
    this.previous = new PreviousLogs(options);
    this.runs = new RunLogs(options);
  }

  /** `onPolled` is called after each poll, and returns whether readers need the next one even if no log grows. */
  start(onPolled: () => boolean): void {
    const { directory, pollMs } = this.#options;
    this.#prune();
    this.#pruning = setInterval(() => this.#prune(), agentLimits.logPruneMs);
    this.#poller = new Poller(join(directory, 'logs'), pollMs, () => {
      const before = this.#writtenBytes;
      const grown = [...this.#files.keys()].filter((assignmentId) => this.poll(assignmentId));
      const isFlood = this.#writtenBytes - before >= agentLimits.logChunkBytes;
      const hasReaders = onPolled();
      // Within one period, a flood would fill the file, which is then cut before the readers get its lines.
      if (isFlood && hasReaders) this.#poller?.hurry();
      return hasReaders || grown.length > 0;
    });
  }

  get #writtenBytes(): number {
    return [...this.#files.values()].reduce((sum, { end }) => sum + end, 0);
  }

  /** Resumes regular polls for a new reader. */
  wake(): void {
    this.#poller?.wake();
  }

  stop(): void {
    clearInterval(this.#pruning);
    this.#poller?.close();
  }

  /** Returns the log of an assignment, and starts polling it. */
  open(assignmentId: string): LogFile {
    const known = this.#files.get(assignmentId);
    if (known !== undefined) return known;
    const file = new LogFile(this.pathOf(assignmentId), this.#options.fileBytesMax);
    this.#files.set(assignmentId, file);
    return file;
  }

  /** An id is one path segment: with its suffix, no encoded id is `.` or `..`. */
  pathOf(assignmentId: string): string {
    return join(this.#options.directory, 'logs', `${encodeURIComponent(assignmentId)}.log`);
  }

  get(assignmentId: string): LogFile | undefined {
    return this.#files.get(assignmentId);
  }

  /** Moves the log of a removed replica to the previous logs, or to those of runs. */
  retire(of: Assigned): void {
    const file = this.#files.get(of.assignmentId);
    if (file === undefined) return;
    this.poll(of.assignmentId);
    this.#options.onRetire?.(of);
    this.#files.delete(of.assignmentId);
    const hidden = hiddenValuesOf(of.workload);
    if (jobNameOf(of.service) === undefined) this.previous.keep(file, of, Date.now(), hidden);
    else this.runs.keep(file, of.assignmentId, hidden);
  }

  /** Removes the logs of deleted runs. A failed removal is retried in the next session. */
  pruneRuns({ type, assignmentIds }: Extract<AgentDown, { type: 'logs.keep' | 'logs.remove' }>): void {
    try {
      if (type === 'logs.keep') return this.runs.removeAllBut(assignmentIds);
      for (const id of assignmentIds) {
        if (this.#files.has(id)) this.runs.removeWhenKept(id);
        else this.runs.remove(id);
      }
    } catch (error) {
      this.#options.log({ error: String(error) }, 'cannot remove the logs of runs');
    }
  }

  #prune(): void {
    try {
      this.previous.prune(Date.now());
    } catch (error) {
      this.#options.log({ error: String(error) }, 'cannot remove previous logs');
    }
  }

  /** Appends a note from the agent to a replica's log. */
  note(assignmentId: string, text: string): void {
    try {
      this.open(assignmentId).note(text);
    } catch (error) {
      this.#options.log(
        { assignment: assignmentId, error: String(error) },
        'cannot write a note to the log of a replica',
      );
    }
  }

  /** Polls one file now, and returns whether it has grown. A disk error loses lines, but never stops the agent. */
  poll(assignmentId: string): boolean {
    try {
      return this.#files.get(assignmentId)?.poll(Date.now()) ?? false;
    } catch (error) {
      this.#options.log(
        { assignment: assignmentId, error: String(error) },
        'cannot read or shorten the log of a replica',
      );
      return true; // The next poll retries.
    }
  }
}
