// Time from the loss of a machine until all its replicas respond on other machines. Three machines on a private network
// (test/hosts) each run a peer, an agent and two replicas; the client runs on a fourth.

import { renderTable } from '../src/cli/output/table.ts';
import { present } from '../src/lib/assert.ts';
import type { Assignment } from '../src/model/objects.ts';
import type { Cluster } from '../test/e2e/cluster.ts';
import { request } from '../test/e2e/http.ts';
import { echoScript } from '../test/e2e/services.ts';
import type { Box } from '../test/hosts/box.ts';
import { startCluster } from '../test/hosts/cluster.ts';
import { canHost, Hosts } from '../test/hosts/hosts.ts';
import { ask, copiesIn } from '../test/hosts/replicas.ts';

const replicas = 6;

/** What happens to the box, and what undoes it. */
interface Loss {
  readonly name: string;
  readonly leads: boolean;
  readonly strike: (box: Box) => void | Promise<void>;
  readonly undo: (box: Box) => void;
}

const losses: readonly Loss[] = [
  { name: 'leader, unplugged', leads: true, strike: (box) => box.cut(), undo: (box) => box.mend() },
  { name: 'other, unplugged', leads: false, strike: (box) => box.cut(), undo: (box) => box.mend() },
  { name: 'leader, shut down', leads: true, strike: (box) => box.shutDown(), undo: (box) => box.boot() },
  { name: 'other, shut down', leads: false, strike: (box) => box.shutDown(), undo: (box) => box.boot() },
];

/** Seconds from the loss. */
interface Times {
  /** All of its replicas have another node. */
  readonly placed: number;
  /** All of them answer there. */
  readonly answered: number;
}

export async function benchLostBox(runs: number): Promise<void> {
  if (!canHost) return;
  const hosts = await Hosts.start(['pi-1', 'pi-2', 'pi-3']);
  try {
    const cluster = await startCluster(hosts);
    const rows = [];
    for (const loss of losses) {
      const times: Times[] = [];
      for (let run = 1; run <= runs; run += 1) {
        const one = await measure(hosts, cluster, loss);
        times.push(one);
        const told = `placed after ${one.placed} s, answered after ${one.answered} s`;
        process.stderr.write(`${loss.name}, ${run}/${runs}: ${told}\n`);
      }
      rows.push({ box: loss.name, runs, ...summary(times) });
    }
    process.stdout.write(
      renderTable<(typeof rows)[number]>(
        [
          { title: 'BOX', cell: (row) => row.box },
          { title: 'RUNS', cell: (row) => String(row.runs) },
          { title: 'PLACED P50 S', cell: (row) => row.placedP50.toFixed(1) },
          { title: 'ANSWERED P50 S', cell: (row) => row.answeredP50.toFixed(1) },
          { title: 'ANSWERED MAX S', cell: (row) => row.answeredMax.toFixed(1) },
        ],
        rows,
      ),
    );
    for (const row of rows) process.stdout.write(`${JSON.stringify({ bench: 'lost-box', ...row })}\n`);
  } finally {
    await hosts.close();
  }
}

function summary(times: readonly Times[]): {
  readonly placedP50: number;
  readonly answeredP50: number;
  readonly answeredMax: number;
} {
  const median = (values: readonly number[]): number =>
    values.toSorted((a, b) => a - b)[Math.ceil(values.length / 2) - 1] ?? NaN;
  const answered = times.map((one) => one.answered);
  return {
    placedP50: median(times.map((one) => one.placed)),
    answeredP50: median(answered),
    answeredMax: Math.max(...answered),
  };
}

async function measure(hosts: Hosts, cluster: Cluster, loss: Loss): Promise<Times> {
  const placed = await spreadReplicas(cluster);
  const leader = await cluster.leader();
  const lost = present(
    hosts.boxes.find(({ name }) => (name === leader.id) === loss.leads),
    'there is such a box',
  );
  const client = present(
    hosts.boxes.find((box) => box !== lost),
    'others are left',
  );
  const indexes = placed.filter(({ spec }) => spec.node === lost.name).map(({ spec }) => spec.index);
  const { api } = cluster.peer(client.name);

  const startMs = performance.now();
  const struck = loss.strike(lost);
  const since = (): number => Math.round((performance.now() - startMs) / 10) / 100;
  let placedAfter: number | undefined;
  const answeredAfter = await cluster.until(`all replicas of ${lost.name} answer elsewhere`, async () => {
    const { body } = await request<{ items: Assignment[] }>(`${api}/api/assignments?consistency=stale`);
    const moved = body.items.filter(({ spec }) => indexes.includes(spec.index) && spec.node !== lost.name);
    if (moved.length < indexes.length) return undefined;
    placedAfter ??= since();
    if (moved.some(({ status }) => status.ports['http'] === undefined)) return undefined;
    await Promise.all(moved.map((replica) => ask(hosts, client, replica)));
    return since();
  });

  await struck;
  loss.undo(lost);
  await cluster.ready();
  await removeReplicas(hosts, cluster);
  return { placed: present(placedAfter, 'what answers was placed'), answered: answeredAfter };
}

/** Runs the service, with as many replicas on each box. */
async function spreadReplicas(cluster: Cluster): Promise<readonly Assignment[]> {
  const script = echoScript('a', '0.0.0.0');
  const body = cluster.manifest('web', [{ name: 'web', script, replicas, ports: ['http'] }]);
  await cluster.until('the service is accepted', async () => {
    const { api } = await cluster.leader();
    return (await request(`${api}/api/apply`, { method: 'POST', body })).status === 202;
  });
  return cluster.untilRuns('web', replicas);
}

async function removeReplicas(hosts: Hosts, cluster: Cluster): Promise<void> {
  await cluster.until('the service is deleted', async () => {
    const { api } = await cluster.leader();
    return [204, 404].includes((await request(`${api}/api/services/web`, { method: 'DELETE' })).status);
  });
  await cluster.until('no replica is left', () => hosts.boxes.flatMap(copiesIn).length === 0);
}
