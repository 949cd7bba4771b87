// Timestamps for a log file: each mark is a time and the offset that the file had reached by then. A line's time is when its end
// was first seen. Marks are stored next to the log, so they survive agent restarts.

import * as fs from 'node:fs';
import { agentLimits } from '../limits.ts';

interface Mark {
  /** Offset in the file, exclusive. */
  readonly end: number;
  readonly timeMs: number;
}

export class LogMarks {
  #path: string;
  #marks: Mark[];

  /** `fileBytes` is the size of the log. Marks beyond it belong to an earlier file. */
  constructor(path: string, fileBytes: number) {
    this.#path = path;
    const marks = load(path);
    this.#marks = (marks.at(-1)?.end ?? 0) <= fileBytes ? marks : [];
  }

  /** The offset up to which the file has been read. */
  get end(): number {
    return this.#marks.at(-1)?.end ?? 0;
  }

  add(mark: Mark): void {
    this.#marks.push(mark);
    if (this.#marks.length <= agentLimits.logMarksMax) {
      fs.appendFileSync(this.#path, `${mark.end} ${mark.timeMs}\n`, { mode: 0o600 });
      return;
    }
    // Keep the later of two adjacent marks: a line's time may be slightly late, but never early.
    this.#marks = this.#marks.filter((_, i, all) => i % 2 === 1 || i === all.length - 1);
    this.#save();
  }

  /** The offset that had been read by `timeMs`. */
  endAt(timeMs: number): number {
    return this.#marks.findLast((mark) => mark.timeMs <= timeMs)?.end ?? 0;
  }

  /** The moment at which the byte before `end` was first seen. */
  timeOf(end: number): number | undefined {
    let low = 0;
    let high = this.#marks.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#marks[middle]?.end ?? 0) < end) low = middle + 1;
      else high = middle;
    }
    return this.#marks[low]?.timeMs;
  }

  moveTo(path: string): void {
    if (fs.existsSync(this.#path)) fs.renameSync(this.#path, path);
    this.#path = path;
  }

  /** Adjusts the marks after a cut. `moved` maps an old offset to the new one. */
  move(moved: (offset: number) => number): void {
    const marks: Mark[] = [];
    for (const { end, timeMs } of this.#marks) {
      const now = moved(end);
      if (now > (marks.at(-1)?.end ?? 0)) marks.push({ end: now, timeMs });
    }
    this.#marks = marks;
    this.#save();
  }

  #save(): void {
    fs.writeFileSync(this.#path, this.#marks.map(({ end, timeMs }) => `${end} ${timeMs}\n`).join(''), {
      mode: 0o600,
    });
  }
}

/** Loads the valid prefix of the file, whose last line may be incomplete. */
function load(path: string): Mark[] {
  const marks: Mark[] = [];
  if (!fs.existsSync(path)) return marks;
  for (const line of fs.readFileSync(path, 'latin1').split('\n')) {
    const match = /^(\d{1,15}) (\d{1,15})$/.exec(line);
    const end = Number(match?.[1]);
    if (match === null || end <= (marks.at(-1)?.end ?? 0)) break;
    marks.push({ end, timeMs: Number(match[2]) });
  }
  return marks;
}
