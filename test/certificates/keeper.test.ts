import { expect, onTestFinished, test } from 'vitest';
import { certificateIdOf } from '../../src/features/certificates/certificate-id.ts';
import { CertificateController } from '../../src/features/certificates/controller.ts';
import { explained } from '../../src/features/certificates/failures.ts';
import { issueLocal, newLocalCa } from '../../src/features/certificates/local-cas.ts';
import { type AcmeOrder, OrderError, type PlaceOrder } from '../../src/features/certificates/order.ts';
import type { ReadRenewalInfo } from '../../src/features/certificates/renewal-info.ts';
import type { CommandBody, CommandResult } from '../../src/model/command.ts';
import type { Certificate, Route } from '../../src/model/objects.ts';
import { issueHere } from '../../src/platform/pki/certificate.ts';
import { eventsOf } from '../../src/server/control/event-rules.ts';
import { startMs } from '../state/lab.ts';
import { lockedLab } from '../state/locked-lab.ts';

const dayMs = 86_400_000;
const minuteMs = 60_000;

const routeTo = (host: string, path = '/'): CommandBody => ({
  kind: 'manifest.apply',
  prune: false,
  manifests: [
    {
      owner: `${host}${path}`,
      services: [],
      routes: [
        {
          name: `${host}${path}`.replaceAll(/[^a-z]/g, '-'),
          spec: { host, path, redirect: 'https://x.org', tls: 'auto' },
        },
      ],
    },
  ],
});

/** A public authority: it signs for 90 days what it is asked for, unless `refuse` says why not. */
class Authority {
  readonly orders: AcmeOrder[] = [];
  refuse: OrderError | undefined;
  /** The renewal window of every certificate, in days from the start. */
  window: readonly [number, number] | Error | undefined;
  checks = 0;
  /** Calls of `serve` end here first. */
  onServed: () => Promise<void> = async () => {};
  readonly #nowMs: () => number;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  readonly renewalInfo: ReadRenewalInfo = async () => {
    const { window } = this;
    this.checks += 1;
    if (window instanceof Error) throw window;
    return (
      window && {
        startMs: startMs + window[0] * dayMs,
        endMs: startMs + window[1] * dayMs,
        retryAfterSeconds: 600,
      }
    );
  };

  readonly place: PlaceOrder = async (order, { serve, signal }) => {
    this.orders.push(order);
    const { host } = order;
    if (order.challenge === 'dns-01') await serve({ type: 'dns-01', value: `for ${host}` });
    else await serve({ type: 'http-01', host, token: 'token', answer: 'answer' });
    await this.onServed();
    signal.throwIfAborted();
    if (this.refuse !== undefined) throw this.refuse;
    const options = { cluster: 'public', nowMs: this.#nowMs(), issue: issueHere };
    return (await issueLocal(await newLocalCa(host, options), host, options)).chain;
  };
}

/** A cluster with one leader at a time, and a clock that moves when it is told to. */
class Rig {
  readonly lab = lockedLab();
  readonly texts = new Map<string, string>();
  readonly records = new Set<string>();
  /** Milliseconds, or the value of a DNS record. */
  readonly waits: (number | string)[] = [];
  /** What people are told. */
  readonly events: string[] = [];
  readonly authority = new Authority(() => this.nowMs);
  nowMs = startMs;
  #keeper: CertificateController | undefined;

  constructor() {
    this.lead();
    onTestFinished(() => this.stop());
  }

  lead(): void {
    this.#keeper?.stop();
    const keeper = new CertificateController({
      view: this.lab.state,
      name: 'home',
      texts: {
        isReady: true,
        open: (name) => this.texts.get(name),
        seal: (name, text) => {
          this.texts.set(name, text);
          return { name, version: 'v', data: 'data', key: 'key', generation: 1 };
        },
      },
      propose: async (_term, body) => {
        const { result, changes } = this.lab.entry(body);
        keeper.onChanges(changes);
        for (const { type, reason, message } of changes.flatMap(eventsOf))
          this.events.push(`${type} ${reason}: ${message}`);
        return { result: result as CommandResult };
      },
      wallMs: () => this.nowMs,
      placeOrder: this.authority.place,
      renewalInfoReader: () => this.authority.renewalInfo,
      random: Math.random,
      recordsFor: (host) => ({
        add: async (value) => void this.records.add(`${host} ${value}`),
        untilServed: async (value) => void this.waits.push(value),
        remove: async (value) => void this.records.delete(`${host} ${value}`),
      }),
      wait: async (ms, signal) => {
        this.waits.push(ms);
        signal.throwIfAborted();
      },
      issue: issueHere,
      log: () => {},
    });
    this.#keeper = keeper;
    keeper.start(1);
  }

  stop(): void {
    this.#keeper?.stop();
  }

  run(body: CommandBody): void {
    const { result, changes } = this.lab.entry(body);
    expect(result?.kind).not.toBe('refused');
    this.#keeper?.onChanges(changes);
  }

