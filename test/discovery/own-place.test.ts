// The addresses of a peer whose machine lost those that cluster.toml names. 192.0.2.0/24 belongs to no machine (RFC 5737).

import { expect, onTestFinished, test, vi } from 'vitest';
import { discoveryLimits } from '../../src/platform/discovery/limits.ts';
import { attachments, isOnLan } from '../../src/platform/discovery/machine-addresses.ts';
import { findOwnPlace, followOwnPlace, type OwnPlace } from '../../src/platform/discovery/own-place.ts';

const placeAt = (host: string, name = host): OwnPlace => ({
  api: `http://${name}:6060`,
  raft: `${name}:7060`,
  apiAt: { host, port: 6060 },
  raftAt: { host, port: 7060 },
});

const find = (configured: OwnPlace, isMember: boolean): Promise<OwnPlace> =>
  findOwnPlace({
    configured,
    mayMove: () => isMember,
    signal: AbortSignal.timeout(5_000),
    report: () => undefined,
  });

test('an address that is here stays', async () => {
  for (const host of ['127.0.0.1', 'localhost']) {
    const place = placeAt(host);
    expect(await find(place, true)).toBe(place);
  }
});

test('a new peer does not start at another address: it may be on the wrong machine', async () => {
  await expect(find(placeAt('192.0.2.1'), false)).rejects.toMatchObject({
    code: 'CONFIG_INVALID',
    message: expect.stringContaining('this machine does not have the address 192.0.2.1'),
  });
});

const own = attachments().find((one) => isOnLan(one) && one.address.includes('.'))?.address ?? '';

test.skipIf(own === '')('a member takes the new address of its machine, and keeps a host name', async () => {
  expect(await find(placeAt('192.0.2.1'), true)).toEqual(placeAt(own));
  expect(await find(placeAt('192.0.2.1', 'pi-1.local'), true)).toEqual(placeAt(own, 'pi-1.local'));
});

test.skipIf(own === '')(
  'a peer that is told to stop does not move any more, or ends its move first',
  async () => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    onTestFinished(() => void vi.useRealTimers());
    const events: string[] = [];
    const follow = (onMoved: () => Promise<void>): (() => Promise<void>) => {
      const stop = followOwnPlace(
        placeAt('192.0.2.1'),
        {
          configured: placeAt('192.0.2.1'),
          peerHosts: () => [],
          mayMove: () => true,
          report: () => undefined,
        },
        onMoved,
      );
      vi.advanceTimersByTime(discoveryLimits.ownAddressLookMs);
      return stop;
    };
    await follow(async () => void events.push('moved'))(); // while it looks
    expect(events).toEqual([]);

    let listen = (): void => undefined;
    const listening = new Promise<void>((resolve) => (listen = resolve));
    const stop = await new Promise<() => Promise<void>>((resolve) => {
      const ending = follow(async () => {
        resolve(ending);
        await listening;
        events.push('listens');
      });
    });
    const stopped = stop().then(() => events.push('stopped'));
    listen();
    await stopped;
    expect(events).toEqual(['listens', 'stopped']);
  },
);
