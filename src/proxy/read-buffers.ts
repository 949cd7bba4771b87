// Reusable buffers for the responses of local replicas.
//
// Node allocates 64 KiB for each read, and only the garbage collector frees them. Large responses then cause frequent collections,
// after which the allocator returns the memory to the kernel, and the next reads fault it in again.
//
// A reader owns the chunks that it gets, as with any socket. Recycling them is optional.

import type { OnReadOpts } from 'node:net';

const KiB = 1_024;
const readBytesMax = 128 * KiB;
/** Smaller chunks are cheap to allocate. */
const pooledBytesMin = 16 * KiB;
/** For each size. */
const freeMax = 256;

/** All sockets read into it. */
const scratch = Buffer.allocUnsafeSlow(readBytesMax);
const inUse = new WeakSet<ArrayBufferLike>();
/** By size, a power of two. The references are weak, so that the memory of a burst is collected. */
const free = new Map<number, WeakRef<ArrayBufferLike[]>>();

/** The `onread` option of a socket. `push` adds a chunk to its stream, and returns false on backpressure. */
export const pooledReads = (push: (chunk: Buffer) => boolean): OnReadOpts => ({
  buffer: scratch,
  callback(length) {
    const chunk = allocate(length);
    scratch.copy(chunk, 0, 0, length);
    return push(chunk);
  },
});

/** Returns a function that recycles the whole chunk of which `part` is a view. Undefined if that chunk is not pooled. */
export function recyclerOf(part: Buffer | undefined): (() => void) | undefined {
  if (part === undefined || !inUse.delete(part.buffer)) return undefined;
  return () => {
    const blocks = freeBlocks(part.buffer.byteLength);
    if (blocks.length < freeMax) blocks.push(part.buffer);
  };
}

function allocate(length: number): Buffer {
  if (length < pooledBytesMin) return Buffer.allocUnsafeSlow(length);
  const size = 2 ** Math.ceil(Math.log2(length));
  const block = freeBlocks(size).pop() ?? Buffer.allocUnsafeSlow(size).buffer;
  inUse.add(block);
  return Buffer.from(block, 0, length);
}

function freeBlocks(size: number): ArrayBufferLike[] {
  let blocks = free.get(size)?.deref();
  if (blocks === undefined) free.set(size, new WeakRef((blocks = [])));
  return blocks;
}
