// The changes that turn one tree into another, and their binary form. The owner produces them (differ.ts),
// and a holder applies them to its index (merger.ts) and its files (applier.ts).
//
// The changes of one pass are in the order of their paths, and name each path once. Each follows a `put` of
// all its parent directories, which restores their times.

import { unreachable } from '../../../src/lib/assert.ts';
import { OrionError } from '../../../src/lib/errors.ts';
import { decodeEntry, encodeEntry, type Entry, noBytes, quotePath } from './entry.ts';
import { copierLimits } from './limits.ts';

export type Change =
  /** Sets the metadata, and the size of a file. With `isNew`, it first replaces whatever has that path. */
  | {
      readonly kind: 'put';
      readonly entry: Entry;
      readonly isNew: boolean;
      /** A *move*: the new file starts with the content that this path had before the pass. */
      readonly from?: string;
    }
  /** Of the file that was put last. Empty `data` stands for zeros. With `pages`, it is a patch (pages.ts). */
  | { readonly kind: 'block'; readonly block: number; readonly data: Buffer; readonly pages?: number }
  | { readonly kind: 'remove'; readonly path: string };

const tags = { put: 1, putNew: 2, block: 3, remove: 4, move: 5, patch: 6 } as const;

/** The parts of its body, which share the data of a block. */
export function encodeChange(change: Change): Buffer[] {
  switch (change.kind) {
    case 'put': {
      const { entry, isNew, from } = change;
      const tag = from === undefined ? (isNew ? tags.putNew : tags.put) : tags.move;
      return [Buffer.of(tag), encodeEntry({ ...entry, target: from ?? entry.target, hashes: noBytes })];
    }
    case 'block': {
      const head = Buffer.allocUnsafe(5);
      head.writeUInt8(change.pages === undefined ? tags.block : tags.patch, 0);
      head.writeUInt32LE(change.block, 1);
      return change.pages === undefined ? [head, change.data] : [head, Buffer.of(change.pages), change.data];
    }
    case 'remove':
      return [Buffer.of(tags.remove), Buffer.from(change.path, 'latin1')];
    default:
      return unreachable(change);
  }
}

/** Throws MALFORMED, also for a path that could leave the tree. */
export function decodeChange(body: Buffer): Change {
  switch (body[0]) {
    case tags.put:
    case tags.move:
    case tags.putNew: {
      const entry = decodeEntry(body.subarray(1));
      assertValidEntry(entry);
      if (body[0] !== tags.move) return { kind: 'put', entry, isNew: body[0] === tags.putNew };
      if (entry.kind !== 'file')
        throw new OrionError('MALFORMED', `invalid move to ${quotePath(entry.path)}`);
      return { kind: 'put', entry: { ...entry, target: '' }, isNew: true, from: validate(entry.target) };
    }
    case tags.block:
      return { kind: 'block', block: body.readUInt32LE(1), data: body.subarray(5) };
    case tags.patch:
      return { kind: 'block', block: body.readUInt32LE(1), pages: body.readUInt8(5), data: body.subarray(6) };
    case tags.remove:
      return { kind: 'remove', path: validate(body.toString('latin1', 1)) };
    default:
      throw new OrionError('MALFORMED', 'unknown kind of change');
  }
}

/** Throws MALFORMED, also for a path that could leave the tree. */
export function assertValidEntry(entry: Entry): void {
  if (entry.path !== '' || entry.kind !== 'directory') validate(entry.path);
  if (entry.kind === 'link') validate(entry.target);
  if (!isCopyable(entry.size)) throw new OrionError('MALFORMED', `invalid size of ${quotePath(entry.path)}`);
}

export function assertCopyable({ path, size }: Entry): void {
  if (!isCopyable(size))
    throw new OrionError('TOO_LARGE', `${quotePath(path)} is larger than 1 TiB; exclude it`);
}

const isCopyable = (size: number): boolean =>
  Number.isInteger(size) && size >= 0 && size <= copierLimits.fileBytesMax;

const isName = (name: string): boolean => !['', '.', '..'].includes(name) && !name.includes('/');

function validate(path: string): string {
  const [root, ...names] = path.split('\0');
  if (root === '' && names.length > 0 && names.every(isName)) return path;
  throw new OrionError('MALFORMED', `invalid path ${quotePath(path)}`);
}

/** The disk space that `change` may take. That of a file is mostly in its blocks. */
export function diskBytesFor(change: Change): number {
  if (change.kind === 'block') return change.data.length || copierLimits.blockBytes;
  const isOnlyName =
    change.kind === 'put' &&
    change.entry.kind === 'file' &&
    (change.from !== undefined || change.entry.size === 0);
  return isOnlyName ? 256 : 4_096;
}
