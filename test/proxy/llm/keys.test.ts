// Keys at several proxies, with the real state and its rows. The tests deliver, repeat and lose the messages between them.

import { generateKeyPairSync } from 'node:crypto';
import { expect, test } from 'vitest';
import { gatewayRows } from '../../../src/features/llm/key-rows.ts';
import { modelUsageLimits } from '../../../src/features/llm/limits.ts';
import type { UsageReport } from '../../../src/features/llm/schema.ts';
import { routeSpecSchema } from '../../../src/model/network/route-schema.ts';
import type { KeyLimits } from '../../../src/model/security/key-limits.ts';
import { ModelError } from '../../../src/proxy/llm/errors.ts';
import { KeyAdmission } from '../../../src/proxy/llm/keys/key-admission.ts';
import { keyLimits } from '../../../src/proxy/llm/keys/limits.ts';
import { NetworkTable } from '../../../src/proxy/table.ts';
import { networkKeys, networkRow } from '../../../src/server/dispatcher/network.ts';
import { AccessTokens } from '../../../src/server/security/tokens.ts';
import { FakeClock } from '../../lib/fake-clock.ts';
import { Lab, startMs } from '../../state/lab.ts';

const dayMs = 86_400_000;
const newSigner = () => ({ ...generateKeyPairSync('ed25519'), generation: 1 });

class Fleet {
  readonly lab = new Lab();
  readonly clock = new FakeClock();
  readonly table = new NetworkTable();
  readonly signers = [newSigner()];
  readonly reports: UsageReport[] = [];

  constructor() {
    this.clock.advance(startMs - this.clock.wallMs());
    const spec = routeSpecSchema.parse({ path: '/', tls: 'off', models: '*' });
    const routes = [{ name: 'ai', labels: {}, spec }];
    this.lab.run({
      kind: 'manifest.apply',
      manifests: [{ owner: 'ai', services: [], routes }],
      prune: false,
    });
  }

  async key(
    name: string,
    limits?: KeyLimits,
    more: { ttlSeconds?: number; role?: 'readonly' } = {},
  ): Promise<string> {
    this.lab.run({ kind: 'token.create', name, role: 'model', limits, ...more });
    this.sendRows();
    const { uid } = this.lab.state.table('token').get(name)!.metadata;
    const subject = { name, uid, role: 'model', expiresMs: undefined };
    return (await new AccessTokens(() => this.signers).sign(subject, undefined))!;
  }

  /** Starts a proxy. The result sends it a request that uses 10 tokens. */
  proxy(isSecure = true): (key: string, model?: string) => Pick<ModelError, 'status'> & Partial<ModelError> {
    const { table, clock, reports } = this;
    const admission = new KeyAdmission({
      table,
      clock,
      isSecure: () => isSecure,
      send: (report) => reports.push(report),
    });
    return (key, model = 'a') => {
      const caller = admission.identify('key', (name) => (name === 'x-api-key' ? key : undefined));
      const meter =
        caller instanceof ModelError ? caller : caller.admit({ model, bodyBytes: 40, isUsageAdded: false });
      if (meter instanceof ModelError) return meter;
      meter.onSent(model);
      meter.onEnd();
      return { status: 200 };
    };
  }

  applyReports(): void {
    this.lab.time = this.clock.wallMs();
    for (const report of this.reports.splice(0))
      this.lab.run({ kind: 'model.usage', fence: this.lab.fence, report });
  }

  sendRows(): void {
    const { state } = this.lab;
    const pems = () =>
      this.signers.map(({ publicKey }) => String(publicKey.export({ type: 'spki', format: 'pem' })));
    const rows = Object.fromEntries(
      networkKeys(state).map((key) => [key, networkRow(key, state, [], gatewayRows(state, pems)) ?? null]),
    );
    this.table.update('node', {
      version: { epoch: 0, term: 1, version: state.appliedIndex },
      complete: true,
      rows,
    });
  }

  /** Delivers messages until no proxy has a timer. */
  settle(): void {
    while (this.clock.timers > 0) {
      this.applyReports();
      this.sendRows();
      this.clock.advance(keyLimits.reportMs);
    }
  }

  get usage() {
    return [...this.lab.state.table('modelUsage').values()];
  }
}

test('proxies get no rows until a route has models', () => {
  const command = { kind: 'token.create', name: 'notes', role: 'model' } as const;
  const lab = new Lab();
  lab.run(command);
  const rows = gatewayRows(lab.state, () => []);
  expect(networkRow('keys/all', lab.state, [], rows)).toBeUndefined();
  expect(networkRow('usage/today', lab.state, [], rows)).toBeUndefined();
});

