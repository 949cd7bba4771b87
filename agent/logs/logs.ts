// The logs of all replicas of this node: looked at in turns, so that lines get their time, readers their lines, and no
// file grows past its bound.

import { join } from 'node:path';
import type { Log } from '../../src/lib/log.ts';
import { jobNameOf } from '../../src/model/jobs/jobs.ts';
import type { AgentDown } from '../../src/protocol/agent/agent.ts';
import { agentLimits } from '../limits.ts';
import { LogFile } from './file.ts';
import { PreviousLogs } from './previous.ts';
import { RunLogs } from './runs.ts';

export interface LogsOptions {
  /** The agent's directory. */
  readonly directory: string;
  /** Bound of one file; the default is `agentLimits.logFileBytesMax`. */
  readonly fileBytesMax: number;
  /** Between two looks at every file, in milliseconds; a line reaches its readers in about this time. */
  readonly pollMs: number;
  readonly log: Log;
}

export class Logs {
  readonly #options: LogsOptions;
  readonly #files = new Map<string, LogFile>();
  readonly previous: PreviousLogs;
  readonly runs: RunLogs;
  #timers: readonly NodeJS.Timeout[] = [];

  constructor(options: LogsOptions) {
    this.#options = options;
    this.previous = new PreviousLogs(options);
    this.runs = new RunLogs(options);
  }

  /** `onPolled` is called after each look at the files. */
  start(onPolled: () => void): void {
    const look = (): void => {
      for (const assignmentId of this.#files.keys()) this.poll(assignmentId);
      onPolled();
    };
    this.#prune();
    this.#timers = [
      setInterval(look, this.#options.pollMs),
      setInterval(() => this.#prune(), agentLimits.logPruneMs),
    ];
  }

  stop(): void {
    for (const timer of this.#timers) clearInterval(timer);
  }

  /** The log of an assignment, from now on looked at. */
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

  /** The replica of an assignment is no more: its log is kept among the previous ones, or those of runs. */
  retire(of: { readonly assignmentId: string; readonly service: string; readonly index: number }): void {
    const file = this.#files.get(of.assignmentId);
    if (file === undefined) return;
    this.poll(of.assignmentId);
    this.#files.delete(of.assignmentId);
    if (jobNameOf(of.service) === undefined) this.previous.keep(file, of, Date.now());
    else this.runs.keep(file, of.assignmentId);
  }

  /** Removes the logs of runs that are gone. What cannot be removed now is found again in the next session. */
  pruneRuns({ type, assignmentIds }: Extract<AgentDown, { type: 'logs.keep' | 'logs.remove' }>): void {
    try {
      if (type === 'logs.keep') return this.runs.removeAllBut(assignmentIds);
      for (const id of assignmentIds) {
        if (this.#files.has(id)) this.runs.removeWhenKept(id);
        else this.runs.remove(id);
      }
    } catch (error) {
      this.#options.log({ error: String(error) }, 'logs of runs cannot be removed');
    }
  }

  #prune(): void {
    try {
      this.previous.prune(Date.now());
    } catch (error) {
      this.#options.log({ error: String(error) }, 'previous logs cannot be cleared away');
    }
  }

  /** Tells the readers of a log what the agent saw of its replica. */
  note(assignmentId: string, text: string): void {
    try {
      this.open(assignmentId).note(text);
    } catch (error) {
      this.#options.log({ assignment: assignmentId, error: String(error) }, 'a note cannot be written');
    }
  }

  /** Looks at one file now. A disk that fails costs lines, never the agent. */
  poll(assignmentId: string): void {
    try {
      this.#files.get(assignmentId)?.poll(Date.now());
    } catch (error) {
      this.#options.log({ assignment: assignmentId, error: String(error) }, 'log file cannot be kept');
    }
  }
}
