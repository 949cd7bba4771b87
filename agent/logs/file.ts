// The log of one replica: a file that its processes append to directly, and that the agent reads and keeps within its limit.
//
// F1. Positions count from the first byte ever written, so they stay valid across a cut.
// F2. Beyond `bytesMax`, long lines are truncated and the oldest dropped (cut.ts). The kept part and any new output are copied to
//     the front, and the file is truncated. Writers append, so they continue at the new end; output between the last copy and the
//     truncation is lost. Rotation by rename would not work: the processes hold the file open, and have no signal to reopen it.
// F3. A reader that fell behind a cut can compute how many lines it missed: `linesGone` minus those it has seen.

import * as fs from 'node:fs';
import { isErrno } from '../../src/lib/errors.ts';
import { notePrefix } from '../../src/model/services/output.ts';
import { fileSize } from '../files.ts';
import { lengthOf, moveToFront, planCut, type CutPlan } from './cut.ts';
import { countLines, linesOf, offsetOfLast } from './lines.ts';
import { LogMarks } from './marks.ts';

export interface TimedLine {
  readonly text: string;
  /** Milliseconds since 1970 at which the agent read it. */
  readonly timeMs: number;
  /** The position after it. */
  readonly end: number;
}

/** The start of a contiguous part of the file. */
interface Stretch {
  readonly offset: number;
  readonly position: number;
}

export class LogFile {
  #path: string;
  readonly #bytesMax: number;
  readonly #marks: LogMarks;
  /** In file order. The first starts at offset 0. */
  #stretches: readonly Stretch[] = [{ offset: 0, position: 0 }];
  #linesGone = 0;

  constructor(path: string, bytesMax: number) {
    this.#path = path;
    this.#bytesMax = bytesMax;
    this.#marks = new LogMarks(`${path}.times`, fileSize(path));
  }

  get path(): string {
    return this.#path;
  }

  /** The file has been read and timestamped up to this position. */
  get end(): number {
    return this.#positionOf(this.#marks.end);
  }

  /** The position of the oldest remaining byte. */
  get start(): number {
    return this.#positionOf(0);
  }

  /** Lines dropped before `start` since this agent opened the file. */
  get linesGone(): number {
    return this.#linesGone;
  }

