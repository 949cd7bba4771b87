// Reads a container's log entries (timestamped lines, or parts of long lines) from the engine. That is for an agent that may not read
// the engine's files (log-files.ts).

import type { Readable } from 'node:stream';
import { Frames } from './frames.ts';

export interface Entry {
  /** Since 1970. */
  readonly second: number;
  readonly text: Buffer;
}

/** Where in a file entries end. */
export interface FilePlace {
  readonly inode: number;
  /** When the file was created, since a later one may get its inode. */
  readonly bornMs?: number;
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

/** Reads the second of a timestamp. Neighbours mostly have the same one, and parsing takes most of the time. */
export function createSecondReader(): (time: string) => number {
  let known: string | undefined;
  let second = 0;
  return (time) => {
    const start = time.slice(0, secondChars);
    if (start !== known) second = Math.floor(Date.parse(time) / 1_000) || 0;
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
  const secondOf = createSecondReader();
  return {
    entries: lines.map((line) => {
      const timeEnd = line.indexOf(space);
      return { second: secondOf(line.toString('latin1', 0, timeEnd)), text: line.subarray(timeEnd + 1) };
    }),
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
