// Reads a container's log entries (timestamped lines, or parts of long lines) from the engine. That is for an agent that may not read
// the engine's files (log-files.ts).

import type { Readable } from 'node:stream';
import { Frames } from './frames.ts';

export interface Entry {
  /** Since 1970. Only from the engine, which seeks by it. */
  readonly second?: number;
  readonly text: Buffer;
}

/** Where in a file entries end. */
export interface FilePlace {
  readonly inode: number;
  readonly offset: number;
}

export interface Batch {
  readonly entries: readonly Entry[];
  /** Only for entries from a file. */
  readonly place?: FilePlace;
  /** Only from the engine: the last entry, with its timestamp. */
  readonly lastLine?: Buffer | undefined;
}

const space = 0x20;
/** The length of a timestamp such as `2026-12-22T12:20:47`. */
const secondChars = 19;

/** Reads the second of the timestamp at an offset. Neighbours mostly have the same one, and parsing takes most of the time. */
function createSecondReader(): (bytes: Buffer, at: number) => number {
  let known = '';
  let second = 0;
  return (bytes, at) => {
    const start = bytes.toString('latin1', at, at + secondChars);
    if (start !== known)
      second = Math.floor(Date.parse(bytes.toString('latin1', at, bytes.indexOf(space, at))) / 1_000) || 0;
    known = start;
    return second;
  };
}

/** Each is a frame, or a line if the container has a terminal: `2026-12-22T12:20:47.411532077Z TEXT`. */
export const entriesOfStream = (stream: Readable, hasTerminal: boolean): AsyncGenerator<Batch> =>
  hasTerminal ? entriesOfLines(stream) : entriesOfFrames(stream);

async function* entriesOfFrames(stream: Readable): AsyncGenerator<Batch> {
  const frames = new Frames();
  for await (const piece of stream) yield batchOf(frames.push(piece as Buffer).map(({ data }) => data));
}

function batchOf(lines: readonly Buffer[]): Batch {
  const secondAt = createSecondReader();
  return {
    entries: lines.map((line) => ({
      second: secondAt(line, 0),
      text: line.subarray(line.indexOf(space) + 1),
    })),
    lastLine: lines.at(-1),
  };
}

/** A longer line is cut. */
const lineCharsMax = 1_024 ** 2;

async function* entriesOfLines(stream: Readable): AsyncGenerator<Batch> {
  let rest = '';
  for await (const piece of stream) {
    const lines = (rest + (piece as Buffer).toString('latin1')).split('\n');
    rest = (lines.pop() ?? '').slice(0, lineCharsMax);
    yield batchOf(lines.map((line) => Buffer.from(`${line}\n`, 'latin1')));
  }
  if (rest !== '') yield batchOf([Buffer.from(rest, 'latin1')]);
}