test('without keys, a secure cluster admits no client, and an insecure one all', () => {
  const fleet = new Fleet();
  expect([true, false].map((isSecure) => fleet.proxy(isSecure)('none').status)).toEqual([401, 200]);
});

test('a damaged key, one of another cluster and a read-only token are refused', async () => {
  const fleet = new Fleet();
  const key = await fleet.key('notes');
  const keys = [key, '', key.slice(0, -1), key.replace('.', '.A'), await new Fleet().key('notes')];
  expect(keys.map((one) => fleet.proxy()(one).status)).toEqual([200, 401, 401, 401, 401]);
  expect(fleet.proxy()(await fleet.key('guest', {}, { role: 'readonly' })).status).toBe(401);
});

test('a key that has worked ends with its expiry, its revocation or its signing key', async () => {
  const fleet = new Fleet();
  const ask = fleet.proxy();
  const keys = [await fleet.key('a', {}, { ttlSeconds: 60 }), await fleet.key('b'), await fleet.key('c')];
  const statuses = () => keys.map((key) => ask(key).status);
  expect(statuses()).toEqual([200, 200, 200]);
  fleet.clock.advance(120_000);
  fleet.lab.run({ kind: 'token.delete', name: 'b' });
  fleet.signers.push(newSigner());
  keys.push(await fleet.key('b'));
  expect(statuses()).toEqual([401, 401, 200, 200]);
  fleet.signers.shift();
  fleet.sendRows();
  expect(statuses()).toEqual([401, 401, 401, 200]);
});

test('a client over its rate is admitted exactly after Retry-After', async () => {
  const fleet = new Fleet();
  const [ask, key] = [fleet.proxy(), await fleet.key('notes', { requestsPerMinute: 2 })];
  ask(key);
  fleet.clock.advance(20_000);
  expect([ask(key), ask(key)]).toMatchObject([{ status: 200 }, { status: 429, retryAfterSeconds: 40 }]);
  fleet.clock.advance(39_999);
  expect(ask(key).retryAfterSeconds).toBe(1);
  fleet.clock.advance(1);
  expect([ask(key), ask(key)]).toMatchObject([{ status: 200 }, { status: 429, retryAfterSeconds: 20 }]);
});

test('daily tokens add up over proxies and models, until midnight', async () => {
  const fleet = new Fleet();
  const key = await fleet.key('constructor', { tokensPerDay: 30 });
  fleet.proxy()(key, 'a');
  fleet.proxy()(key, 'org/B:8b');
  fleet.settle();
  const ask = fleet.proxy();
  expect(ask(key).status).toBe(200);
  const { retryAfterSeconds = 0 } = ask(key);
  expect((fleet.clock.wallMs() + retryAfterSeconds * 1_000) % dayMs).toBe(0);
  fleet.clock.skip(retryAfterSeconds * 1_000);
  expect(ask(key).status).toBe(200);
  fleet.settle();
  expect(fleet.usage.find(({ spec }) => spec.model === 'a')?.status).toMatchObject({
    daily: { requests: 1, limited: 0, inputTokens: 10 },
    total: { requests: 3, limited: 1, inputTokens: 30 },
  });
});

test('lost and repeated reports count once', async () => {
  const fleet = new Fleet();
  const [ask, key] = [fleet.proxy(), await fleet.key('notes', { tokensPerDay: 30 })];
  ask(key);
  const late = fleet.reports.splice(0);
  ask(key);
  fleet.clock.advance(3 * keyLimits.reportMs);
  expect(fleet.reports).toHaveLength(3);
  fleet.applyReports();
  fleet.sendRows();
  expect([ask(key).status, ask(key).status]).toEqual([200, 429]);
  fleet.settle();
  fleet.reports.push(...late);
  fleet.applyReports();
  expect(fleet.usage).toMatchObject([{ status: { total: { requests: 3, limited: 1, inputTokens: 30 } } }]);
});

test('the least recently used pair of key and model makes way for a new one', () => {
  const fleet = new Fleet();
  const ask = fleet.proxy(false);
  for (let at = 0; at <= modelUsageLimits.objectsMax; at += 1) ask('', `model-${at}`);
  fleet.settle();
  expect(fleet.usage).toHaveLength(modelUsageLimits.objectsMax);
  expect(fleet.usage.some(({ spec }) => spec.model === 'model-0')).toBe(false);
});
