// The streams of a link: flow control, limits, and an end that breaks the protocol.

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { buffer } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { federationLimits } from '../../src/features/federation/limits.ts';
import { Link } from '../../src/features/federation/link.ts';
import { FakeClock } from '../lib/fake-clock.ts';
import { ann, linkTo, socketPair } from './ends.ts';

const { streamWindowBytes, frameBytesMax, streamsMax, pingMs, silentPingsMax } = federationLimits;

const frame = (type: number, id: number, payload: string): Buffer =>
  Buffer.concat([Buffer.from([type, 0, 0, 0, 0, 0, id]), Buffer.from(payload)]);

test('stalled streams hold one window each, block no other, and lose nothing', async () => {
  const data = randomBytes(streamWindowBytes * 8);
  const link = await linkTo((connection) => connection.end(data));
  const stalled = Array.from({ length: 8 }, () => link.openStream(ann));
  expect((await buffer(link.openStream(ann))).equals(data)).toBe(true);
  for (const stream of stalled) {
    expect(stream.readableLength).toBeLessThanOrEqual(streamWindowBytes + frameBytesMax);
    expect((await buffer(stream)).equals(data)).toBe(true);
  }
});

test('a full link refuses a stream, and cancelled streams free their slots at both ends', async () => {
  const link = await linkTo((connection) => connection.write('hello'));
  for (let round = 0; round < 8; round += 1) {
    const streams = Array.from({ length: streamsMax }, () => link.openStream(ann));
    expect(() => link.openStream(ann)).toThrow(`${streamsMax} open requests`);
    for (const stream of streams) stream.destroy();
  }
  expect(String(await once(link.openStream(ann), 'data'))).toBe('hello');
});

test('a silent link closes with its streams, and leaves no timer', async () => {
  const clock = new FakeClock();
  const link = Link.toMember((await socketPair()).atHub, clock);
  const stream = link.openStream(ann);
  clock.advance(pingMs * silentPingsMax);
  expect(link.isOpen).toBe(true);
  clock.advance(pingMs);
  await once(stream, 'close');
  expect(clock.timers).toBe(0);
});

test.each([
  ['opens a stream', [frame(1, 2, JSON.stringify(ann))]],
  ['exceeds the window', Array.from({ length: 20 }, () => frame(2, 1, 'x'.repeat(frameBytesMax)))],
  ['grants invalid credit', [frame(3, 1, '"all"')]],
  ['sends a truncated frame', [Buffer.from([2])]],
])('the hub disconnects a member that %s', async (_what, frames) => {
  const { atHub, atMember } = await socketPair();
  const link = Link.toMember(atHub, new FakeClock());
  link.openStream(ann);
  for (const one of frames) atMember.send(one);
  await once(atMember, 'close');
  expect(link.isOpen).toBe(false);
});

test.each([
  ['an unknown role', frame(1, 1, JSON.stringify({ ...ann, role: 'peer' }))],
  ['a name with a line break', frame(1, 1, JSON.stringify({ ...ann, name: 'a\nb' }))],
  [
    'a damaged CA',
    frame(5, 0, JSON.stringify({ addresses: ['127.0.0.1:1'], authorities: ['-----BEGIN CERTIFICATE-----'] })),
  ],
])('the member disconnects from a hub that sends %s', async (_what, sent) => {
  const { atHub, atMember } = await socketPair();
  const accepted: unknown[] = [];
  const accept = (value: unknown): void => void accepted.push(value);
  Link.toHub(atMember, new FakeClock(), { onConnection: accept, onContact: accept });
  atHub.send(sent);
  await once(atHub, 'close');
  expect(accepted).toEqual([]);
});
