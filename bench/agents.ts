// Convergence with many agents: three real peers, simulated agents over real WebSockets, ten replicas per node. One
// apply requests all replicas; then the leader is killed, and one more replica per node is requested.

import type { ChildProcess } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { renderTable } from '../src/cli/output/table.ts';
import type { Node, Service } from '../src/model/objects.ts';
import { Cluster } from '../test/e2e/cluster.ts';
import { request } from '../test/e2e/http.ts';
import { until } from '../test/e2e/until.ts';
import { killChild, startChild } from './child.ts';

const replicasANode = 10;
const replicasAService = 50;
/** Between two looks at the replicas. */
const lookMs = 100;
/** A peer looks at its event loop this often: a turn counts as so much longer than it is. */
const loopLookMs = 10;
const giveUpMs = 300_000;

interface Row {
  readonly nodes: number;
  readonly step: 'first apply' | 'leader killed';
  readonly replicas: number;
  /** From the request, or from the leader's death, until every replica runs. */
  readonly settledMs: number;
  readonly elections: number;
  /** How long the event loop of any peer was busy without a break, at most. */
  readonly longestTurnMs: number;
}

/** `runs` times each: a row has the medians. */
export async function benchAgents(runs: number, nodes: readonly number[]): Promise<void> {
  const rows: Row[] = [];
  for (const count of nodes) {
    const measured: Row[][] = [];
    for (let run = 0; run < runs; run += 1) {
      measured.push(await measure(count));
      process.stderr.write(`${count} nodes, ${run + 1}/${runs}: ${JSON.stringify(measured.at(-1))}\n`);
    }
    for (const step of ['first apply', 'leader killed'] as const) {
      rows.push(medians(measured.flat().filter((row) => row.step === step)));
    }
  }
  process.stdout.write(
    renderTable<Row>(
      [
        { title: 'NODES', cell: (row) => String(row.nodes) },
        { title: 'STEP', cell: (row) => row.step },
        { title: 'REPLICAS', cell: (row) => String(row.replicas) },
        { title: 'ALL RUN AFTER MS', cell: (row) => String(row.settledMs) },
        { title: 'ELECTIONS', cell: (row) => String(row.elections) },
        { title: 'LONGEST TURN MS', cell: (row) => String(row.longestTurnMs) },
      ],
      rows,
    ),
  );
  for (const row of rows) process.stdout.write(`${JSON.stringify({ bench: 'agents', ...row })}\n`);
}

async function measure(nodes: number): Promise<Row[]> {
  const cluster = await Cluster.start({ peers: 3, agents: 0 });
  const agents = startAgents(nodes, cluster.peerUrls());
  try {
    await cluster.until(
      'every node is ready',
      async () => {
        const all = await cluster.list<Node>('nodes');
        return all.filter(({ status }) => status.state === 'ready').length === nodes;
      },
      giveUpMs,
    );
    const replicas = nodes * replicasANode;
    await longestTurnMs(cluster); // from now on
    const first = await settle(cluster, { owner: 'first', replicas });
    await (await cluster.leader()).kill();
    const second = await settle(cluster, { owner: 'second', replicas: nodes });
    return [
      { nodes, step: 'first apply', replicas, ...first },
      { nodes, step: 'leader killed', replicas: nodes, ...second },
    ];
  } finally {
    await killChild(agents);
    await cluster.stop();
  }
}

function startAgents(count: number, urls: readonly string[]): ChildProcess {
  const program = fileURLToPath(new URL('./simulated-agents.js', import.meta.url));
  return startChild(process.execPath, [program, String(count), ...urls]);
}

/** Asks for `replicas`, and waits until they run. */
async function settle(
  cluster: Cluster,
  wanted: { readonly owner: string; readonly replicas: number },
): Promise<Pick<Row, 'settledMs' | 'elections' | 'longestTurnMs'>> {
  const termOf = async (): Promise<number> => {
    const running = cluster.peers.filter((peer) => peer.running);
    return Math.max(
      ...(await Promise.all(running.map(async (peer) => (await cluster.clusterView(peer)).term))),
    );
  };
  const beganMs = performance.now();
  const term = await termOf();
  await cluster.until('the manifest is applied', () => apply(cluster, wanted), giveUpMs);
  await until(
    `${wanted.replicas} replicas run`,
    async () => {
      await sleep(lookMs);
      const services = await cluster.list<Service>('services');
      const own = services.filter(({ metadata }) => metadata.owner === wanted.owner);
      return own.reduce((sum, { status }) => sum + status.ready, 0) === wanted.replicas;
    },
    giveUpMs,
  );
  const settledMs = Math.round(performance.now() - beganMs);
  return { settledMs, elections: (await termOf()) - term, longestTurnMs: await longestTurnMs(cluster) };
}

async function apply(
  cluster: Cluster,
  { owner, replicas }: { readonly owner: string; readonly replicas: number },
): Promise<boolean> {
  const services = Array.from({ length: Math.ceil(replicas / replicasAService) }, (_, i) => ({
    name: `${owner}-${i}`,
    path: '/tmp',
    runtime: 'node',
    entry: 'none.js',
    replicas: Math.min(replicasAService, replicas - i * replicasAService),
    ports: [{ name: 'http' }],
  }));
  const body = { apiVersion: 'orion/v1', kind: 'Config', metadata: { name: owner }, spec: { services } };
  const peer = await cluster.leader();
  const { status } = await request(`${peer.api}/api/apply`, { method: 'POST', body });
  return status < 300;
}

/** Of all peers that run, since this was asked last. */
async function longestTurnMs(cluster: Cluster): Promise<number> {
  const turns = cluster.peers
    .filter((peer) => peer.running)
    .map(async ({ api }) => {
      const { body } = await request<string>(`${api}/metrics`);
      const seconds = /^orion_nodejs_eventloop_lag_max_seconds (\S+)$/m.exec(body)?.[1];
      return Number(seconds) * 1_000 - loopLookMs;
    });
  return Math.round(Math.max(...(await Promise.all(turns))));
}

function medians(rows: readonly Row[]): Row {
  const [first] = rows;
  if (first === undefined) throw new Error('there is a run of each step');
  const median = (figure: (row: Row) => number): number => {
    const sorted = rows.map(figure).sort((a, b) => a - b);
    return sorted[Math.floor((sorted.length - 1) / 2)] ?? NaN;
  };
  return {
    ...first,
    settledMs: median((row) => row.settledMs),
    elections: median((row) => row.elections),
    longestTurnMs: median((row) => row.longestTurnMs),
  };
}
