// Reads a container's log entries (timestamped lines, or parts of long lines) from the engine or from Podman's log file.
//
// The engine alone is not enough: Podman loses unsent entries when it rotates the file, which leaves gaps in the log of a busy
// program.

import { statSync } from 'node:fs';
import { open } from 'node:fs/promises';
import type { Readable } from 'node:stream';
import { unrefClock } from '../../../src/lib/clock.ts';
import { sleep } from '../../../src/lib/until.ts';
import { Frames } from './frames.ts';

export interface Entry {
  /** Since 1970. */
  readonly second: number;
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
const newline = 0x0a;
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

/** Interval for polling a file. */
const pollMs = 200;
/** Read sizes. The larger is for a backlog, since Podman will soon rotate the file. */
const pieceBytes = { few: 16 * 1_024, many: 4 * 1_024 ** 2 };

/**
 * The entries after `start`, or all if `start` is in an older file. Without `signal` it ends with the current content. With it,
 * it follows the file across rotations until aborted.
 */
export async function* entriesOfFile(
  path: string,
  start: FilePlace | undefined,
  signal?: AbortSignal,
): AsyncGenerator<Batch> {
  for (;;) {
    const file = await open(path);
    try {
      const { ino: inode } = await file.stat();
      const few = Buffer.allocUnsafe(pieceBytes.few);
      let piece = few;
      let offset = start?.inode === inode ? start.offset : 0;
      let isReplaced = false;
      for (;;) {
        const { bytesRead } = await file.read(piece, 0, piece.length, offset);
        const end = piece.subarray(0, bytesRead).lastIndexOf('\n') + 1;
        if (end > 0) {
          offset += end;
          yield { entries: parseLines(piece.subarray(0, end)), place: { inode, offset } };
        }
        const isFull = bytesRead === piece.length;
        piece = isFull ? Buffer.allocUnsafe(pieceBytes.many) : few;
        if (end > 0 || isFull) continue;
        if (signal === undefined || signal.aborted) return;
        if (isReplaced) break; // The old file was read to its end after the new one appeared.
        isReplaced = statSync(path).ino !== inode;
        if (!isReplaced) await untilChanged(path, { inode, offset: offset + bytesRead }, signal);
      }
    } finally {
      await file.close();
    }
  }
}

/**
 * Resolves when the file no longer ends at `end`. A poll needs no thread, and those of all containers share one wake-up of the agent,
 * so a quiet container costs little.
 */
async function untilChanged(path: string, end: FilePlace, signal: AbortSignal): Promise<void> {
  for (;;) {
    await sleep(pollMs - (Date.now() % pollMs), { signal, clock: unrefClock });
    const { ino, size } = statSync(path);
    if (ino !== end.inode || size !== end.offset) return;
  }
}

/** `TIME STREAM F TEXT`: a whole line, or the end of one; with P instead of F, more of the line follows. */
function parseLines(bytes: Buffer): readonly Entry[] {
  const entries: Entry[] = [];
  const secondAt = createSecondReader();
  for (let at = 0; at < bytes.length;) {
    const end = bytes.indexOf(newline, at) + 1;
    const timeEnd = bytes.indexOf(space, at);
    const kindAt = bytes.indexOf(space, timeEnd + 1) + 1;
    const isWhole = bytes[kindAt] === 'F'.charCodeAt(0);
    const text = bytes.subarray(kindAt + 2, isWhole ? end : end - 1);
    entries.push({ second: secondAt(bytes, at), text });
    at = end;
  }
  return entries;
}
