// A place in a log file from which lines are read on, and what was given up before it was read.
//
// R1. While lines are selected, one call looks at `logScanLines` of them at most, however few are wanted, and at no further one after
//     `logTurnMs`: the caller decides when to go on.

import { lineTestOf } from '../../src/platform/logging/line-filter.ts';
import type { LogSelection } from '../../src/protocol/agent/log-selection.ts';
import { agentLimits } from '../limits.ts';
import type { LogFile, TimedLine } from './file.ts';

export interface ReadLines {
  /** Lines in front of these that went before they could be read. */
  readonly skipped: number;
  readonly lines: readonly TimedLine[];
  /** There was nothing left to look at. */
  readonly isAtEnd: boolean;
}

export interface LogReaderOptions {
  /** Lines to begin with, of those that are wanted. */
  readonly tail: number;
  /** The position at which it ends. */
  readonly until?: number | undefined;
  readonly select?: LogSelection | undefined;
}

export class LogReader {
  readonly #file: LogFile;
  readonly #until: number;
  /** Nothing before this position is wanted. */
  readonly #since: number;
  /** The position up to which the file was known at first. */
  readonly #knownEnd: number;
  readonly #isWanted: ((line: string) => boolean) | undefined;
  /** While the first wanted line is looked for, from the end on. */
  #search: { readonly end: number; readonly left: number } | undefined;
  #position = 0;
  #isCurrent = false;
  /** Lines of the file in front of it, given up or not. */
  #line = 0;

  constructor(file: LogFile, { tail, until = Number.POSITIVE_INFINITY, select = {} }: LogReaderOptions) {
    this.#file = file;
    this.#until = select.until === undefined ? until : Math.min(until, file.endAt(select.until));
    this.#since = select.since === undefined ? 0 : file.positionOfLast(0, file.endAt(select.since - 1));
    this.#isWanted = lineTestOf(select);
    this.#knownEnd = file.end;
    const end = Math.min(this.#until, file.end);
    if (this.#isWanted === undefined || tail === 0) this.#begin(file.positionOfLast(tail, end));
    else this.#search = { end, left: tail };
  }

  /** The next lines, at most `linesMax` of them; `withRest` also what has no newline yet. */
  next({ linesMax, withRest }: { readonly linesMax: number; readonly withRest: boolean }): ReadLines {
    if (this.#search !== undefined) {
      this.#searchBack(this.#search);
      return { skipped: 0, lines: [], isAtEnd: false };
    }
    const skipped = this.#skip();
    const from = this.#position;
    const looksAt = this.#isWanted === undefined ? linesMax : agentLimits.logScanLines;
    const lines: TimedLine[] = [];
    const endMs = performance.now() + agentLimits.logTurnMs;
    for (const line of this.#file.read({ from, linesMax: looksAt, withRest })) {
      if (line.end > this.#until || lines.length === linesMax) break;
      this.#position = line.end;
      this.#line += 1;
      if (this.#isWanted?.(line.text) !== false) lines.push(line);
      if (this.#isWanted !== undefined && performance.now() > endMs) break;
    }
    const isAtEnd = this.#position === from;
    this.#isCurrent ||= isAtEnd || this.#position >= this.#knownEnd;
    return { skipped, lines, isAtEnd };
  }

  /** Lines were given up that it has not read. */
  get isBehind(): boolean {
    return this.#search === undefined && this.#position < this.#file.start;
  }

  /** What there was at first has been read, apart from a line without its end. */
  get isCurrent(): boolean {
    return this.#isCurrent;
  }

  #begin(position: number): void {
    this.#search = undefined;
    this.#position = Math.max(position, this.#since);
    this.#line = this.#file.linesBefore(this.#position);
  }

  // R1
  #searchBack({ end, left }: { readonly end: number; readonly left: number }): void {
    const from = Math.max(this.#since, this.#file.positionOfLast(agentLimits.logScanLines, end));
    const lines = this.#file
      .read({ from, linesMax: agentLimits.logScanLines, withRest: false })
      .filter((line) => line.end <= end);
    const endMs = performance.now() + agentLimits.logTurnMs;
    let missing = left;
    for (let at = lines.length - 1; at >= 0; at -= 1) {
      if (this.#isWanted?.(lines[at]?.text ?? '') === true) missing -= 1;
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
