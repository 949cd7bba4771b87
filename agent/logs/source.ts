// Reads one log, or several merged, as lines in their wire format.

import type { AgentUp } from '../../src/protocol/agent/agent.ts';
import { agentLimits } from '../limits.ts';
import type { LogReader } from './reader.ts';

export type SentLine = Extract<AgentUp, { type: 'logs.chunk' }>['lines'][number];

export interface NextLines {
  readonly lines: readonly SentLine[];
  /** `more`: call again. Without lines: `waiting` until more is written, or `ended`. */
  readonly state: 'more' | 'waiting' | 'ended';
}

export interface LogSource {
  /** Also ends with the line that reaches `logChunkBytes`. */
  next(linesMax: number): NextLines;
  /** The initial content has been returned. */
  readonly isCurrent: boolean;
}

export interface OneLogOptions {
  /** Of the replica. */
  readonly index: number;
  readonly reader: LogReader;
  /** The log may still grow, and the reader follows it. */
  readonly isFollowed: () => boolean;
}

export class OneLog implements LogSource {
  readonly #options: OneLogOptions;
  #last = { timeMs: Number.NaN, text: '' };

  constructor(options: OneLogOptions) {
    this.#options = options;
  }

  get isCurrent(): boolean {
    return this.#options.reader.isCurrent;
  }

  next(linesMax: number): NextLines {
    const { index, reader } = this.#options;
    const isFollowed = this.#options.isFollowed(); // Checked before reading, so that the last lines are included.
    const read = reader.next({
      linesMax: linesMax - (reader.isBehind ? 1 : 0),
      bytes: agentLimits.logChunkBytes,
      withRest: !isFollowed,
    });
    const lines = read.lines.map(({ text, timeMs }) => ({ index, time: this.#textOf(timeMs), line: text }));
    const { skipped } = read;
    if (skipped > 0) {
      // Dated before the next line, so a reader that resumes from its last timestamp finds its place.
      const time = new Date((read.lines[0]?.timeMs ?? Date.now()) - 1).toISOString();
      const about = skipped < 10_000 ? '' : 'about '; // C4 of cut.ts
      const line = `[orion] ${about}${skipped} ${skipped === 1 ? 'line' : 'lines'} of replica ${index} skipped: they were written faster than they could be sent`;
      return { lines: [{ index, time, line, skipped }, ...lines], state: 'more' };
    }
    if (!read.isAtEnd) return { lines, state: 'more' };
    return { lines, state: isFollowed ? 'waiting' : 'ended' };
  }

  /** All lines of one poll have the same time. */
  #textOf(timeMs: number): string {
    if (timeMs !== this.#last.timeMs) this.#last = { timeMs, text: new Date(timeMs).toISOString() };
    return this.#last.text;
  }
}

/** A single line of the agent's own, in place of a log. */
export function noteInstead(index: number, line: string): LogSource {
  const left = [{ index, time: new Date().toISOString(), line }];
  return {
    isCurrent: true,
    next: () => (left.length > 0 ? { lines: left.splice(0), state: 'more' } : { lines: [], state: 'ended' }),
  };
}

/** Lines of each log that are read at once. */
const batchLines = 16;

/** Merges finished logs by time. */
export class MergedLogs implements LogSource {
  #logs: { readonly log: LogSource; lines: SentLine[] }[];

  constructor(logs: readonly LogSource[]) {
    this.#logs = logs.map((log) => ({ log, lines: [] }));
  }

  get isCurrent(): boolean {
    return this.#logs.length === 0;
  }

  next(linesMax: number): NextLines {
    for (const one of this.#logs) {
      if (one.lines.length > 0) continue;
      const { lines, state } = one.log.next(batchLines);
      one.lines = [...lines];
      if (state === 'ended') this.#logs = this.#logs.filter((other) => other !== one);
      else if (lines.length === 0) return { lines, state: 'more' };
    }
    const lines: SentLine[] = [];
    for (let chars = 0; lines.length < linesMax && chars < agentLimits.logChunkBytes;) {
      const [first, ...others] = this.#logs;
      if (first === undefined) break;
      const timeOf = ({ lines: [line] }: typeof first): string => line?.time ?? '';
      const next = others.reduce((least, one) => (timeOf(one) < timeOf(least) ? one : least), first);
      lines.push(...next.lines.splice(0, 1));
      chars += lines.at(-1)?.line.length ?? 0;
      if (next.lines.length === 0) break;
    }
    return { lines, state: this.#logs.length === 0 ? 'ended' : 'more' };
  }
}
