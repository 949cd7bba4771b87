// The CPU time that health checks cost an agent and the shells that start commands for it: alternating runs with and
// without the checks of many replicas. One server responds for all replicas. The work of a command after its start is
// not counted.

import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { probeOf } from '../agent/checks/probes.ts';
import { ReplicaHealth } from '../agent/checks/replica-health.ts';
import { Machine } from '../agent/fingerprint/machine.ts';
import { Cgroups } from '../agent/runtimes/process/cgroups.ts';
import { EventLoops } from '../agent/runtimes/process/event-loops.ts';
import { createRuntimes } from '../agent/runtimes/runtimes.ts';
import { SecretOpening } from '../agent/secrets/opening.ts';
import { renderTable } from '../src/cli/output/table.ts';
import { ArchiveClient } from '../src/client/archives.ts';
import { present } from '../src/lib/assert.ts';
import { systemClock } from '../src/lib/clock.ts';
import type { Check } from '../src/model/services/health.ts';
import { nodeHttp } from '../src/platform/net/node-http.ts';
import type { Assigned } from '../src/protocol/agent/agent.ts';
import { killChild, startChild } from './child.ts';

const server = `const server = require('node:http').createServer((request, response) => response.end('ok'));
  server.listen(0, '127.0.0.1', () => console.log(server.address().port));`;

const methods: Readonly<Record<string, Check>> = {
  http: { http: '/healthz' },
  tcp: { tcp: 'http' },
  command: { command: ['/bin/true'] },
};

/** One check of each replica falls into it, whenever it begins. */
const roundMs = 5_000;

interface Row {
  readonly method: string;
  readonly replicas: number;
  /** Of one core, in percent: the median of all pairs, the least and the most. */
  readonly percent: readonly [number, number, number];
}

export async function benchChecks(replicas: number, pairs: number): Promise<void> {
  const child = startChild(process.execPath, ['-e', server]);
  const [line] = await once(createInterface(present(child.stdout, 'its output is a pipe')), 'line');
  const rows: Row[] = [];
  for (const [method, check] of Object.entries(methods)) {
    const measured: number[] = [];
    for (let pair = 0; pair < pairs; pair += 1) {
      const idle = await percentOfCore();
      const stop = await begin(replicas, check, Number(line));
      measured.push((await percentOfCore()) - idle);
      stop();
      process.stderr.write(`${method} ${pair + 1}/${pairs}: ${measured.at(-1)?.toFixed(1)} %\n`);
    }
    const sorted = measured.toSorted((a, b) => a - b);
    const at = (share: number): number => sorted[Math.round(share * (sorted.length - 1))] ?? 0;
    rows.push({ method, replicas, percent: [at(0.5), at(0), at(1)] });
  }
  await killChild(child);
  process.stdout.write(
    renderTable<Row>(
      [
        { title: 'CHECK', cell: (row) => row.method },
        { title: 'REPLICAS', cell: (row) => String(row.replicas) },
        { title: '% OF A CORE', cell: (row) => row.percent.map((one) => one.toFixed(1)).join(', ') },
      ],
      rows,
    ),
  );
  for (const row of rows) process.stdout.write(`${JSON.stringify({ bench: 'checks', ...row })}\n`);
}

/** Over two rounds. */
async function percentOfCore(): Promise<number> {
  const beganMs = performance.now();
  const before = process.cpuUsage();
  const shellsBefore = shellTimes();
  await sleep(2 * roundMs);
  const { user, system } = process.cpuUsage(before);
  let usedMs = (user + system) / 1_000;
  for (const [pid, ms] of shellTimes()) usedMs += ms - (shellsBefore.get(pid) ?? 0);
  return (usedMs / (performance.now() - beganMs)) * 100;
}

/** Processor time of each shell that this process has started, in milliseconds, by pid. */
function shellTimes(): ReadonlyMap<string, number> {
  const times = new Map<string, number>();
  for (const pid of readdirSync('/proc').filter((name) => /^\d+$/.test(name))) {
    try {
      const [, name, , parent] = readFileSync(`/proc/${pid}/stat`, 'utf8').split(' ');
      if (name !== '(sh)' || Number(parent) !== process.pid) continue;
      const [nanoseconds] = readFileSync(`/proc/${pid}/schedstat`, 'utf8').split(' ');
      times.set(pid, Number(nanoseconds) / 1e6);
    } catch {
      // It has ended meanwhile.
    }
  }
  return times;
}

/** Checks as of replicas that an agent found again. Resolves once all commands have their shells, which start in the second round. */
async function begin(count: number, check: Check, port: number): Promise<() => void> {
  const { node: runtime } = createRuntimes({
    agentId: 'bench',
    nodeId: 'bench',
    logFileOf: () => '/dev/null',
    runFileOf: () => '/dev/null',
    clusterId: () => undefined,
    directory: '/nowhere',
    archives: new ArchiveClient(nodeHttp, () => []),
    onReport: () => {},
    eventLoops: new EventLoops('bench', '/nowhere'),
    cgroups: new Cgroups('bench'),
    secrets: new SecretOpening('bench', '/nowhere'),
    machine: new Machine('/nowhere'),
  });
  const healths = Array.from({ length: count }, (_, index) => {
    const running = { assigned: assignedOf(index), ports: { http: port }, runtime, process };
    return new ReplicaHealth(
      { ready: check },
      {
        clock: systemClock,
        fraction: Math.random,
        probeOf: (one) => probeOf(one, running),
        portProbe: undefined,
        ageMs: 60_000,
        known: { ready: true, hasLived: false },
        onReport: () => {
          throw new Error('a replica of the benchmark is not ready');
        },
        onKnown: () => {},
        onUnhealthy: () => {},
      },
    );
  });
  await sleep(2 * roundMs);
  for (let shells = -1; shells !== shellTimes().size; await sleep(roundMs)) shells = shellTimes().size;
  return () => {
    for (const health of healths) health.stop();
  };
}

const assignedOf = (index: number): Assigned => ({
  assignmentId: `bench-${index}`,
  service: 'bench',
  index,
  revision: 1,
  desired: 'running',
  workload: {
    path: '/',
    runtime: 'node',
    entry: 'server.js',
    args: [],
    ports: [{ name: 'http' }],
    env: {},
    resources: { cpu: 0, memory: 0 },
    restart: 'always',
    stop: { signal: 'SIGTERM', graceSeconds: 10 },
  },
});
