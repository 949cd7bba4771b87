// Requests through orion's proxy and others (proxies.ts), measured in turn, so that ratios are of one machine at one moment.
// Needs Debian's packages nginx-light, haproxy, caddy and wrk.

import { readFileSync } from 'node:fs';
import { renderTable } from '../src/cli/output/table.ts';
import { freePorts } from '../test/e2e/ports.ts';
import { outputFor, startChild } from './child.ts';
import { median } from './median.ts';
import { fixKeyExchange, type ProxyTarget, startProxies, startReplica, stopProxies } from './proxies.ts';

interface Scenario {
  readonly connections: number;
  readonly path: '/small' | '/large';
  readonly isSecure: boolean;
}

interface Measured {
  readonly requestsPerSecond: number;
  readonly p99Ms: number;
  /** Processor time of the proxy. */
  readonly cpuMicroseconds: number;
  /** For each request. */
  readonly pageFaults: number;
}

type Row = Scenario & Measured & { readonly target: string; readonly memoryMiB: number };

const scenarios: readonly Scenario[] = [false, true].flatMap((isSecure) =>
  (['/small', '/large'] as const).flatMap((path) =>
    [64, 512].map((connections) => ({ connections, path, isSecure })),
  ),
);

/** `rounds`: runs of each proxy in each scenario. */
export async function benchProxy(rounds: number, seconds: number, others: readonly string[]): Promise<void> {
  fixKeyExchange();
  try {
    await compare(rounds, seconds, [
      'orion',
      ...(others.length > 0 ? others : ['caddy', 'nginx', 'haproxy', 'undici']),
    ]);
  } finally {
    await stopProxies();
  }
}

async function compare(rounds: number, seconds: number, names: readonly string[]): Promise<void> {
  const [replica = 0] = await freePorts(1);
  await startReplica(replica);
  const targets = await startProxies(replica, names);
  for (const target of targets) for (const isSecure of [false, true]) await warmUp(target, isSecure);
  const rows: Row[] = [];
  for (const scenario of scenarios) {
    const results = targets.map((): Measured[] => []);
    for (let round = 0; round < rounds; round += 1)
      for (const [at, target] of targets.entries())
        results[at]?.push(await measure(target, scenario, seconds));
    for (const [at, target] of targets.entries()) {
      const of = (figure: keyof Measured): number => median(results[at]?.map((one) => one[figure]) ?? []);
      const row: Row = {
        target: target.name,
        ...scenario,
        requestsPerSecond: of('requestsPerSecond'),
        p99Ms: of('p99Ms'),
        cpuMicroseconds: of('cpuMicroseconds'),
        pageFaults: of('pageFaults'),
        memoryMiB: memoryOf(target.pid),
      };
      rows.push(row);
      process.stderr.write(`${JSON.stringify(row)}\n`);
    }
  }
  process.stdout.write(
    renderTable<Row>(
      [
        { title: 'TARGET', cell: (row) => row.target },
        { title: 'CONNECTIONS', cell: (row) => String(row.connections) },
        { title: 'ANSWER', cell: (row) => (row.path === '/small' ? '100 B' : '100 kB') },
        { title: 'TLS', cell: (row) => (row.isSecure ? 'yes' : 'no') },
        { title: 'REQUESTS/S', cell: (row) => String(row.requestsPerSecond) },
        { title: 'P99 MS', cell: (row) => String(row.p99Ms) },
        { title: 'CPU µS/REQUEST', cell: (row) => String(row.cpuMicroseconds) },
        { title: 'FAULTS/REQUEST', cell: (row) => String(row.pageFaults) },
        { title: 'MEMORY MIB', cell: (row) => String(row.memoryMiB) },
      ],
      rows,
    ),
  );
  for (const row of rows) process.stdout.write(`${JSON.stringify({ bench: 'proxy', ...row })}\n`);
}

/** Nobody is measured on cold code. */
async function warmUp(target: ProxyTarget, isSecure: boolean): Promise<void> {
  for (let left = 20_000; left > 0;) {
    const { requestsPerSecond } = await measure(target, { connections: 64, path: '/small', isSecure }, 2);
    left -= requestsPerSecond * 2;
  }
}

async function measure(
  { pid, http, https }: ProxyTarget,
  { connections, path, isSecure }: Scenario,
  seconds: number,
): Promise<Measured> {
  const before = countersOf(pid);
  const url = isSecure ? `https://localhost:${https}${path}` : `http://localhost:${http}${path}`;
  const args = [
    '-t',
    '1',
    '-c',
    String(connections),
    '-d',
    `${seconds}s`,
    '--timeout',
    '60s',
    '--latency',
    url,
  ];
  const output = await outputFor(startChild('wrk', args), '');
  const after = countersOf(pid);
  const count = Number(/(\d+) requests in/.exec(output)?.[1]);
  if (count === 0) throw new Error(`${url} served no requests in ${seconds} s: try more seconds`);
  if (/Non-2xx|(?:connect|read|write) [1-9]/.test(output)) throw new Error(output);
  const [, value, unit] = /99%\s+([\d.]+)(us|ms|s)/.exec(output) ?? [];
  const toMs = { us: 0.001, ms: 1, s: 1_000 }[unit as 'us'];
  return {
    requestsPerSecond: Math.round(count / seconds),
    p99Ms: Number((Number(value) * toMs).toFixed(2)),
    cpuMicroseconds: Number((((after.cpuMs - before.cpuMs) * 1_000) / count).toFixed(1)),
    pageFaults: Number(((after.pageFaults - before.pageFaults) / count).toFixed(1)),
  };
}

/** Of all its threads, in user and kernel. */
function countersOf(pid: number): { readonly cpuMs: number; readonly pageFaults: number } {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8')
    .replace(/^.*\) /, '')
    .split(' ');
  return { cpuMs: (Number(fields[11]) + Number(fields[12])) * 10, pageFaults: Number(fields[7]) };
}

const memoryOf = (pid: number): number =>
  Math.round(Number(/^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1_024);
