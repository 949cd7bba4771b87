// What remains of a log file that has grown past its bound: planned first, then moved to the front of the same file, in pieces of
// bounded size.
//
// C1. A line longer than a reader gets is shortened first, and ends in a mark: one endless line costs no other line.
// C2. If that is not enough, the oldest lines go, until the file is half full.
// C3. At most `logScanBytesMax` are read. A file that grew further than that, while no agent was there, loses its middle, whose lines
//     are not counted.
// C4. Of a flood only the end is looked at line by line, if that is enough to fill half the file. The lines before it are counted in
//     samples: an agent has other things to do.

import * as fs from 'node:fs';
import { agentLimits } from '../limits.ts';

/** Ends a line of which the rest is gone. */
export const cutMark = ' [...] (too long, cut)';

const newline = 0x0a;
/** C4: so much of the bound is looked at; more than half, since lines are given up in groups. */
const floodPart = 5 / 8;
const countedBytesMax = 2 * 1024 * 1024;
/** Parts of the bound in which lines are given up. */
const groupsPerBound = 64;

/** A part of the file that stays, `[from, to)`, followed by the mark if it is the beginning of a line that was cut. */
export interface KeptRange {
  readonly from: number;
  readonly to: number;
  readonly isCut: boolean;
}

export interface CutPlan {
  /** In their order. What is written behind `size` meanwhile stays, too. */
  readonly kept: readonly KeptRange[];
  readonly size: number;
  /** Lines in front of the first one that stays. */
  readonly linesGone: number;
}

interface Group {
  readonly ranges: KeptRange[];
  bytes: number;
  lines: number;
}

export const lengthOf = ({ from, to, isCut }: KeptRange): number => to - from + (isCut ? cutMark.length : 0);

/** Judges the first `size` bytes of the file. */
export function planCut(
  file: number,
  { size, bytesMax }: { readonly size: number; readonly bytesMax: number },
): CutPlan {
  const flood = size > bytesMax * 2 ? planFlood(file, { size, bytesMax }) : undefined;
  if (flood !== undefined) return flood;
  const groups = new Groups(file, bytesMax);
  let start = 0;
  for (const end of newlinesIn(file, spansOf(size, bytesMax))) {
    groups.add({ from: start, to: end + 1, isWhole: true });
    start = end + 1;
  }
  if (start < size) groups.add({ from: start, to: size, isWhole: false });
  const linesGone = groups.dropOldest(bytesMax / 2);
  return { kept: groups.ranges, size, linesGone };
}

/** C4. Undefined: its end is too little, once long lines are shortened. */
function planFlood(
  file: number,
  { size, bytesMax }: { readonly size: number; readonly bytesMax: number },
): CutPlan | undefined {
  const groups = new Groups(file, bytesMax);
  let first: number | undefined;
  let start = size;
  for (const end of newlinesIn(file, [[Math.floor(size - bytesMax * floodPart), size]])) {
    if (first !== undefined) groups.add({ from: start, to: end + 1, isWhole: true });
    first ??= end + 1;
    start = end + 1;
  }
  if (first === undefined || groups.bytes < bytesMax / 2) return undefined;
  if (start < size) groups.add({ from: start, to: size, isWhole: false });
  const linesGone = estimateLines(file, first) + groups.dropOldest(bytesMax / 2);
  return { kept: groups.ranges, size, linesGone };
}

/** C4. Lines in the first `end` bytes: exact up to `countedBytesMax`. */
function estimateLines(file: number, end: number): number {
  const samples = Math.ceil(countedBytesMax / agentLimits.logReadBytes);
  const every = Math.max(1, Math.ceil(end / agentLimits.logReadBytes / samples)) * agentLimits.logReadBytes;
  let lines = 0;
  let looked = 0;
  for (let from = 0; from < end; from += every) {
    const to = Math.min(from + agentLimits.logReadBytes, end);
    for (const _newline of newlinesIn(file, [[from, to]])) lines += 1;
    looked += to - from;
  }
  return every === agentLimits.logReadBytes ? lines : Math.round((lines * end) / looked);
}

/** C3. */
function spansOf(size: number, bytesMax: number): readonly (readonly [number, number])[] {
  if (size <= agentLimits.logScanBytesMax) return [[0, size]];
  return [
    [0, bytesMax],
    [size - agentLimits.logScanBytesMax + bytesMax, size],
  ];
}