  /** `linesGone` plus the lines from `start` up to `position`. */
  linesBefore(position: number): number {
    let lines = this.#linesGone;
    withFile(this.path, 'r', (file) => {
      lines += countLines(file, this.#offsetOf(position));
    });
    return lines;
  }

  /** Returns true if the file has grown. */
  poll(nowMs: number): boolean {
    const size = fileSize(this.path);
    if (size === this.#marks.end) return false;
    if (size < this.#marks.end) this.#beginAgain(); // Another process truncated it.
    if (size > 0) this.#marks.add({ end: size, timeMs: nowMs });
    if (size > this.#bytesMax) this.#cut(nowMs);
    return size > 0;
  }

  /** Up to `linesMax` polled lines from position `from`. The line that reaches `bytes` is the last. `withRest` includes an unterminated last line. */
  read(options: {
    readonly from: number;
    readonly linesMax: number;
    readonly bytes?: number;
    readonly withRest: boolean;
  }): TimedLine[] {
    const from = this.#offsetOf(options.from);
    const lines: TimedLine[] = [];
    if (options.linesMax === 0 || from >= this.#marks.end) return lines;
    withFile(this.path, 'r', (file) => {
      for (const line of linesOf(file, { from, to: this.#marks.end, withRest: options.withRest })) {
        const timeMs = this.#marks.timeOf(line.end) ?? 0;
        lines.push({ text: line.text, timeMs, end: this.#positionOf(line.end) });
        if (lines.length === options.linesMax || line.end - from >= (options.bytes ?? Infinity)) break;
      }
    });
    return lines;
  }

  /** The position of the last `lines` complete lines that were read, or of the last ones before the position `end`. */
  positionOfLast(lines: number, end: number = this.end): number {
    let offset = this.#offsetOf(end);
    withFile(this.path, 'r', (file) => {
      offset = offsetOfLast(file, lines, offset);
    });
    return this.#positionOf(offset);
  }

  /** The position that had been read by `timeMs`. */
  endAt(timeMs: number): number {
    return this.#positionOf(this.#marks.endAt(timeMs));
  }

  /** The last lines of the file, polled or not. */
  last(lines: number): string[] {
    const texts: string[] = [];
    withFile(this.path, 'r', (file) => {
      const to = fs.fstatSync(file).size;
      const from = offsetOfLast(file, lines, to);
      for (const { text } of linesOf(file, { from, to, withRest: true })) texts.push(text);
    });
    return texts.slice(-lines);
  }

  /** Appends a line from the agent. */
  note(text: string): void {
    let isWithinLine = false;
    withFile(this.path, 'r', (file) => {
      const last = Buffer.alloc(1);
      const { size } = fs.fstatSync(file);
      isWithinLine = size > 0 && fs.readSync(file, last, 0, 1, size - 1) === 1 && last.toString() !== '\n';
    });
    fs.appendFileSync(this.path, `${isWithinLine ? '\n' : ''}${notePrefix}${text}\n`, { mode: 0o600 });
  }

  /** Moves the file together with its timestamps. */
  moveTo(path: string): void {
    if (fs.existsSync(this.path)) fs.renameSync(this.path, path);
    this.#path = path;
    this.#marks.moveTo(`${path}.times`);
  }

  /** Shortens the file in place, because the processes hold it open (F2). */
  #cut(nowMs: number): void {
    withFile(this.path, 'r+', (file) => {
      const plan = planCut(file, { size: fs.fstatSync(file).size, bytesMax: this.#bytesMax });
      const end = moveToFront(file, plan, this.#bytesMax);
      fs.ftruncateSync(file, end);
      this.#linesGone += plan.linesGone;
      this.#stretches = this.#stretchesAfter(plan);
      this.#marks.move((offset) => offsetAfter(plan, offset));
      if (end > this.#marks.end) this.#marks.add({ end, timeMs: nowMs });
    });
  }

  #stretchesAfter({ kept, size }: CutPlan): readonly Stretch[] {
    const stretches: Stretch[] = [];
    let offset = 0;
    for (const range of [...kept, { from: size, to: size, isCut: false }]) {
      stretches.push({ offset, position: this.#positionOf(range.from) });
      for (const inside of this.#stretches) {
        if (inside.offset <= range.from || inside.offset >= range.to) continue;
        stretches.push({ offset: offset + inside.offset - range.from, position: inside.position });
      }
      offset += lengthOf(range);
    }
    return stretches.filter((one, i) => one.offset !== stretches[i + 1]?.offset);
  }

  #beginAgain(): void {
    this.#stretches = [{ offset: 0, position: this.end }];
    this.#marks.move(() => 0);
  }

  #positionOf(offset: number): number {
    const stretch = this.#stretches.findLast((one) => one.offset <= offset) ?? { offset: 0, position: 0 };
    return stretch.position + offset - stretch.offset;
  }

  /** A dropped position maps to the next remaining byte. */
  #offsetOf(position: number): number {
    const at = this.#stretches.findLastIndex((one) => one.position <= position);
    const stretch = this.#stretches[at];
    if (stretch === undefined) return 0;
    const next = this.#stretches[at + 1]?.offset ?? Number.POSITIVE_INFINITY;
    return Math.min(next, stretch.offset + position - stretch.position);
  }
}

/** Maps `offset` to its value after the cut. A dropped offset maps to the next kept byte. */
function offsetAfter({ kept, size }: CutPlan, offset: number): number {
  let end = 0;
  for (const range of kept) {
    if (offset <= range.from) return end;
    if (offset <= range.to) return end + offset - range.from;
    end += lengthOf(range);
  }
  return end + Math.max(0, offset - size);
}

/** Does nothing if the file does not exist, because its replica has not started yet. */
function withFile(path: string, flags: 'r' | 'r+', use: (file: number) => void): void {
  let file: number;
  try {
    file = fs.openSync(path, flags);
  } catch (error) {
    if (isErrno(error, 'ENOENT')) return;
    throw error;
  }
  try {
    use(file);
  } finally {
    fs.closeSync(file);
  }
}
