// What orion takes from an idle machine with a peer, an agent and a proxy, in a secure cluster of three with one service.
// The clusters of all builds run side by side, so that they are compared at one moment.

import { copyFileSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { agentUnit, peerUnit } from '../src/cli/install/units.ts';
import { present } from '../src/lib/assert.ts';
import { readOr } from '../src/platform/process/proc-files.ts';
import { findProxies } from '../src/platform/process/proxy-processes.ts';
import { Cluster } from '../test/e2e/cluster.ts';
import { request } from '../test/e2e/http.ts';
import { equip } from '../test/e2e/locked.ts';
import { freePorts } from '../test/e2e/ports.ts';
import { type Program, projectRoot } from '../test/e2e/program.ts';
import { processorUse } from './process-use.ts';

const measuredSeconds = 30;

/** `settleSeconds`: before the measurement; V8 may take 100 to shrink its heap. `others`: the directories of further builds. */
export async function benchIdle(settleSeconds: number, others: readonly string[]): Promise<void> {
  const clusters = new Map<string, Cluster>();
  try {
    for (const build of [projectRoot, ...others]) {
      const cluster = await Cluster.create({
        agents: 3,
        agentArgs: ['--dns-port', String((await freePorts(1))[0])],
        mainFile: resolve(build, 'dist/src/main.js'),
      });
      clusters.set(build, cluster);
      await start(cluster, build);
    }
    process.stderr.write(`idle for ${settleSeconds} s, then measured for ${measuredSeconds} s\n`);
    await sleep(settleSeconds * 1_000);
    const rows = (await Promise.all([...clusters].map(([build, cluster]) => measure(cluster, build)))).flat();
    console.table(rows);
    for (const row of rows) process.stdout.write(`${JSON.stringify({ bench: 'idle', ...row })}\n`);
  } finally {
    for (const cluster of clusters.values()) await cluster.stop();
  }
}

const machineOf = ({ peers, agents }: Cluster): Readonly<Record<'peer' | 'agent', Program>> => ({
  peer: present(peers[0], 'a cluster has peers'),
  agent: present(agents[0], 'this cluster has agents'),
});

const proxyOf = (agent: Program): number | undefined =>
  findProxies().find(({ parentPid }) => parentPid === agent.pid)?.pid;

async function start(cluster: Cluster, build: string): Promise<void> {
  const { peer, agent } = machineOf(cluster);
  for (const one of cluster.peers) applyUnit(one, join(build, 'examples/systemd', peerUnit));
  for (const one of cluster.agents) applyUnit(one, join(build, 'examples/systemd', agentUnit));
  // PSS divides shared pages among their users, so the measured machine needs its own copy of Node.
  peer.node = agent.node = join(cluster.directory, 'node');
  copyFileSync(process.execPath, peer.node);
  await equip(cluster);
  for (const one of [...cluster.peers, agent]) one.start();
  await cluster.ready();

  const ports = [{ name: 'http', publish: (await freePorts(1))[0] }];
  const services = [{ name: 'idle', runtime: 'command', path: '/', command: ['sleep', 'infinity'], ports }];
  const body = { ...cluster.manifest('idle', []), spec: { services } };
  await cluster.until('the service is applied', async () => {
    const response = await request(`${cluster.peer(peer.id).api}/api/apply`, {
      method: 'POST',
      body,
      security: cluster.security,
    });
    if (response.status === 202) return true;
    throw new Error(JSON.stringify(response.body));
  });
  await cluster.until('the proxy runs', () => proxyOf(agent));
  for (const other of cluster.agents.slice(1)) other.start();
  await cluster.ready();
}

export function applyUnit(program: Program, path: string): void {
  program.env = variablesOfUnit(path);
}

/** The variables of a systemd unit, except those that describe an installation. */
export function variablesOfUnit(path: string): Record<string, string> {
  const lines = readFileSync(path, 'utf8').matchAll(/^Environment="?(?!ORION_)(\w+)=([^"\n]*)/gm);
  return Object.fromEntries([...lines].map((line) => line.slice(1)));
}

async function measure(cluster: Cluster, build: string): Promise<object[]> {
  const { peer, agent } = machineOf(cluster);
  const proxy = present(proxyOf(agent), 'the proxy runs');
  const leader = await cluster.leader();
  const follower = present(
    cluster.peers.find((one) => one !== leader),
    'a peer follows',
  );
  const [leading, following, ofAgent, ofProxy] = await Promise.all([
    activityOf(leader.pid),
    activityOf(follower.pid),
    activityOf(agent.pid),
    activityOf(proxy),
  ]);
  const row = (part: string, pids: readonly number[], activities: readonly Activity[]): object => ({
    build,
    part,
    pssMiB: Math.round(sum(pids.flatMap(withWatchdog), (pid) => shareMiB(pid, 'Pss'))),
    anonymousMiB: Math.round(sum(pids.flatMap(withWatchdog), (pid) => shareMiB(pid, 'Pss_Anon'))),
    corePercent: Number((sum(activities, ({ ms }) => ms) / measuredSeconds / 10).toFixed(2)),
    wakeUpsPerSecond: Math.round(sum(activities, ({ wakeUps }) => wakeUps) / measuredSeconds),
  });
  const all = [peer.pid, agent.pid, proxy];
  return [
    row('peer, following', [peer.pid], [following]),
    row('agent', [agent.pid], [ofAgent]),
    row('proxy', [proxy], [ofProxy]),
    row('machine, following', all, [following, ofAgent, ofProxy]),
    row('machine, leading', all, [leading, ofAgent, ofProxy]),
  ];
}

type Activity = Readonly<Record<'ms' | 'wakeUps', number>>;

async function activityOf(pid: number): Promise<Activity> {
  const read = (): Activity => {
    const uses = [pid, ...watchdogsOf(pid)].map(processorUse);
    const ms = sum(uses, (use) => use.ms) + sum([pid, ...watchdogsOf(pid)], exitedChildrenMs);
    return { ms, wakeUps: sum(uses, (use) => use.wakeUps) };
  };
  const before = read();
  await sleep(measuredSeconds * 1_000);
  const after = read();
  return { ms: after.ms - before.ms, wakeUps: after.wakeUps - before.wakeUps };
}

const sum = <T>(items: readonly T[], valueOf: (item: T) => number): number =>
  items.reduce((total, item) => total + valueOf(item), 0);

const childrenOf = (pid: number): number[] =>
  readOr(`/proc/${pid}/task/${pid}/children`).split(' ').filter(Boolean).map(Number);

const treeOf = (pid: number): number[] => [pid, ...childrenOf(pid).flatMap(treeOf)];

const watchdogsOf = (pid: number): number[] =>
  childrenOf(pid).filter((child) => readOr(`/proc/${child}/cmdline`).includes('orion-watchdog'));

const withWatchdog = (pid: number): number[] => [pid, ...watchdogsOf(pid).flatMap(treeOf)];

const shareMiB = (pid: number, field: 'Pss' | 'Pss_Anon'): number =>
  Number(
    new RegExp(String.raw`^${field}:\s+(\d+)`, 'm').exec(readOr(`/proc/${pid}/smaps_rollup`))?.[1] ?? 0,
  ) / 1_024;

/** The fields `cutime` and `cstime`, which count hundredths of a second. */
const exitedChildrenMs = (pid: number): number =>
  sum(
    readOr(`/proc/${pid}/stat`)
      .replace(/^.*\) /, '')
      .split(' ')
      .slice(13, 15),
    Number,
  ) * 10;
