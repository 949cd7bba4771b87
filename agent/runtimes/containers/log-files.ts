// Reads a container's log entries from the files of its engine.
//
// The API is not enough. Both engines read their files more slowly than they write them, and skip unsent entries when they rotate one.
// That leaves gaps in the log of a busy program.

import { fstatSync, type Stats, statSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { dirname } from 'node:path';
import { parseJson } from '../../../src/lib/json.ts';
import { Poller } from '../../logs/poller.ts';
import { type Batch, createSecondReader, type Entry, type FilePlace } from './log-entries.ts';

const space = 0x20;
const newline = 0x0a;
/** Interval for polling a file that changes. */
const pollMs = 200;
/** Read sizes. The larger is for a backlog. It holds any line, and still lets the readers of the log take turns with the copy. */
const pieceBytes = { few: 16 * 1_024, many: 256 * 1_024 };

/** Undefined for a moment while Docker rotates the file. */
const inodeOf = (path: string): number | undefined => statSync(path, { throwIfNoEntry: false })?.ino;

export const endOf = ({ ino, birthtimeMs, size }: Stats): FilePlace => ({
  inode: ino,
  bornMs: Math.floor(birthtimeMs),
  offset: size,
});

const isInSameFile = (place: FilePlace | undefined, { inode, bornMs }: FilePlace): place is FilePlace =>
  place?.inode === inode && (place.bornMs ?? bornMs) === bornMs;

/**
 * The entries after `start`, or all if `start` is in a file that is gone. Without `signal` it ends with the current content. With it,
 * it follows the file across rotations until aborted, and then still reads the open file to its end.
 */
export async function* entriesOfFile(
  path: string,
  start: FilePlace | undefined,
  signal?: AbortSignal,
): AsyncGenerator<Batch> {
  const parse = path.endsWith('-json.log') ? parseDockerLines : parsePodmanLines;
  let file = await openEither(path, () => !isInSameFile(start, endOf(statSync(path))));
  try {
    for (let from = start; ; from = undefined) {
      const end = endOf(await file.stat());
      const place = { ...end, offset: isInSameFile(from, end) ? from.offset : 0 };
      for await (const { lines, offset } of linesOf(file, path, place, signal))
        yield { entries: parse(lines), place: { ...place, offset } };
      if (inodeOf(path) === end.inode || signal?.aborted === true) return;
      const next = await openEither(path, (inode) => inode !== end.inode); // The open file keeps its inode from being reused.
      await file.close();
      file = next;
    }
  } finally {
    await file.close();
  }
}

/** Opens the previous file if that is unread, or else the current one. Only Docker keeps the previous one. */
async function openEither(path: string, isUnread: (inode: number) => boolean): Promise<FileHandle> {
  const previous = `${path}.1`;
  for (;;) {
    const inode = inodeOf(previous);
    const file = await open(inode !== undefined && isUnread(inode) ? previous : path);
    if (inodeOf(previous) === inode) return file;
    await file.close(); // A rotation came in between.
  }
}

/** The whole lines of one file, and where they end. With `signal`, it waits for more until another file is at `path`. */
async function* linesOf(
  file: FileHandle,
  path: string,
  { inode, offset }: FilePlace,
  signal: AbortSignal | undefined,
): AsyncGenerator<{ readonly lines: Buffer; readonly offset: number }> {
  const few = Buffer.allocUnsafe(pieceBytes.few);
  let piece = few;
  for (;;) {
    // Before the read, which then finds the end.
    const isLast = signal === undefined || signal.aborted || (inodeOf(path) ?? inode) !== inode;
    if (fstatSync(file.fd).size < offset) offset = 0; // A user has emptied it.
    const { bytesRead } = await file.read(piece, 0, piece.length, offset);
    const end = piece.subarray(0, bytesRead).lastIndexOf(newline) + 1;
    const readTo = offset + bytesRead;
    // Neither engine writes lines of this size, so the file is damaged.
    offset += end === 0 && bytesRead === pieceBytes.many ? bytesRead : end;
    if (end > 0) yield { lines: piece.subarray(0, end), offset };
    const isFull = bytesRead === piece.length;
    piece = isFull ? Buffer.allocUnsafe(pieceBytes.many) : few;
    if (isFull) continue;
    if (isLast) return;
    await untilChanged(path, { inode, offset: readTo }, signal);
  }
}

/** Resolves when the file no longer ends at `end`, or when `signal` aborts. */
function untilChanged(path: string, end: FilePlace, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const finish = (): void => {
      signal.removeEventListener('abort', finish);
      queueMicrotask(() => poller.close());
      resolve();
    };
    const poller = new Poller(dirname(path), pollMs, () => {
      if (!endsAt(path, end)) finish();
      return false;
    });
    if (signal.aborted) finish();
    else signal.addEventListener('abort', finish);
  });
}

function endsAt(path: string, { inode, offset }: FilePlace): boolean {
  try {
    const { ino, size } = statSync(path);
    return ino === inode && size === offset;
  } catch {
    return false;
  }
}

/** One JSON object for each entry. A power cut may leave a damaged line, which is skipped. */
function parseDockerLines(bytes: Buffer): readonly Entry[] {
  const entries: Entry[] = [];
  const secondOf = createSecondReader();
  for (const line of bytes.toString('utf8', 0, bytes.length - 1).split('\n')) {
    const entry = parseJson(line) as { readonly log?: string; readonly time: string } | undefined;
    if (entry?.log !== undefined)
      entries.push({ second: secondOf(entry.time), text: Buffer.from(entry.log) });
  }
  return entries;
}

/** `TIME STREAM F TEXT`: a whole line, or the end of one; with P instead of F, more of the line follows. */
function parsePodmanLines(bytes: Buffer): readonly Entry[] {
  const entries: Entry[] = [];
  const secondOf = createSecondReader();
  for (let at = 0; at < bytes.length;) {
    const end = bytes.indexOf(newline, at) + 1;
    const timeEnd = bytes.indexOf(space, at);
    const kindAt = bytes.indexOf(space, timeEnd + 1) + 1;
    const isWhole = bytes[kindAt] === 'F'.charCodeAt(0);
    const text = bytes.subarray(kindAt + 2, isWhole ? end : end - 1);
    entries.push({ second: secondOf(bytes.toString('latin1', at, timeEnd)), text });
    at = end;
  }
  return entries;
}
