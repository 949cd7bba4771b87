// A cluster with nothing to do writes nothing: homelab boxes boot from SD cards.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import type { Alert } from '../../src/features/alerts/schema.ts';
import { limits } from '../../src/lib/limits.ts';
import type { Node } from '../../src/model/objects.ts';
import { controlLimits } from '../../src/server/control/limits.ts';
import { jobsText } from '../protocol/job-manifests.ts';
import { Cluster } from './cluster.ts';
import { SyncCounter, writtenBytes } from './disk-use.ts';
import { request } from './http.ts';
import type { Program } from './program.ts';
import { echoScript } from './services.ts';
import { canTrace } from './strace.ts';

let cluster: Cluster;

/** Longer than every period in which something could come back to life by itself. */
const idleMs = 2 * controlLimits.controlResyncMs;
/** Bounds a failure: so long may elections follow one another on a busy machine. */
const calmMsMax = 300_000;

interface Idle {
  /** Bytes that each member wrote. */
  readonly written: readonly number[];
  /** Syncs of each member. */
  readonly syncs: readonly number[];
  /** Entries that were committed. */
  readonly appended: number;
}

const members = (): readonly Program[] => [...cluster.peers, ...cluster.agents];
const written = (): readonly number[] => members().map(({ pid }) => writtenBytes(pid));
const countSyncs = (): Promise<SyncCounter> => SyncCounter.start(members().map(({ pid }) => pid));

/** The term of each peer: an election that begins changes one of them, whether it succeeds or not. */
async function terms(): Promise<string> {
  const views = await Promise.all(cluster.peers.map((peer) => cluster.clusterView(peer)));
  return views.map(({ term }) => term).join(' ');
}

/**
 * What the members did to their disks while they had nothing to do. Throws when there was an election, which stores
 * terms, votes and an entry: a peer that gets no processor time for long enough causes one. Also throws when a member
 * logged something, as it does after such a stall. One that logs regularly therefore never passes.
 */
async function measureIdle(): Promise<Idle> {
  const termsBefore = await terms();
  let last: readonly number[] = [];
  await cluster.until('the last state is on every disk', async () => {
    const before = last;
    await sleep(limits.flushMs + 500);
    last = written();
    return last.every((bytes, i) => bytes === before[i]);
  });
  const leader = await cluster.leader();
  const { commitIndex } = await cluster.clusterView(leader);
  const counter = await countSyncs();
  const logs = cluster.logs();
  const before = written();
  await sleep(idleMs);
  const bytes = written().map((after, i) => after - (before[i] ?? 0));
  const syncs = await counter.stop();
  const appended = (await cluster.clusterView(leader)).commitIndex - commitIndex;
  const termsAfter = await terms();
  if (termsAfter !== termsBefore) throw new Error(`an election: terms ${termsBefore}, then ${termsAfter}`);
  if (cluster.logs() !== logs) throw new Error('a member wrote to its log');
  return { written: bytes, syncs, appended };
}

/** Adds 50 rules, and waits until the 20 that always fire have been delivered. */
async function addAlertRules(api: string): Promise<void> {
  const server = createServer(({ url }, response) => response.writeHead(url === '/down' ? 500 : 200).end());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const rules = [
    // Not a metric of the node: other tests change those, and a firing alert then updates its text.
    { metric: 'service.memoryBytes', above: 0 },
    { http: `${url}/down`, everySeconds: 5 },
    { metric: 'service.cpuCores', above: 1_000 },
    { metric: 'requests.failedPercent', above: 5 },
    { job: 'job-0', noSuccessSeconds: 93_600 },
  ];
  const alerts = Array.from({ length: 50 }, (_, at) => ({ name: `rule-${at}`, ...rules[at % rules.length] }));
  const spec = { alerts, channels: [{ name: 'hook', webhook: url }] };
  const body = { apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'alerts' }, spec };
  expect((await request(`${api}/api/apply`, { method: 'POST', body })).status).toBe(202);
  const isSettled = async (): Promise<boolean> => {
    const all = (await cluster.list<Alert>('alerts')).map(({ status }) => status);
    return (
      all.filter(({ state }) => state === 'firing').length >= 20 &&
      all.every(({ noData, incidents }) => noData === undefined && incidents.every(({ sent }) => sent))
    );
  };
  await cluster.until('all rules have data, and their alerts are delivered', isSettled, calmMsMax);
}

test.skipIf(!canTrace)(
  'an idle cluster with 100 schedules and 50 alert rules, without an election, appends nothing, writes nothing and syncs nothing',
  async () => {
    cluster = await Cluster.start({ peers: 3, agents: 2 });
    onTestFinished(() => cluster.stop());
    const body = cluster.manifest('web', [
      { name: 'echo', script: echoScript(), replicas: 2, ports: ['http'] },
    ]);
    const { api } = await cluster.leader();
    expect((await request(`${api}/api/apply`, { method: 'POST', body })).status).toBe(202);
    await cluster.untilRuns('echo', 2);
    await cluster.atHighestLevel();
    const hour = (new Date().getUTCHours() + 12) % 24;
    const jobs = Array.from(
      { length: 100 },
      (_, at) => [`job-${at}`, { schedule: `${at % 60} ${hour} * * *` }] as const,
    );
    const schedules: unknown = JSON.parse(jobsText(Object.fromEntries(jobs)));
    expect((await request(`${api}/api/apply`, { method: 'POST', body: schedules })).status).toBe(202);
    await addAlertRules(api);
    await cluster.until('the proxy listens wherever it can', async () => {
      const { body: nodes } = await request<{ items: readonly Node[] }>(`${api}/api/nodes`);
      return nodes.items.every(({ status }) => status.proxy?.dns !== undefined);
    });

    const idle = await cluster.until('no stall disturbs a measurement', measureIdle, calmMsMax);
    const nothing = members().map(() => 0);
    expect(idle).toEqual({ written: nothing, syncs: nothing, appended: 0 });

    // The instruments see a write where there is one.
    const leader = await cluster.leader();
    const leaderAt = members().indexOf(leader);
    const control = await countSyncs();
    const before = written();
    const put = await request(`${leader.api}/api/settings/x`, { method: 'PUT', body: { data: 'x' } });
    expect(put.status).toBe(201);
    await cluster.until('its bytes are seen', () => written()[leaderAt] !== before[leaderAt]);
    // The log is written through; what a trace sees as a sync is that of the state.
    await cluster.until('the state is flushed', async () =>
      (await (await fetch(`${leader.api}/metrics`)).text()).includes('\norion_state_unflushed_rows 0\n'),
    );
    expect((await control.stop())[leaderAt]).toBeGreaterThan(0);
  },
);
