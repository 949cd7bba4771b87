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
}

const secondOf = (time: string): number => Math.floor(Date.parse(time) / 1_000) || 0;

/** Each is a frame, or a line if the container has a terminal: `2026-12-22T12:20:47.411532077Z TEXT`. */
export const entriesOfStream = (stream: Readable, hasTerminal: boolean): AsyncGenerator<Batch> =>
  hasTerminal ? entriesOfLines(stream) : entriesOfFrames(stream);

async function* entriesOfFrames(stream: Readable): AsyncGenerator<Batch> {
  const frames = new Frames();
  for await (const piece of stream)
    yield { entries: frames.push(piece as Buffer).map(({ data }) => entryOf(data)) };
}

function entryOf(data: Buffer): Entry {
  const end = data.indexOf(' ');
  return { second: secondOf(data.toString('latin1', 0, end)), text: data.subarray(end + 1) };
}

/** A longer line is cut. */
const lineCharsMax = 1_024 ** 2;

const batchOf = (lines: readonly string[]): Batch => ({
  entries: lines.map((line) => entryOf(Buffer.from(line, 'latin1'))),
});

async function* entriesOfLines(stream: Readable): AsyncGenerator<Batch> {
  let rest = '';
  for await (const piece of stream) {
    const lines = (rest + (piece as Buffer).toString('latin1')).split('\n');
    rest = (lines.pop() ?? '').slice(0, lineCharsMax);
    yield batchOf(lines.map((line) => `${line}\n`));
  }
  if (rest !== '') yield batchOf([rest]);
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

/** The length of a timestamp such as `2026-12-22T12:20:47`. */
const secondChars = 19;

/** `TIME STREAM F TEXT`: a whole line, or the end of one; with P instead of F, more of the line follows. */
function parseLines(bytes: Buffer): readonly Entry[] {
  const entries: Entry[] = [];
  let secondAt = 0;
  let second = secondOf(bytes.toString('latin1', 0, bytes.indexOf(' ')));
  for (let at = 0; at < bytes.length;) {
    const end = bytes.indexOf('\n', at) + 1;
    const timeEnd = bytes.indexOf(' ', at);
    const kindAt = bytes.indexOf(' ', timeEnd + 1) + 1;
    const isWhole = bytes[kindAt] === 'F'.charCodeAt(0);
    const text = bytes.subarray(kindAt + 2, isWhole ? end : end - 1);
    // Neighbours mostly have the same second, and parsing takes most of the time.
    if (bytes.compare(bytes, at, at + secondChars, secondAt, secondAt + secondChars) !== 0) {
      second = secondOf(bytes.toString('latin1', at, timeEnd));
      secondAt = at;
    }
    entries.push({ second, text });
    at = end;
  }
  return entries;
}
