// The Raft messages of every write and read in a fixed layout. As msgpack, each is several maps with the
// ids of both peers, and the leader would encode an append again for each follower.
//
// Payload: the mark of raw bytes (frames.ts), u8 kind, then its numbers as f64. An append continues with its commands, each as u32 bytes of
// data, f64 term, f64 time, data. All are little endian. Sender and receiver are the two ends of the link.
// Other messages, and appends with other kinds of entries, are rare and stay msgpack.

import type { Entry, Message, StoreId } from '../../../raft/types.ts';
import { headerBytes, rawFrame, sealFrame } from './frames.ts';
import { isRaftMessage } from './raft-wire.ts';

type Append = Extract<Message, { kind: 'appendRequest' }>;

const kinds = { append: 0, accepted: 1, heartbeat: 2, heartbeatResponse: 3 } as const;
/** By kind. */
const numberCounts = [4, 3, 3, 4];
const numbersAt = 2;
const entryHeadBytes = 20;

/** Undefined for a message that has no compact form. */
export function compactFrame(message: Message): Uint8Array | undefined {
  const { term } = message;
  switch (message.kind) {
    case 'appendRequest':
      return last !== undefined && isAlike(message, last.append) ? last.frame : appendFrame(message);
    case 'appendResponse':
      if (message.outcome.kind !== 'accepted') return undefined;
      return sealFrame(begin(kinds.accepted, [term, message.impairment, message.outcome.match]));
    case 'heartbeatRequest':
      return sealFrame(begin(kinds.heartbeat, [term, message.round, message.commit]));
    case 'heartbeatResponse': {
      const { round, impairment, full } = message;
      return sealFrame(begin(kinds.heartbeatResponse, [term, round, impairment, Number(full)]));
    }
    default:
      return undefined;
  }
}

function begin(kind: number, numbers: readonly number[], moreBytes = 0): Buffer {
  const frame = rawFrame(numbersAt + 8 * numbers.length + moreBytes);
  let at = frame.writeUInt8(kind, headerBytes + 1);
  for (const number of numbers) at = frame.writeDoubleLE(number, at);
  return frame;
}

/** The followers get the same append, one after the other. A large one is not kept. */
let last: { readonly append: Append; readonly frame: Uint8Array } | undefined;
const keptBytesMax = 256 * 1024;

const isAlike = (a: Append, b: Append): boolean =>
  a.term === b.term &&
  a.previousIndex === b.previousIndex &&
  a.previousTerm === b.previousTerm &&
  a.commit === b.commit &&
  a.entries.length === b.entries.length &&
  a.entries.every((entry, at) => entry === b.entries[at]);

function appendFrame(append: Append): Uint8Array | undefined {
  const { term, previousIndex, previousTerm, commit, entries } = append;
  let bytes = 0;
  for (const { payload } of entries) {
    if (payload.kind !== 'command') return undefined;
    bytes += entryHeadBytes + payload.data.length;
  }
  const frame = begin(kinds.append, [term, previousIndex, previousTerm, commit], bytes);
  let at = frame.length - bytes;
  for (const entry of entries) {
    const { data } = entry.payload as Extract<Entry['payload'], { kind: 'command' }>;
    frame.writeUInt32LE(data.length, at);
    frame.writeDoubleLE(entry.term, at + 4);
    frame.writeDoubleLE(entry.time, at + 12);
    frame.set(data, at + entryHeadBytes);
    at += entryHeadBytes + data.length;
  }
  last = bytes <= keptBytesMax ? { append, frame } : undefined;
  return sealFrame(frame);
}

/** The message in a raw payload; undefined if it is invalid. The data of its entries are views of `bytes`. */
export function parseCompact(bytes: Uint8Array, from: StoreId, to: StoreId): Message | undefined {
  const message = fieldsIn(bytes, from, to);
  return isRaftMessage(message) ? (message as unknown as Message) : undefined;
}

function fieldsIn(bytes: Uint8Array, from: StoreId, to: StoreId): Record<string, unknown> | undefined {
  const kind = bytes[1] ?? -1;
  const end = numbersAt + 8 * (numberCounts[kind] ?? Number.POSITIVE_INFINITY);
  if (kind === kinds.append ? end > bytes.length : end !== bytes.length) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const number = (position: number): number => wholeIfSmall(view.getFloat64(numbersAt + 8 * position, true));
  const [term, second, third] = [number(0), number(1), number(2)];
  switch (kind) {
    case kinds.append: {
      const entries = entriesIn(view, end, second);
      const commit = number(3);
      return {
        kind: 'appendRequest',
        from,
        to,
        term,
        previousIndex: second,
        previousTerm: third,
        entries,
        commit,
      };
    }
    case kinds.accepted: {
      const outcome = { kind: 'accepted', match: third };
      return { kind: 'appendResponse', from, to, term, impairment: second, outcome };
    }
    case kinds.heartbeat:
      return { kind: 'heartbeatRequest', from, to, term, round: second, commit: third };
    default:
      return {
        kind: 'heartbeatResponse',
        from,
        to,
        term,
        impairment: third,
        round: second,
        full: number(3) !== 0,
      };
  }
}

/** The same number. V8 boxes one that was read as f64, and then every field that it is stored in. */
const wholeIfSmall = (number: number): number => ((number | 0) === number ? number | 0 : number);

function entriesIn(view: DataView, from: number, previousIndex: number): readonly object[] | undefined {
  const entries: object[] = [];
  for (let at = from; at < view.byteLength;) {
    const dataAt = at + entryHeadBytes;
    if (dataAt > view.byteLength) return undefined;
    const length = view.getUint32(at, true);
    if (dataAt + length > view.byteLength) return undefined;
    entries.push({
      index: previousIndex + entries.length + 1,
      term: wholeIfSmall(view.getFloat64(at + 4, true)),
      time: view.getFloat64(at + 12, true),
      payload: { kind: 'command', data: new Uint8Array(view.buffer, view.byteOffset + dataAt, length) },
    });
    at = dataAt + length;
  }
  return entries;
}
