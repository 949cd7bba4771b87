import { lookup } from 'node:dns';
import { afterEach, describe, expect, test } from 'vitest';
import { dnsRecordLimits } from '../../src/features/dns-records/limits.ts';
import { planZone } from '../../src/features/dns-records/plan.ts';
import type { DnsProvider, RecordSet } from '../../src/features/dns-records/provider.ts';
import { quoted, unquoted } from '../../src/features/dns-records/text-values.ts';
import { DnsZones } from '../../src/features/dns-records/zones.ts';
import { type Clock, systemClock } from '../../src/lib/clock.ts';
import type { DnsZone } from '../../src/model/network/dns-zones.ts';
import { parseDnsZones } from '../../src/model/network/dns-zones.ts';
import { like } from '../wording.ts';
import { cloudflare } from './cloudflare-server.ts';
import { digitalocean } from './digitalocean-server.ts';
import { type ApiAnswer, type ProviderServer, type Serve, startProvider } from './provider-server.ts';
import { route53 } from './route53-server.ts';
import { webhook } from './webhook-server.ts';

const servers: ProviderServer[] = [];
afterEach(() => {
  for (const server of servers.splice(0)) server.close();
});

interface Case {
  readonly serve: Serve;
  readonly path?: string;
  readonly good: string;
  readonly bad: string;
  readonly busy: ApiAnswer;
  readonly pauseMs: number | undefined;
}

const cases: Readonly<Record<string, Case>> = {
  digitalocean: {
    serve: digitalocean,
    good: 'good\n',
    bad: 'bad',
    busy: {
      status: 429,
      headers: { 'ratelimit-limit': '5000', 'ratelimit-remaining': '0', 'ratelimit-reset': '1000000060' },
      body: { id: 'too_many_requests', message: 'API Rate limit exceeded.' },
    },
    pauseMs: 60_000,
  },
  cloudflare: {
    serve: cloudflare,
    path: '/client/v4',
    good: 'good',
    bad: 'bad',
    busy: {
      status: 429,
      headers: { 'retry-after': '30' },
      body: { success: false, errors: [{ code: 971, message: 'Please wait' }], result: null },
    },
    pauseMs: 30_000,
  },
  route53: {
    serve: route53,
    good: 'AKIDTEST:good',
    bad: 'AKIDTEST:bad',
    busy: {
      status: 400,
      body: '<ErrorResponse><Error><Type>Sender</Type><Code>Throttling</Code><Message>Rate exceeded</Message></Error></ErrorResponse>',
    },
    pauseMs: undefined,
  },
  webhook: {
    serve: webhook,
    good: 'good',
    bad: 'bad',
    busy: { status: 429, headers: { 'retry-after': 'Sun, 09 Sep 2001 01:47:10 GMT' }, body: '' },
    pauseMs: 30_000,
  },
};

/** 2001-09-09T01:46:40Z */
const clock: Clock = {
  ...systemClock,
  wallMs: () => 1_000_000_000_000,
  monotonicMs: () => waitedMs,
  after: (delayMs, callback) => {
    waitedMs += delayMs;
    return systemClock.after(0, callback);
  },
};
/** For the pace of requests. */
let waitedMs = 0;

function zonesWith(text: string, secret: string): DnsZones {
  const setting = { spec: { data: text } };
  const settings = { get: () => setting, size: 1, values: () => [] } as unknown as ConstructorParameters<
    typeof DnsZones
  >[0]['view']['settings'];
  return new DnsZones({ view: { settings }, secret: () => secret, lookup, clock });
}

const settingFor = (provider: string, url: string): string =>
  `[{ zone: example.org, provider: ${provider}, secret: token, options: { url: "${url}" } }]`;

const leading = { mayWrite: () => undefined, signal: new AbortController().signal };

