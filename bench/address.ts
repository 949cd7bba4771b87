// Time from a pulled plug until the shared address answers again, beside keepalived. Three machines (test/hosts) each run a peer, an
// agent and keepalived with its default timing. Both addresses are on the machine that fails, and lead to the same proxies and the same
// service. That has two replicas, one of them on this machine. The clients are behind a router.

import { spawn } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { renderTable } from '../src/cli/output/table.ts';
import { assert, present } from '../src/lib/assert.ts';
import type { SharedAddress } from '../src/model/objects.ts';
import { nowMs } from '../test/chaos/history.ts';
import type { Cluster } from '../test/e2e/cluster.ts';
import { request } from '../test/e2e/http.ts';
import { projectRoot } from '../test/e2e/program.ts';
import type { Box } from '../test/hosts/box.ts';
import { startCluster } from '../test/hosts/cluster.ts';
import { canHost, Hosts } from '../test/hosts/hosts.ts';
import { hasAddress, Router, sharedAddress, type Visit } from '../test/hosts/router.ts';
import { median } from './median.ts';

const addresses = { orion: sharedAddress, keepalived: '10.218.200.20' } as const;
const port = 3_000;

/** Seconds from the pulled plug. */
interface Outage {
  readonly system: string;
  readonly machine: string;
  /** Until the first response. */
  readonly first: number;
  /** Until the start of the last request that failed or took more than half a second. */
  readonly lastSlow: number;
}

export async function benchAddress(runs: number): Promise<void> {
  if (!canHost) return;
  const outages: Outage[] = [];
  for (let run = 0; run < 2 * runs; run += 1) {
    const pair = await measure(run % 2 === 0 ? 'leader' : 'follower');
    process.stderr.write(`${JSON.stringify(pair)}\n`);
    outages.push(...pair);
  }
  const rows = outages.slice(0, 4).map(({ system, machine }) => {
    const own = outages.filter((one) => one.system === system && one.machine === machine);
    const firsts = own.map(({ first }) => first);
    const lastSlow = median(own.map((one) => one.lastSlow));
    return { system, machine, runs, first: median(firsts), firstMax: Math.max(...firsts), lastSlow };
  });
  process.stdout.write(
    renderTable<(typeof rows)[number]>(
      [
        { title: 'MACHINE', cell: (row) => row.machine },
        { title: 'SYSTEM', cell: (row) => row.system },
        { title: 'FIRST RESPONSE P50 S', cell: (row) => row.first.toFixed(1) },
        { title: 'MAX S', cell: (row) => row.firstMax.toFixed(1) },
        { title: 'LAST SLOW REQUEST P50 S', cell: (row) => row.lastSlow.toFixed(1) },
      ],
      rows,
    ),
  );
  for (const row of rows) process.stdout.write(`${JSON.stringify({ bench: 'address', ...row })}\n`);
}

async function measure(machine: 'leader' | 'follower'): Promise<Outage[]> {
  const hosts = await Hosts.start(['pi-1', 'pi-2', 'pi-3', 'router']);
  const router = await Router.start(hosts);
  try {
    const boxes = hosts.boxes.slice(0, 3);
    const cluster = await startCluster(hosts, { peers: boxes, nodes: boxes });
    const victim = await prepare(cluster, boxes, machine);
    const clients = Object.entries(addresses).map(([system, address], i) => {
      const visits: Visit[] = [];
      router.forward(80 + i, `${address}:${port}`);
      const options = { port: 80 + i, everyMs: 50, pauseMs: 0, timeoutMs: 3_000 };
      return { system, visits, stop: router.visit(options, (visit) => visits.push(visit)) };
    });
    await sleep(2_000 + Math.random() * 1_000); // Any phase of the heartbeats.
    assert(
      Object.values(addresses).every((one) => hasAddress(victim, one)),
      'one machine has both addresses',
    );
    const crashed = victim.crash();
    const pulledMs = nowMs();
    await Promise.all([crashed, sleep(12_000)]);
    await Promise.all(clients.map(({ stop }) => stop()));
    return clients.map(({ system, visits }) => {
      const later = visits.filter(({ beginMs }) => beginMs > pulledMs);
      const slow = later.filter(({ beginMs, endMs, error }) => error !== undefined || endMs - beginMs > 500);
      const firstMs = later.find(({ error }) => error === undefined)?.endMs ?? Infinity;
      const lastMs = Math.max(...slow.map(({ beginMs }) => beginMs));
      return { system, machine, first: (firstMs - pulledMs) / 1_000, lastSlow: (lastMs - pulledMs) / 1_000 };
    });
  } finally {
    await router.close();
    await hosts.close();
  }
}

/** Returns the machine that has both addresses. */
async function prepare(
  cluster: Cluster,
  boxes: readonly Box[],
  machine: 'leader' | 'follower',
): Promise<Box> {
  const send = (method: string, path: string, body: object): Promise<unknown> =>
    cluster.until(`${path} succeeds`, async () => {
      const { status } = await request(`${(await cluster.leader()).api}/api/${path}`, { method, body });
      return status < 300;
    });
  await send('PUT', 'addresses/shared', { address: sharedAddress });
  const victim = await cluster.until('two nodes can take over', async () => {
    const { status } = (await cluster.get<SharedAddress>('/api/addresses/shared')).body;
    return status.standby.length === 2 ? boxes.find((box) => hasAddress(box)) : undefined;
  });
  const other = present(boxes.filter((box) => box !== victim)[Math.round(Math.random())], 'there are three');
  await send('POST', `nodes/${other.name}/cordon`, {});
  const program = { path: join(projectRoot, 'dist/test/chaos/traffic'), entry: 'service-main.js' };
  const web = { ...program, name: 'web', replicas: 2, ports: [{ name: 'http', publish: port }] };
  await send('POST', 'apply', {
    apiVersion: 'orion/v1',
    kind: 'Config',
    metadata: { name: 'web' },
    spec: { services: [web] },
  });
  const replicas = await cluster.untilRuns('web', 2);
  assert(replicas.filter(({ spec }) => spec.node === victim.name).length === 1, 'one replica will fail');
  const to = machine === 'leader' ? victim.name : other.name;
  if ((await cluster.leader()).id !== to) await send('POST', 'cluster/transfer', { to });
  for (const box of boxes) startKeepalived(box, box === victim ? 150 : 100);
  await cluster.until('keepalived has its address', () => hasAddress(victim, addresses.keepalived));
  return victim;
}

/** It ends with its machine. */
function startKeepalived(box: Box, priority: number): void {
  const directory = mkdtempSync(join(box.directory, 'keepalived-'));
  const lines = [
    'interface eth0',
    'virtual_router_id 51',
    `priority ${priority}`,
    'virtual_ipaddress {',
    addresses.keepalived,
    '}',
  ];
  writeFileSync(join(directory, 'conf'), `vrrp_instance bench {\n${lines.join('\n')}\n}\n`);
  const files = [
    `--use-file=${directory}/conf`,
    `--pid=${directory}/pid`,
    `--vrrp_pid=${directory}/vrrp-pid`,
  ];
  const [command = '', ...args] = [
    ...box.prefix,
    'keepalived',
    '--dont-fork',
    '--vrrp',
    '--no-syslog',
    ...files,
  ];
  spawn(command, args, { stdio: ['ignore', 'ignore', 'inherit'] });
}
