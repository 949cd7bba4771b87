// Copies a container's output from the engine to the replica's log, exactly once and in order.
//
// L1. The engine streams output while the container runs. After it exits, one more request completes the log.
// L2. The engine's buffer is bounded (container-body.ts). If a container exceeds it while no agent runs, the oldest output is
//     lost.
// L3. Through its API, Docker decodes its whole buffer to find a second, which would delay each stop and restart. It finds the last entries at once,
//     and those usually show that nothing is missing.

import { statSync } from 'node:fs';
import { unrefClock } from '../../../src/lib/clock.ts';
import { sleep } from '../../../src/lib/until.ts';
import { isStatus, type Engine } from '../../../src/platform/engine/engine.ts';
import { type Batch, entriesOfStream, type Entry } from './log-entries.ts';
import { endOf, entriesOfFile } from './log-files.ts';
import { type LogPosition, LogPositionFile } from './log-position.ts';

/** Interval between attempts to reach the engine. */
const retryMs = 500;
/** L3. More than one, since the entries of the two streams may be slightly out of order. */
const tailEntries = 16;

export interface LogCopyOptions {
  readonly engine: Engine;
  /** Its id. */
  readonly container: string;
  /** The engine's own log file, if the agent may read it (log-files.ts). */
  readonly logPath: string | undefined;
  readonly hasTerminal: boolean;
  readonly logFile: string;
  /** See log-position.ts. */
  readonly positionFile: string;
}

export class LogCopy {
  readonly #options: LogCopyOptions;
  readonly #file: LogPositionFile;
  readonly #following = new AbortController();
  #followed: Promise<void> = Promise.resolve();
  /** The last entry that was taken from the engine, with its timestamp. */
  #lastLine: Buffer | undefined;

  constructor(options: LogCopyOptions) {
    this.#options = options;
    this.#file = new LogPositionFile(options.positionFile);
  }

  /** Copies the output while the container runs (L1). */
  follow(): void {
    this.#followed = this.#follow();
  }

  stop(): void {
    this.#following.abort();
  }

  /**
   * Call after the container has exited. Resolves when its log is complete. Throws if the engine fails or the log cannot be
   * written.
   */
  async complete(): Promise<void> {
    this.#following.abort();
    await this.#followed;
    const { second } = this.#file.read(this.#options.logFile).position;
    if (await mayHaveMore(this.#options, second, this.#lastLine)) await this.#read(false);
  }

  async #follow(): Promise<void> {
    const { signal } = this.#following;
    while (!signal.aborted) {
      try {
        await this.#read(true);
      } catch (error) {
        if (isStatus(error, 404)) return; // The container was removed externally.
      }
      // The container or the engine has exited, or the disk is full.
      if (!signal.aborted) await sleep(retryMs, { signal, clock: unrefClock }).catch(() => {});
    }
  }

  async #read(follow: boolean): Promise<void> {
    const { position, arrived } = this.#file.read(this.#options.logFile);
    await this.#take(await this.#entriesFrom(position, follow), position, arrived);
  }

  async #entriesFrom({ second, place }: LogPosition, follow: boolean): Promise<AsyncIterable<Batch>> {
    const { engine, container, logPath, hasTerminal } = this.#options;
    const { signal } = this.#following;
    if (logPath !== undefined) return entriesOfFile(logPath, place, follow ? signal : undefined);
    const path = `${logsSince(container, second)}${follow ? '&follow=1' : ''}`;
    const stream = await engine.open({ path, isBackground: follow, ...(follow && { signal }) });
    return entriesOfStream(stream, hasTerminal);
  }

  /** `arrived`: P2 of log-position.ts. */
  async #take(source: AsyncIterable<Batch>, start: LogPosition, arrived: number): Promise<void> {
    let position = start;
    let known = this.#options.logPath === undefined ? start.entries : 0;
    let coming = arrived;
    for await (const { entries: all, place, lastLine } of source) {
      const entries = all.filter(({ second }) => !(known > 0 && second === start.second && known-- > 0));
      if (entries.length === 0) continue;
      const taken = this.#file.read(this.#options.logFile).position;
      const missing = entries.slice(Math.max(0, taken.total - position.total));
      const next = { ...entries.reduce(positionAfter, position), place };
      if (missing.length > 0) {
        const data = Buffer.concat(missing.map(({ text }) => text));
        this.#file.append(this.#options.logFile, data.subarray(coming), taken, next);
        coming = Math.max(0, coming - data.length);
      }
      position = next;
      this.#lastLine = lastLine && Buffer.from(lastLine); // A copy, which frees the rest of its batch.
    }
  }
}

type Source = Omit<LogCopyOptions, 'logFile' | 'positionFile'>;

const logsSince = (container: string, second: number): string =>
  `/containers/${container}/logs?stdout=1&stderr=1&timestamps=1&since=${second}`;

/**
 * L3. False if a container that does not run has written nothing from `second` on, or nothing after `lastLine`. Only Docker gives each
 * line a timestamp of its own, which the parts of a long one share.
 */
async function mayHaveMore(source: Source, second: number, lastLine?: Buffer): Promise<boolean> {
  const { engine, container, logPath, hasTerminal } = source;
  if (logPath !== undefined || (await engine.isPodman())) return true;
  const stream = await engine.open({ path: `${logsSince(container, second)}&tail=${tailEntries}` });
  const known = lastLine?.toString('latin1').endsWith('\n') === true ? lastLine : undefined;
  let isNew = false;
  for await (const { entries, lastLine: last } of entriesOfStream(stream, hasTerminal))
    if (entries.length > 0) isNew = known === undefined || last?.equals(known) !== true;
  return isNew;
}

/** Where the output of a container that does not run ends, so that a restart copies only what is new. */
export async function endOfOutput(source: Source): Promise<LogPosition> {
  const { engine, container, logPath, hasTerminal } = source;
  let position: LogPosition = { second: Math.floor(Date.now() / 1_000), entries: 0, total: 0 };
  if (logPath !== undefined) return { ...position, place: endOf(statSync(logPath)) };
  if (!(await mayHaveMore(source, position.second))) return position;
  const path = logsSince(container, position.second);
  for await (const { entries } of entriesOfStream(await engine.open({ path }), hasTerminal))
    position = entries.reduce(positionAfter, position);
  return position;
}

/** Entries of the two streams may be slightly out of order. Older ones do not change the position's second. */
function positionAfter({ second, entries, total }: LogPosition, entry: Entry): LogPosition {
  if (entry.second > second) return { second: entry.second, entries: 1, total: total + 1 };
  return { second, entries: entries + (entry.second === second ? 1 : 0), total: total + 1 };
}