  certificate(name: string): Certificate | undefined {
    return this.lab.state.table('certificate').get(name);
  }

  chainOf(name: string): string | undefined {
    return this.certificate(name)?.status.chain;
  }

  /** Lets the keeper work until `isDone`. */
  async until(isDone: () => boolean): Promise<void> {
    await expect.poll(() => (this.#keeper?.tick(), isDone()), { interval: 5, timeout: 20_000 }).toBe(true);
  }

  async after(ms: number, isDone: () => boolean): Promise<void> {
    this.nowMs += ms;
    await this.until(isDone);
  }

  /** Lets the keeper look, with nothing to be done. */
  async expectQuiet(): Promise<void> {
    const before = this.authority.orders.length;
    for (let tick = 0; tick < 5; tick += 1) {
      this.#keeper?.tick();
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(this.authority.orders).toHaveLength(before);
  }
}

const choose = (text = 'email: me@example.org'): CommandBody => ({
  kind: 'setting.put',
  name: 'orion-acme',
  data: text,
});

test('a host gets one certificate for all its routes, renewed after a third of its lifetime', async () => {
  const rig = new Rig();
  rig.run(choose());
  rig.run(routeTo('shop.example.org'));
  rig.run(routeTo('shop.example.org', '/api'));
  await rig.until(() => rig.chainOf('shop-example-org') !== undefined);
  expect(rig.authority.orders).toMatchObject([{ host: 'shop.example.org', challenge: 'http-01' }]);
  expect(rig.texts.get('certificate/shop-example-org')).toContain('PRIVATE KEY');
  expect(rig.certificate('shop-example-org')?.status.challenges).toBeUndefined();
  const first = rig.chainOf('shop-example-org');
  rig.nowMs += 29 * dayMs;
  await rig.expectQuiet();
  await rig.after(3 * dayMs, () => rig.chainOf('shop-example-org') !== first);
  expect(rig.authority.orders).toHaveLength(2);
  expect(rig.authority.orders[1]?.accountKey).toBe(rig.authority.orders[0]?.accountKey);
});

async function issueWith(window: Authority['window']): Promise<Rig> {
  const rig = new Rig();
  rig.authority.window = window;
  rig.run(choose());
  rig.run(routeTo('a.org'));
  await rig.until(() => rig.chainOf('a-org') !== undefined);
  await rig.expectQuiet();
  return rig;
}

test("a certificate is renewed in its CA's window, and further checks write nothing", async () => {
  const rig = await issueWith([59, 61]);
  const first = rig.chainOf('a-org') ?? '';
  const { appliedIndex } = rig.lab.state;
  rig.nowMs += 9 * minuteMs;
  await rig.expectQuiet();
  expect(rig.authority.checks).toBe(1);
  await rig.after(minuteMs, () => rig.authority.checks === 2);
  rig.lead();
  await rig.after(58 * dayMs, () => rig.authority.checks === 3);
  await rig.expectQuiet();
  expect(rig.lab.state.appliedIndex).toBe(appliedIndex);
  rig.authority.window = [120, 122];
  await rig.after(3 * dayMs, () => rig.chainOf('a-org') !== first);
  expect(rig.authority.orders.map(({ replaces }) => replaces)).toEqual([undefined, certificateIdOf(first)]);
});

test('a window in the past renews a certificate at once, but not in a loop or during a back-off', async () => {
  const rig = await issueWith([59, 61]);
  const first = rig.chainOf('a-org');
  rig.authority.window = [-2, -1];
  await rig.after(10 * minuteMs, () => rig.chainOf('a-org') !== first);
  rig.nowMs += 59 * minuteMs;
  await rig.expectQuiet();
  rig.authority.refuse = new OrderError({ message: 'too many orders', retryAfterSeconds: 86_400 });
  await rig.after(minuteMs, () => rig.certificate('a-org')?.status.attempts === 1);
  rig.nowMs += dayMs / 2;
  await rig.expectQuiet();
  expect(rig.authority.orders).toHaveLength(3);
});

test.each([
  ['a window after its expiry', 81, [100, 101]],
  ['a CA without ARI', 31, undefined],
  ['checks that fail', 31, new Error('status 500')],
] as const)('with %s, a certificate is renewed by day %i', async (_, day, window) => {
  const rig = await issueWith(window);
  rig.nowMs += (day - 1) * dayMs;
  await rig.expectQuiet();
  expect(rig.authority.orders).toHaveLength(1);
  await rig.after(dayMs, () => rig.authority.orders.length === 2);
});

test.each([
  ['{}', 'for *.a.org'],
  ['dnsSeconds: 7', 7_000],
])('dns-01 waits for the record, or for a configured time: %s', async (options, wait) => {
  const rig = new Rig();
  rig.run(choose(options));
  rig.run(routeTo('*.a.org'));
  await rig.until(() => rig.chainOf('wildcard-a-org') !== undefined);
  expect(rig.waits).toEqual([wait]);
});

test('a failed renewal leaves the certificate in use, and waits longer each time', async () => {
  const rig = new Rig();
  rig.run(choose());
  rig.run(routeTo('a.org'));
  await rig.until(() => rig.chainOf('a-org') !== undefined);
  const chain = rig.chainOf('a-org');
  rig.authority.refuse = new OrderError({ message: 'Timeout during connect', type: 'connection' });
  await rig.after(31 * dayMs, () => rig.certificate('a-org')?.status.attempts === 1);
  expect(rig.certificate('a-org')).toMatchObject({
    status: {
      chain,
      conditions: [
        { type: 'Ready', status: 'True' },
        {
          type: 'Ordered',
          status: 'False',
          message: expect.stringMatching(/a\.org: Timeout during connect: let the Internet reach ports 80/),
        },
      ],
    },
  });
  expect(rig.events).toEqual([
    'Normal Issued: there is a new certificate for a.org',
    expect.stringMatching(/^Warning OrderFailed: no certificate for a\.org: Timeout during connect: /),
  ]);
  rig.nowMs += minuteMs;
  await rig.expectQuiet();
  await rig.after(minuteMs, () => rig.certificate('a-org')?.status.attempts === 2);
  expect(rig.authority.orders.at(-1)?.challenge).toBe('tls-alpn-01');
  rig.nowMs += 9 * minuteMs;
  await rig.expectQuiet();
  rig.authority.refuse = new OrderError({
    message: 'too many',
    type: 'rateLimited',
    retryAfterSeconds: 86_400,
  });
  await rig.after(minuteMs, () => rig.certificate('a-org')?.status.attempts === 3);
  rig.nowMs += dayMs - minuteMs;
  await rig.expectQuiet();
  rig.authority.refuse = undefined;
  await rig.after(minuteMs, () => rig.chainOf('a-org') !== chain);
  expect(rig.certificate('a-org')?.status.attempts).toBeUndefined();
});

test('of a long refusal, only the beginning goes into the state', () => {
  const refusal = new OrderError({ message: `No: ${'x'.repeat(1_000_000)}`, type: 'caa' });
  expect(explained(refusal, 'a.org')).toMatch(/^No: x{996}: allow this CA in the CAA record of a\.org$/);
});

test('without a public authority the certificate says how to choose one, and the choice ends the wait', async () => {
  const rig = new Rig();
  rig.run(routeTo('a.org'));
  await rig.until(() => rig.certificate('a-org')?.status.attempts === 1);
  expect(rig.certificate('a-org')?.status.conditions[0]?.message).toContain('orion setting set orion-acme');
  expect(rig.authority.orders).toEqual([]);
  rig.run(choose());
  await rig.until(() => rig.chainOf('a-org') !== undefined);
});

test('the next leader finishes what the last one left, and removes its DNS record', async () => {
  const rig = new Rig();
  rig.run(choose());
  rig.run(routeTo('*.a.org'));
  let goOn = (): void => {};
  rig.authority.onServed = () => new Promise((resolve) => (goOn = resolve));
  await rig.until(() => rig.records.size === 1);
  rig.stop(); // its connections to the DNS provider are gone, too
  rig.authority.onServed = async () => expect(rig.records).toEqual(new Set(['*.a.org for *.a.org']));
  rig.lead();
  await rig.until(() => rig.chainOf('wildcard-a-org') !== undefined);
  goOn();
  expect(rig.records.size).toBe(0);
  expect(rig.certificate('wildcard-a-org')?.status.record).toBeUndefined();
});

test('local hosts get certificates of an authority that the cluster makes once', async () => {
  const rig = new Rig();
  for (const host of ['nas.lan', 'tv.lan', '10.0.0.7', 'nas']) rig.run(routeTo(host));
  await rig.until(() =>
    ['nas-lan', 'tv-lan', '10-0-0-7', 'nas'].every((name) => rig.chainOf(name) !== undefined),
  );
  const authorities = JSON.parse(rig.texts.get('authorities/local') ?? '[]') as unknown[];
  expect(authorities).toHaveLength(2); // one for nas alone
  expect(rig.authority.orders).toEqual([]);
});

test('a certificate that no route needs stays for a week, and is not renewed', async () => {
  const rig = new Rig();
  rig.run(choose());
  rig.run(routeTo('a.org'));
  await rig.until(() => rig.chainOf('a-org') !== undefined);
  const [route] = [...rig.lab.state.table('route').values()] as [Route];
  rig.run({ kind: 'route.delete', name: route.metadata.name });
  await rig.until(() => rig.certificate('a-org')?.status.unusedSince !== undefined);
  rig.run(routeTo('a.org'));
  await rig.until(() => rig.certificate('a-org')?.status.unusedSince === undefined);
  rig.run({ kind: 'route.delete', name: route.metadata.name });
  await rig.until(() => rig.certificate('a-org')?.status.unusedSince !== undefined);
  rig.nowMs += 6 * dayMs;
  await rig.expectQuiet();
  await rig.after(2 * dayMs, () => rig.certificate('a-org') === undefined);
  expect(rig.authority.orders).toHaveLength(1);
});
