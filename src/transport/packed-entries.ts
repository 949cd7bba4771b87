// The entries of an append in one run of bytes, from protocol version 7 on. As msgpack, each entry is two maps, which the leader
// would encode again for each follower.
// Each entry: u32 bytes of data, f64 term, f64 time, data; little endian. Only commands are packed: the other kinds are rare.

import { asIndex, asTerm, type Entry } from '../../raft/types.ts';
import { isCount } from './shapes.ts';

const headBytes = 20;

/** The followers get the same entries, one after the other. Larger ones are not kept. */
let last: { readonly first: Entry; readonly final: Entry; readonly bytes: Uint8Array } | undefined;
const keptBytesMax = 256 * 1024;

/** Undefined unless all are commands, and there is one. */
export function packEntries(entries: readonly Entry[]): Uint8Array | undefined {
  const first = entries[0];
  const final = entries.at(-1);
  if (first === undefined || final === undefined) return undefined;
  if (last?.first === first && last.final === final) return last.bytes;
  let length = 0;
  for (const { payload } of entries) {
    if (payload.kind !== 'command') return undefined;
    length += headBytes + payload.data.length;
  }
  const bytes = Buffer.allocUnsafe(length);
  let at = 0;
  for (const { term, time, payload } of entries) {
    if (payload.kind !== 'command') continue;
    bytes.writeUInt32LE(payload.data.length, at);
    bytes.writeDoubleLE(term, at + 4);
    bytes.writeDoubleLE(time, at + 12);
    bytes.set(payload.data, at + headBytes);
    at += headBytes + payload.data.length;
  }
  last = length <= keptBytesMax ? { first, final, bytes } : undefined;
  return bytes;
}

/** The entries behind `previousIndex`, whose data are views of `bytes`; undefined if they are malformed. */
export function unpackEntries(bytes: Uint8Array, previousIndex: number): readonly Entry[] | undefined {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const entries: Entry[] = [];
  for (let at = 0; at < bytes.length;) {
    if (at + headBytes > bytes.length) return undefined;
    const end = at + headBytes + view.getUint32(at, true);
    const term = view.getFloat64(at + 4, true);
    const time = view.getFloat64(at + 12, true);
    const index = previousIndex + entries.length + 1;
    if (end > bytes.length || !isCount(index) || !isCount(term) || !Number.isFinite(time)) return undefined;
    const payload = { kind: 'command', data: bytes.subarray(at + headBytes, end) } as const;
    entries.push({ index: asIndex(index), term: asTerm(term), time, payload });
    at = end;
  }
  return entries;
}
