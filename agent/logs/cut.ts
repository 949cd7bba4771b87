// Shortens an oversized log file: plans which parts to keep, then moves them to the front of the same file in bounded chunks.
//
// C1. Overlong lines are truncated and marked first, so one endless line displaces no other.
// C2. If that is not enough, the oldest lines are dropped until the file is half full.
// C3. At most `logScanBytesMax` are read. A file that grew beyond that while no agent ran loses its middle, whose lines are not
//     counted.
// C4. After a flood, only the tail is scanned line by line, if it fills half the file. Earlier lines are counted by sampling, to
//     keep the agent responsive.

import * as fs from 'node:fs';
import { agentLimits } from '../limits.ts';

/** Marks the end of a truncated line. */
export const cutMark = ' [...] (too long, cut)';

const newline = 0x0a;
/** C4: the fraction of the limit that is scanned. More than half, since lines are dropped in groups. */
const floodPart = 5 / 8;
const countedBytesMax = 2 * 1024 * 1024;
/** Lines are dropped in groups of this fraction of the limit. */
const groupsPerBound = 64;

/** A range `[from, to)` to keep. The mark is appended if it is the start of a truncated line. */
export interface KeptRange {
  readonly from: number;
  readonly to: number;
  readonly isCut: boolean;
}

export interface CutPlan {
  /** In file order. Anything written after `size` in the meantime is kept too. */
  readonly kept: readonly KeptRange[];
  readonly size: number;
  /** The number of lines before the first kept one. */
  readonly linesGone: number;
}

interface Group {
  readonly ranges: { readonly from: number; to: number; isCut: boolean }[];
  bytes: number;
  lines: number;
}

export const lengthOf = ({ from, to, isCut }: KeptRange): number => to - from + (isCut ? cutMark.length : 0);

/** Plans the cut for the first `size` bytes of the file. */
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

/** C4. Undefined if the tail is too short once long lines are truncated. */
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

/** The ranges to read. A file that is too large to scan loses its middle (C3). */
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

/** The kept lines, in groups. */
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

  /** C2. Returns the number of dropped lines. */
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
  if (last?.to !== range.from || last.isCut) return void group.ranges.push({ ...range });
  last.to = range.to;
  last.isCut = range.isCut;
}

/** The start of the UTF-8 character at `offset`. */
function characterStart(file: number, offset: number): number {
  const bytes = Buffer.alloc(4);
  const from = Math.max(0, offset - 3);
  fs.readSync(file, bytes, 0, offset - from + 1, from);
  for (let at = offset; at >= from; at -= 1) if (((bytes[at - from] ?? 0) & 0xc0) !== 0x80) return at;
  return offset;
}

/**
 * Moves the kept ranges to the front, followed by up to `bytesMax` of concurrent output. Returns the size to truncate the file
 * to.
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