describe.each(Object.entries(cases))(
  'the provider %s',
  (name, { serve, path = '', good, bad, busy, pauseMs }) => {
    const start = async (
      secret = good,
    ): Promise<{ server: ProviderServer; provider: DnsProvider; zones: DnsZones; zone: DnsZone }> => {
      const server = await startProvider(serve);
      servers.push(server);
      const zones = zonesWith(settingFor(name, server.url + path), secret);
      const [zone] = zones.all;
      const provider = zone && zones.open(zone, leading);
      if (zone === undefined || provider === undefined) throw new Error('the setting has a zone');
      return { server, provider, zones, zone };
    };
    const a = (values: readonly string[], ttlSeconds = 60): RecordSet => ({
      name: 'shop.example.org',
      type: 'A',
      values,
      ttlSeconds,
    });

    test('makes, changes and removes sets of every type', async () => {
      const { provider, server } = await start();
      const sets: readonly RecordSet[] = [
        a(['10.0.0.1', '10.0.0.2']),
        { name: 'example.org', type: 'AAAA', values: ['2001:db8::1'], ttlSeconds: 300 },
        { name: '*.example.org', type: 'CNAME', values: ['shop.example.org'], ttlSeconds: 60 },
        { name: '_x.example.org', type: 'TXT', values: ['with "quotes" and \\', 'b c'], ttlSeconds: 60 },
      ];
      for (const set of sets) {
        await provider.change(undefined, set);
        const read = await provider.read(set.name, set.type);
        expect({ ...read, values: read?.values.toSorted() }).toEqual({
          ...set,
          values: set.values.toSorted(),
        });
      }
      expect(await provider.list()).toHaveLength(4); // on several pages
      await provider.change(sets[0], a(['10.0.0.2', '10.0.0.3'], 120));
      expect(server.records.filter(({ type }) => type === 'A').map(({ value, ttl }) => [value, ttl])).toEqual(
        [
          ['10.0.0.2', 120],
          ['10.0.0.3', 120],
        ],
      );
      for (const set of await provider.list()) await provider.change(set, undefined);
      expect(server.records).toEqual([]);
      expect(await provider.read('shop.example.org', 'A')).toBeUndefined();
    });

    test('leaves a set that is not as it was read', async () => {
      const { provider, server } = await start();
      await provider.change(undefined, a(['10.0.0.9']));
      const before = structuredClone(server.records);
      for (const [from, to] of [
        [undefined, a(['10.0.0.1'])],
        [a(['10.0.0.8']), a(['10.0.0.1'])],
        [a(['10.0.0.8']), undefined],
      ] as const) {
        await expect(provider.change(from, to)).rejects.toMatchObject({ code: 'CONFLICT' });
      }
      expect(server.records).toEqual(before);
    });

    test('says what a failure means', async () => {
      const refused = await start(bad);
      await expect(refused.provider.list()).rejects.toMatchObject({
        code: 'FORBIDDEN',
        message: expect.stringContaining('does not accept the secret') as string,
      });
      const { provider, server } = await start();
      await provider.list();
      server.failOnce = busy;
      await expect(provider.list()).rejects.toMatchObject({ code: 'RATE_LIMITED', retryAfterMs: pauseMs });
      server.failOnce = { status: 200, body: { success: true, result: 'a surprise' } };
      if (name !== 'route53')
        await expect(provider.list()).rejects.toThrow(/in a form that orion does not know/);
      const headers = { 'ratelimit-remaining': '4999', 'ratelimit-reset': '1000003600' };
      server.failOnce = { status: 502, headers, body: '<html>Bad gateway</html>' };
      await expect(provider.list()).rejects.toMatchObject({ code: 'UNREACHABLE', retryAfterMs: undefined });
      server.close();
      await expect(provider.list()).rejects.toMatchObject({ code: 'UNREACHABLE' });
    });

    test('a challenge has its value beside those of others', async () => {
      const { zones, server } = await start();
      const challenge = zones.challengeRecords('*.example.org', leading);
      await Promise.all([challenge.add('one'), challenge.add('two')]);
      await challenge.add('two');
      const values = (): readonly string[] => server.records.map(({ value }) => unquoted(value)).toSorted();
      expect(values()).toEqual(['one', 'two']);
      expect(server.records[0]?.name).toBe('_acme-challenge.example.org');
      await challenge.remove('one');
      expect(values()).toEqual(['two']);
      await challenge.remove('two');
      expect(server.records).toEqual([]);
    });

    test('gets no more requests than it permits', async () => {
      const { provider, server } = await start();
      const beganMs = waitedMs;
      while (server.requests.length < 20) await provider.read('shop.example.org', 'A');
      expect(waitedMs - beganMs).toBe(
        (server.requests.length - dnsRecordLimits.dnsBurst) * dnsRecordLimits.dnsRequestMs,
      );
    });

    test('writes nothing once another peer leads', async () => {
      const { zones, zone, server } = await start();
      const mayWrite = (): void => {
        throw new Error('another peer leads');
      };
      const provider = zones.open(zone, { ...leading, mayWrite });
      await expect(provider?.change(undefined, a(['10.0.0.1']))).rejects.toThrow('another peer leads');
      expect(server.records).toEqual([]);
    });
  },
);

