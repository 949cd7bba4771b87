// Appends whose commands travel in one run of bytes.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { asIndex, asStoreId, asTerm, type Entry, type EntryPayload } from '../../raft/types.ts';
import type { PeerMessage } from '../../src/peer/ports.ts';
import { encodeFrame, FrameDecoder } from '../../src/transport/frames.ts';
import { inProtocol, parsePeerMessage } from '../../src/transport/wire.ts';

const command = (data: Uint8Array): EntryPayload => ({ kind: 'command', data });
const entriesOf = (payloads: readonly EntryPayload[]): Entry[] =>
  payloads.map((payload, at) => ({
    index: asIndex(8 + at),
    term: asTerm(2 ** 40 + at),
    time: 17.5,
    payload,
  }));

function append(entries: readonly Entry[]): PeerMessage {
  const ends = { from: asStoreId('a'), to: asStoreId('b'), term: asTerm(3) };
  const places = { previousIndex: asIndex(7), previousTerm: asTerm(2), commit: asIndex(5) };
  return { kind: 'raft', message: { kind: 'appendRequest', ...ends, ...places, entries } };
}

function received(value: unknown): unknown {
  const decoder = new FrameDecoder();
  decoder.push(Buffer.from(encodeFrame(value)));
  const decoded = decoder.next();
  return decoded.kind === 'frame' ? parsePeerMessage(decoded.value) : decoded;
}

test('an append arrives as it was sent, whatever its entries, and so do its beginning and its end', () => {
  const payload = fc.oneof(
    { weight: 9, arbitrary: fc.uint8Array().map(command) },
    { weight: 1, arbitrary: fc.constant<EntryPayload>({ kind: 'noop' }) },
  );
  fc.assert(
    fc.property(fc.array(payload), (payloads) => {
      const entries = entriesOf(payloads);
      for (const some of [entries, entries, entries.slice(0, -1), entriesOf(payloads.slice(1))])
        expect(received(inProtocol(append(some), 7))).toEqual(append(some));
    }),
  );
});

test('only a peer of protocol 7 gets packed entries', () => {
  const message = append(entriesOf([command(Uint8Array.of(1))]));
  expect(inProtocol(message, 6)).toBe(message);
  expect(inProtocol(message, 7)).toMatchObject({ kind: 'append' });
});

test('entries that are cut short, or whose term or time is no number, are no message', () => {
  const packed = inProtocol(append(entriesOf([command(Uint8Array.of(1, 2, 3))])), 7) as { entries: Buffer };
  const bent = [4, 12].map((at) => Buffer.from(packed.entries).fill(0xff, at, at + 8));
  const cut = Array.from({ length: packed.entries.length - 1 }, (_, i) => packed.entries.subarray(0, i + 1));
  for (const entries of [...bent, ...cut, 'text', undefined])
    expect(received({ ...packed, entries })).toBeUndefined();
});
