// The resolver: what is looked up when, and what a lookup that has no answer holds up.

import type { LookupAddress } from 'node:dns';
import { expect, test } from 'vitest';
import { resolverLimits } from '../../src/platform/resolver/limits.ts';
import { ownAddress } from '../../src/platform/resolver/own-address.ts';
import { lookupError, Resolver } from '../../src/platform/resolver/resolver.ts';
import { ManualClock } from '../transport/manual-clock.ts';

interface Question {
  readonly name: string;
  readonly answer: (address: string) => void;
  readonly fail: (code: string) => void;
}

function rig(): { clock: ManualClock; asked: Question[]; resolver: Resolver } {
  const clock = new ManualClock();
  const asked: Question[] = [];
  const ask = (name: string): Promise<readonly LookupAddress[]> =>
    new Promise((resolve, reject) => {
      const answer = (address: string): void => resolve([{ address, family: 4 }]);
      asked.push({ name, answer, fail: (code) => reject(lookupError(code, name)) });
    });
  return { clock, asked, resolver: new Resolver({ ask, clock }) };
}

const first = async (found: Promise<readonly LookupAddress[]>): Promise<string | undefined> =>
  (await found)[0]?.address;

test('a name is looked up once for all that ask for it, and delays no other name', async () => {
  const { asked, resolver } = rig();
  const stuck = [resolver.addressesOf('pi-3'), resolver.addressesOf('PI-3'), resolver.addressesOf('pi-3')];
  const other = resolver.addressesOf('pi-2');
  expect(asked.map(({ name }) => name)).toEqual(['pi-3', 'pi-2']);
  asked[1]?.answer('10.0.0.2');
  expect(await first(other)).toBe('10.0.0.2');
  asked[0]?.answer('10.0.0.3');
  expect(await Promise.all(stuck.map(first))).toEqual(['10.0.0.3', '10.0.0.3', '10.0.0.3']);
});

test('addresses are kept over failures, and replaced by what a later lookup finds', async () => {
  const { clock, asked, resolver } = rig();
  const found = resolver.addressesOf('pi-3');
  asked[0]?.answer('10.0.0.3');
  await found;
  expect(await first(resolver.addressesOf('pi-3'))).toBe('10.0.0.3');
  expect(asked).toHaveLength(1);
  clock.advance(resolverLimits.addressFreshMs);
  expect(await first(resolver.addressesOf('pi-3'))).toBe('10.0.0.3'); // at once: the lookup has no answer yet
  expect(asked).toHaveLength(2);
  asked[1]?.fail('ENOTFOUND');
  await new Promise(setImmediate);
  expect(await first(resolver.addressesOf('pi-3'))).toBe('10.0.0.3');
  clock.advance(resolverLimits.addressFreshMs);
  await resolver.addressesOf('pi-3');
  asked[2]?.answer('10.0.0.33');
  await new Promise(setImmediate);
  expect(await first(resolver.addressesOf('pi-3'))).toBe('10.0.0.33');
});

test('a name that was not found is asked for again by the next that needs it', async () => {
  const { asked, resolver } = rig();
  const found = resolver.addressesOf('pi-3');
  asked[0]?.fail('EAI_AGAIN');
  await expect(found).rejects.toMatchObject({ code: 'EAI_AGAIN', message: 'getaddrinfo EAI_AGAIN pi-3' });
  const again = resolver.addressesOf('pi-3');
  asked[1]?.answer('10.0.0.3');
  expect(await first(again)).toBe('10.0.0.3');
});

test('localhost and IP addresses need no lookup', async () => {
  const { asked, resolver } = rig();
  expect(await resolver.addressesOf('10.0.0.7')).toEqual([{ address: '10.0.0.7', family: 4 }]);
  expect(await resolver.addressesOf('fe80::1')).toEqual([{ address: 'fe80::1', family: 6 }]);
  expect(await first(resolver.addressesOf('localhost'))).toBe('127.0.0.1');
  expect(asked).toEqual([]);
});

test('as the lookup option of a socket it gives one address, all, or those of one family', async () => {
  const { resolver } = rig();
  const ask = (options: object): Promise<unknown> =>
    new Promise((resolve) => {
      resolver.lookup('localhost', options, (error, address, family) =>
        resolve([error?.code, address, family]),
      );
    });
  expect(await ask({})).toEqual([undefined, '127.0.0.1', 4]);
  expect(await ask({ family: 6 })).toEqual([undefined, '::1', 6]);
  expect(await ask({ all: true, family: 4 })).toEqual([
    undefined,
    [{ address: '127.0.0.1', family: 4 }],
    undefined,
  ]);
});

test('a peer whose own name does not exist hears what to do, and one without an answer waits until it is told to stop', async () => {
  const { asked, resolver } = rig();
  const stop = new AbortController();
  const told: string[] = [];
  const own = (host: string): Promise<string> =>
    ownAddress({
      host,
      resolver,
      signal: stop.signal,
      report: (_fields, message) => void told.push(message),
    });
  const unknown = own('pi-l');
  asked[0]?.fail('ENOTFOUND');
  await expect(unknown).rejects.toThrow(/does not know its own name pi-l .*\/etc\/hosts/);
  const waiting = own('pi-1');
  asked[1]?.fail('EAI_AGAIN');
  await expect.poll(() => asked.length).toBe(3); // it asks again
  expect(told).toEqual(['waiting for the address of this peer']);
  stop.abort();
  await expect(waiting).rejects.toMatchObject({ code: 'UNREACHABLE' });
});