test('challenges need a zone whose provider has TXT records', () => {
  const zones = zonesWith('[{ zone: example.org, provider: wildcard }]', '');
  expect(() => zones.challengeRecords('shop.example.com', leading)).toThrow(
    /no zone of the setting orion-dns holds/,
  );
  expect(() => zones.challengeRecords('shop.example.org', leading)).toThrow(/keeps no TXT records/);
});

test('texts of any length survive the form of zone files', () => {
  for (const text of ['', 'plain', 'a "b" \\c', 'ä€', 'x'.repeat(600)])
    expect(unquoted(quoted(text))).toBe(text);
  expect(quoted('x'.repeat(300))).toBe(`"${'x'.repeat(255)}" "${'x'.repeat(45)}"`);
  expect(unquoted('without marks')).toBe('without marks');
});

test('the setting is refused with the line and the remedy of each fault', () => {
  const text = `
- { zone: Example.org, provider: cloudflare, secret: token }
- { zone: example.net, provider: godaddy }
- { zone: example.com, provider: digitalocean }
- zone: example.info
  provider: webhook
  options: { url: "ftp://dns", addresses: [10.0.0.300] }
- { zone: a.example.org, provider: local, ttl: 5 }
- { zone: b.example.org, provider: local, secret: token }
`;
  const open = '[{ zone: a.org, provider: webhook, secret: token, options: { url: "http://dns.lan" } }]';
  expect(() => parseDnsZones(open)).toThrow(expect.objectContaining({ issues: [expect.anything()] }));
  let issues: unknown;
  try {
    parseDnsZones(text);
  } catch (error) {
    issues = (
      error as { readonly issues: readonly { readonly line: number; readonly message: string }[] }
    ).issues.map(({ line, message }) => `${line}: ${message}`);
  }
  expect(issues).toEqual(
    [
      '2: … lower case … example.org',
      '3: … of digitalocean, cloudflare, route53, wildcard, local, webhook',
      '4: … required … secret …',
      '7: … public, private … IP addresses',
      '7: … URL … https://dns.example.org',
      '8: … 60 to 86400 seconds',
      '9: unknown key',
    ].map(like),
  );
});

test('a host that the user has proxied at Cloudflare stays proxied', async () => {
  const server = await startProvider(cloudflare);
  servers.push(server);
  const zones = zonesWith(settingFor('cloudflare', `${server.url}/client/v4`), 'good');
  const provider = zones.open(zones.all[0]!, leading)!;
  const facts = { hosts: new Set(['shop.example.org']), clusterId: 'c', ttlSeconds: 60 };
  const reconcile = async (A: string[], AAAA: string[] = []): Promise<number> => {
    const { changes } = planZone({ ...facts, records: await provider.list(), addresses: { A, AAAA } });
    for (const { before, after } of changes) await provider.change(before, after);
    return changes.length;
  };
  const addresses = () => server.records.filter(({ type }) => type !== 'TXT');
  await reconcile(['192.0.2.1']);
  expect(addresses()).toMatchObject([{ proxied: false }]);
  for (const record of addresses()) record.proxied = true;
  expect(await reconcile(['192.0.2.1'])).toBe(0);
  await reconcile(['192.0.2.2'], ['2001:db8::1']);
  expect(addresses()).toMatchObject([
    { value: '192.0.2.2', proxied: true },
    { value: '2001:db8::1', proxied: true },
  ]);
  expect(await reconcile(['192.0.2.2'], ['2001:db8::1'])).toBe(0);
});
