// Streams the blocks of a tar file, reading files on demand.

import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { type DirectoryEntry, versionOf } from './directory-entries.ts';
import { gathered } from './gathered.ts';
import { blockBytes, encodeHeader, paddedBytes } from './tar-header.ts';
import { TimeSlices } from './time-slices.ts';

/** Bytes of a file that are read at once. */
const partBytes = 256 * 1024;

/** The archive of `entries` from `offset` on. Throws `CONFLICT` when a file is no longer as listed. */
export const archiveOf = (
  entries: readonly DirectoryEntry[],
  { offset, remedy = 'Try again.' }: { readonly offset: number; readonly remedy?: string | undefined },
): AsyncGenerator<Uint8Array, void, undefined> => gathered(inSlices(partsFrom(entries, offset, remedy)));

async function* inSlices(parts: Iterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
  const slices = new TimeSlices();
  for (const part of parts) {
    yield part;
    if (slices.isOver) await slices.next();
  }
}

/** The size of an entry's header and padded content. */
export const lengthOf = (entry: DirectoryEntry): number =>
  encodeHeader(entry).length + paddedBytes(entry.bytes);

function* partsFrom(
  entries: readonly DirectoryEntry[],
  offset: number,
  remedy: string,
): Generator<Uint8Array, void, undefined> {
  let before = offset;
  for (const entry of entries) {
    const length = lengthOf(entry);
    if (before >= length) {
      before -= length;
      continue;
    }
    for (const part of blocksOf(entry, remedy)) {
      if (before < part.length) yield part.subarray(before);
      before = Math.max(0, before - part.length);
    }
  }
  yield Buffer.alloc(2 * blockBytes).subarray(before);
}

function* blocksOf(entry: DirectoryEntry, remedy: string): Generator<Uint8Array, void, undefined> {
  const { kind, file, bytes, version } = entry;
  yield encodeHeader(entry);
  if (kind !== 'file') return;
  const descriptor = opened(file, remedy);
  try {
    for (let at = 0; at < bytes;) {
      const part = Buffer.allocUnsafe(Math.min(partBytes, bytes - at));
      const count = readSync(descriptor, part, 0, part.length, at);
      if (count === 0) throw changed(file, remedy);
      yield part.subarray(0, count);
      at += count;
    }
    if (versionOf(fstatSync(descriptor)) !== version) throw changed(file, remedy);
  } finally {
    closeSync(descriptor);
  }
  yield Buffer.alloc(paddedBytes(bytes) - bytes);
}

function opened(file: string, remedy: string): number {
  try {
    return openSync(file, 'r');
  } catch (error) {
    const isGone = error instanceof Error && 'code' in error && error.code === 'ENOENT';
    throw isGone
      ? changed(file, remedy)
      : new OrionError('USAGE', `cannot read ${file}: ${messageOf(error)}`);
  }
}

const changed = (file: string, remedy: string): OrionError =>
  new OrionError('CONFLICT', `${file} changed while it was packed. ${remedy}`);
