// A cursor in a log file, which also counts the lines that were dropped before it read them.
//
// R1. With a filter, one call scans at most `logScanLines` lines, however few match, and stops after `logTurnMs`. The caller
//     decides when to continue.
// R2. The filter sees masked lines, so that it cannot be used to guess what they hide.

import { lineTestOf } from '../../src/platform/logging/line-filter.ts';
import type { LogSelection } from '../../src/protocol/agent/log-selection.ts';
import { agentLimits } from '../limits.ts';
import type { LogFile, TimedLine } from './file.ts';

export interface ReadLines {
  /** Lines before these that were dropped unread. */
  readonly skipped: number;
  readonly lines: readonly TimedLine[];
  /** Nothing is left to scan. */
  readonly isAtEnd: boolean;
}

export interface LogReaderOptions {
  /** The number of matching lines to start with. */
  readonly tail: number;
  /** The position at which it ends. */
  readonly until?: number | undefined;
  readonly select?: LogSelection | undefined;
  readonly mask?: ((line: string) => string) | undefined;
}

export class LogReader {
  readonly #file: LogFile;
  readonly #until: number;
  /** Nothing before this position is wanted. */
  readonly #since: number;
  /** The end of the file when the reader was created. */
  readonly #knownEnd: number;
  readonly #isWanted: ((line: string) => boolean) | undefined;
  readonly #mask: (line: string) => string;
  /** State of the backward search for the first wanted line. */
  #search: { readonly end: number; readonly left: number } | undefined;
  #position = 0;
  #isCurrent = false;
  /** The number of lines before the cursor, including dropped ones. */
  #line = 0;

  constructor(
    file: LogFile,
    { tail, until = Number.POSITIVE_INFINITY, select = {}, mask }: LogReaderOptions,
  ) {
    this.#mask = mask ?? String;
    this.#file = file;
    this.#until = select.until === undefined ? until : Math.min(until, file.endAt(select.until));
    this.#since = select.since === undefined ? 0 : file.positionOfLast(0, file.endAt(select.since - 1));
    this.#isWanted = lineTestOf(select);
    this.#knownEnd = file.end;
    const end = Math.min(this.#until, file.end);
    if (tail === Infinity) this.#begin(file.start);
    else if (this.#isWanted === undefined || tail === 0) this.#begin(file.positionOfLast(tail, end));
    else this.#search = { end, left: tail };
  }

  /** Up to `linesMax` lines, and up to the one that reaches `bytes`. `withRest` includes an unterminated last line. */
  next({
    linesMax,
    bytes = Infinity,
    withRest,
  }: {
    readonly linesMax: number;
    readonly bytes?: number;
    readonly withRest: boolean;
  }): ReadLines {
    if (this.#search !== undefined) {
      this.#searchBack(this.#search);
      return { skipped: 0, lines: [], isAtEnd: false };
    }
    const skipped = this.#skip();
    const from = this.#position;
    const looksAt = this.#isWanted === undefined ? linesMax : agentLimits.logScanLines;
    const lines: TimedLine[] = [];
    const endMs = performance.now() + agentLimits.logTurnMs;
    for (const line of this.#file.read({ from, linesMax: looksAt, bytes, withRest })) {
      if (line.end > this.#until || lines.length === linesMax) break;
      this.#position = line.end;
      this.#line += 1;
      const text = this.#mask(line.text); // R2
      if (this.#isWanted?.(text) !== false) lines.push({ text, timeMs: line.timeMs, end: line.end });
      if (this.#isWanted !== undefined && performance.now() > endMs) break;
    }
    const isAtEnd = this.#position === from;
    this.#isCurrent ||= isAtEnd || this.#position >= this.#knownEnd;
    return { skipped, lines, isAtEnd };
  }

  /** Unread lines have been dropped. */
  get isBehind(): boolean {
    return this.#search === undefined && this.#position < this.#file.start;
  }

  /** The initial content has been read, except for an unterminated line. */
  get isCurrent(): boolean {
    return this.#isCurrent;
  }

  #begin(position: number): void {
    this.#search = undefined;
    this.#position = Math.max(position, this.#since);
    this.#line = this.#file.linesBefore(this.#position);
  }

  /** Searches a bounded number of lines for a bounded time (R1). */
  #searchBack({ end, left }: { readonly end: number; readonly left: number }): void {
    const from = Math.max(this.#since, this.#file.positionOfLast(agentLimits.logScanLines, end));
    const lines = this.#file
      .read({ from, linesMax: agentLimits.logScanLines, withRest: false })
      .filter((line) => line.end <= end);
    const endMs = performance.now() + agentLimits.logTurnMs;
    let missing = left;
    for (let at = lines.length - 1; at >= 0; at -= 1) {
      if (this.#isWanted?.(this.#mask(lines[at]?.text ?? '')) === true) missing -= 1;
      const before = lines[at - 1]?.end ?? from;
      if (missing === 0) return this.#begin(before);
      if (performance.now() <= endMs) continue;
      this.#search = { end: before, left: missing };
      return;
    }
    if (from >= end || from <= Math.max(this.#since, this.#file.start)) return this.#begin(from);
    this.#search = { end: from, left: missing };
  }

  #skip(): number {
    if (!this.isBehind) return 0;
    const { start, linesGone } = this.#file;
    const skipped = Math.max(1, linesGone - this.#line);
    this.#position = start;
    this.#line = linesGone;
    return skipped;
  }
}