function* newlinesIn(file: number, spans: readonly (readonly [number, number])[]): Generator<number> {
  const block = Buffer.allocUnsafe(agentLimits.logReadBytes);
  for (const [from, to] of spans) {
    for (let position = from; position < to;) {
      const length = fs.readSync(file, block, 0, Math.min(block.length, to - position), position);
      if (length === 0) return;
      const bytes = block.subarray(0, length);
      for (let at = bytes.indexOf(newline); at !== -1; at = bytes.indexOf(newline, at + 1)) {
        yield position + at;
      }
      position += length;
    }
  }
}

/** Lines that stay, a few together. */
class Groups {
  readonly #file: number;
  readonly #groupBytes: number;
  readonly #lineBytesMax: number;
  readonly #groups: Group[] = [];

  constructor(file: number, bytesMax: number) {
    this.#file = file;
    this.#groupBytes = bytesMax / groupsPerBound;
    this.#lineBytesMax = Math.max(cutMark.length * 2, Math.min(agentLimits.logLineBytesMax, bytesMax / 4));
  }

  get bytes(): number {
    return this.#groups.reduce((sum, group) => sum + group.bytes, 0);
  }

  get ranges(): readonly KeptRange[] {
    return this.#groups.flatMap((group) => group.ranges);
  }

  add({
    from,
    to,
    isWhole,
  }: {
    readonly from: number;
    readonly to: number;
    readonly isWhole: boolean;
  }): void {
    let group = this.#groups.at(-1);
    if (group === undefined || group.bytes >= this.#groupBytes) {
      group = { ranges: [], bytes: 0, lines: 0 };
      this.#groups.push(group);
    }
    if (isWhole) group.lines += 1;
    if (to - from <= this.#lineBytesMax + 1) return keep(group, { from, to, isCut: false });
    const cutAt = characterStart(this.#file, from + Math.floor(this.#lineBytesMax) - cutMark.length); // C1
    keep(group, { from, to: cutAt, isCut: true });
    if (isWhole) keep(group, { from: to - 1, to, isCut: false });
  }

  /** C2. Answers how many lines went. */
  dropOldest(bytesMax: number): number {
    let { bytes } = this;
    let lines = 0;
    let count = 0;
    for (const group of this.#groups.slice(0, -1)) {
      if (bytes <= bytesMax) break;
      bytes -= group.bytes;
      lines += group.lines;
      count += 1;
    }
    this.#groups.splice(0, count);
    return lines;
  }
}

function keep(group: Group, range: KeptRange): void {
  const last = group.ranges.at(-1);
  group.bytes += lengthOf(range);
  if (last?.to !== range.from || last.isCut) group.ranges.push(range);
  else group.ranges.splice(-1, 1, { ...range, from: last.from });
}

/** `offset`, or the start of the UTF-8 character within which it stands. */
function characterStart(file: number, offset: number): number {
  const bytes = Buffer.alloc(4);
  const from = Math.max(0, offset - 3);
  fs.readSync(file, bytes, 0, offset - from + 1, from);
  for (let at = offset; at >= from; at -= 1) if (((bytes[at - from] ?? 0) & 0xc0) !== 0x80) return at;
  return offset;
}

/**
 * Moves what stays to the front, and what writers add meanwhile, up to `bytesMax` of it, behind that. Answers how much there is
 * then. The caller cuts the file there.
 */
export function moveToFront(file: number, { kept, size }: CutPlan, bytesMax: number): number {
  const block = Buffer.allocUnsafe(agentLimits.logReadBytes);
  let end = 0;
  const move = (from: number, to: number): number => {
    let moved = 0;
    while (from + moved < to) {
      const length = fs.readSync(file, block, 0, Math.min(block.length, to - from - moved), from + moved);
      if (length === 0) break;
      fs.writeSync(file, block, 0, length, end);
      moved += length;
      end += length;
    }
    return moved;
  };
  for (const { from, to, isCut } of kept) {
    if (from === end) end = to;
    else move(from, to);
    if (isCut) end += fs.writeSync(file, cutMark, end);
  }
  move(size, size + bytesMax);
  return end;
}
