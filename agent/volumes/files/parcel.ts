// A *parcel* carries a file or directory from one node to another: the changes that would create it in an
// empty volume (copier/changes.ts), as frames. It counts only if an empty frame ends it.

import { zeroBlock } from '../copier/blocks.ts';
import { type Change, decodeChange, encodeChange } from '../copier/changes.ts';
import type { Entry } from '../copier/entry.ts';
import { FrameBuffer, FrameParser, headerBytes } from '../copier/frames.ts';
import type { Source } from './sources.ts';

export const parcelEnd: Buffer = Buffer.alloc(headerBytes);

export const isHole = (data: Buffer): boolean => data.equals(zeroBlock.subarray(0, data.length));

/** Leaves out FIFOs, which have no content. */
export async function* changesOf(source: Source, entries: AsyncIterable<Entry>): AsyncGenerator<Change> {
  for await (const entry of entries) {
    if (entry.kind === 'fifo') continue;
    yield { kind: 'put', entry: entry.kind === 'file' ? { ...entry, target: '' } : entry, isNew: true };
    if (entry.kind !== 'file') continue;
    let block = 0;
    for await (const data of source.blocksOf(entry)) {
      if (!isHole(data)) yield { kind: 'block', block, data };
      block += 1;
    }
  }
}

/** All but {@link parcelEnd}. Each part is valid until the next. */
export async function* packParcel(source: Source, path: string): AsyncGenerator<Buffer> {
  const frames = new FrameBuffer();
  for await (const change of changesOf(source, source.subtreeWithParents(path))) {
    frames.add(...encodeChange(change));
    if (frames.isFull) yield frames.take();
  }
  yield frames.take();
}

export async function* unpackParcel(input: AsyncIterable<Buffer>): AsyncGenerator<Change> {
  const parser = new FrameParser();
  for await (const chunk of input) {
    parser.push(chunk);
    for (let body = parser.next(); body !== undefined; body = parser.next()) {
      if (body.length === 0) return;
      yield decodeChange(body);
    }
  }
  throw new Error('The transfer was interrupted.');
}
