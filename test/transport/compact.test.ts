// Raft messages in their compact form.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { asStoreId, type Message } from '../../raft/types.ts';
import { compactFrame, parseCompact } from '../../src/server/transport/compact.ts';
import { FrameDecoder, headerBytes } from '../../src/server/transport/frames.ts';

const [from, to] = [asStoreId('a'), asStoreId('b')];
const count = fc.oneof(fc.nat(3), fc.maxSafeNat());

const commands = (datas: readonly Uint8Array[]) =>
  datas.map((data, at) => ({
    index: 8 + at,
    term: 2 ** 40 + at,
    time: 17.5,
    payload: { kind: 'command', data },
  }));
const append = (entries: readonly object[], more: object = {}): Message =>
  ({
    kind: 'appendRequest',
    from,
    to,
    term: 3,
    previousIndex: 7,
    previousTerm: 2,
    commit: 5,
    entries,
    ...more,
  }) as never;

function sent(message: Message): unknown {
  const decoder = new FrameDecoder();
  decoder.push(Buffer.from(compactFrame(message) ?? []));
  const decoded = decoder.next();
  return decoded.kind === 'frame' ? parseCompact(decoded.value as Uint8Array, from, to) : decoded;
}

test('answers and heartbeats arrive as they were sent', () => {
  fc.assert(
    fc.property(count, count, count, fc.boolean(), (term, one, other, full) => {
      for (const fields of [
        { kind: 'appendResponse', impairment: one, outcome: { kind: 'accepted', match: other } },
        { kind: 'heartbeatRequest', round: one, commit: other },
        { kind: 'heartbeatResponse', round: one, impairment: other, full },
      ]) {
        const message = { from, to, term, ...fields } as Message;
        expect(sent(message)).toEqual(message);
      }
    }),
  );
});

test('an append arrives as it was sent, also behind one that differs in one part', () => {
  fc.assert(
    fc.property(fc.array(fc.uint8Array()), count, (datas, number) => {
      const entries = commands(datas);
      const others = [
        ...['term', 'previousTerm', 'commit'].map((key) => append(entries, { [key]: number })),
        append(entries.slice(0, -1)),
        append(commands(datas.toReversed())),
      ];
      for (const message of others.flatMap((other) => [append(entries), other]))
        expect(sent(message)).toEqual(message);
    }),
  );
});

test('the same append for another follower is not encoded again', () => {
  const entries = commands([Uint8Array.of(1)]);
  expect(compactFrame(append(entries))).toBe(compactFrame(append([...entries], { to: 'c' })));
});

test('rare messages have no compact form', () => {
  const noop = { index: 8, term: 3, time: 0, payload: { kind: 'noop' } };
  const rejection = {
    kind: 'appendResponse',
    from,
    to,
    term: 3,
    impairment: 0,
    outcome: { kind: 'rejected' },
  };
  expect([compactFrame(append([noop])), compactFrame(rejection as Message)]).toEqual([undefined, undefined]);
});

test('a payload that is cut short, of an unknown kind, or with an invalid number is no message', () => {
  const frame = compactFrame(append(commands([Uint8Array.of(1, 2, 3)]))) ?? new Uint8Array();
  const payload = frame.subarray(headerBytes);
  const withoutEntries = 34;
  const cut = [...payload.keys()]
    .filter((end) => end !== withoutEntries)
    .map((end) => payload.subarray(0, end));
  const bent = [1, 2, 10, 18, 26, 34, 38, 46].map((at) => Buffer.from(payload).fill(0xff, at, at + 8));
  expect(parseCompact(payload, from, to)).toBeDefined();
  for (const bytes of [...cut, ...bent]) expect(parseCompact(bytes, from, to)).toBeUndefined();
});
