// Reads lines from a growing file, forwards or from its end, in bounded chunks.

import * as fs from 'node:fs';
import { agentLimits } from '../limits.ts';
import { cutMark } from './cut.ts';

const newline = 0x0a;

export interface FileLine {
  readonly text: string;
  /** The offset after the line and its newline. */
  readonly end: number;
}

/**
 * The lines in `[from, to)`, each truncated to `logLineBytesMax` and marked if it was longer. An unterminated last line may
 * still grow, so it is included only with `withRest`.
 */
export function* linesOf(
  file: number,
  range: { readonly from: number; readonly to: number; readonly withRest: boolean },
): Generator<FileLine> {
  const block = Buffer.allocUnsafe(agentLimits.logReadBytes);
  let line = new CutLine();
  let position = range.from;
  while (position < range.to) {
    const length = fs.readSync(file, block, 0, Math.min(block.length, range.to - position), position);
    if (length === 0) break;
    const bytes = block.subarray(0, length);
    let start = 0;
    for (let at = bytes.indexOf(newline); at !== -1; at = bytes.indexOf(newline, start)) {
      const end = position + at + 1;
      if (line.length === 0 && at - start <= agentLimits.logLineBytesMax) {
        yield { text: bytes.toString('utf8', start, at), end };
      } else {
        line.add(bytes.subarray(start, at));
        yield { text: line.text(), end };
        line = new CutLine();
      }
      start = at + 1;
    }
    line.add(bytes.subarray(start));
    position += length;
  }
  if (range.withRest && line.length > 0) yield { text: line.text(), end: position };
}

/** Complete lines in the first `end` bytes. */
export function countLines(file: number, end: number): number {
  const block = Buffer.allocUnsafe(agentLimits.logReadBytes);
  let lines = 0;
  for (let position = 0; position < end;) {
    const length = fs.readSync(file, block, 0, Math.min(block.length, end - position), position);
    if (length === 0) break;
    const bytes = block.subarray(0, length);
    for (let at = bytes.indexOf(newline); at !== -1; at = bytes.indexOf(newline, at + 1)) lines += 1;
    position += length;
  }
  return lines;
}

/** Where the last `lines` complete lines before `end` begin; an incomplete one after them is not counted. */
export function offsetOfLast(file: number, lines: number, end: number): number {
  const block = Buffer.allocUnsafe(agentLimits.logReadBytes);
  let found = 0;
  let upTo = end;
  while (upTo > 0) {
    const from = Math.max(0, upTo - block.length);
    const length = fs.readSync(file, block, 0, upTo - from, from);
    for (let i = length - 1; i >= 0; i -= 1) {
      if (block[i] !== newline) continue;
      found += 1;
      if (found > lines) return from + i + 1;
    }
    upTo = from;
  }
  return 0;
}

/** A line that keeps its first bytes only. */
class CutLine {
  readonly #parts: Buffer[] = [];
  length = 0;
  #isCut = false;

  add(part: Buffer): void {
    const kept = part.subarray(0, agentLimits.logLineBytesMax - this.length);
    if (kept.length < part.length) this.#isCut = true;
    if (kept.length === 0) return;
    this.#parts.push(Buffer.from(kept));
    this.length += kept.length;
  }

  text(): string {
    const bytes = Buffer.concat(this.#parts);
    if (!this.#isCut) return bytes.toString('utf8');
    const begun = bytes.subarray(0, agentLimits.logLineBytesMax - cutMark.length);
    return new TextDecoder().decode(begun, { stream: true }) + cutMark; // without half a character
  }
}
