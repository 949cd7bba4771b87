// Writes to a secure cluster through `orion/client`, beside etcd with TLS. All stores keep running and are loaded in turn.

import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { resolve } from 'node:path';
import { renderTable } from '../../src/cli/output/table.ts';
import { startLocked, tokenFor } from '../../test/e2e/locked.ts';
import { mainFile } from '../../test/e2e/program.ts';
import { killChild } from '../child.ts';
import { etcdIsInstalled, startEtcd } from '../etcd-target.ts';
import { median } from '../median.ts';
import type { Run, Store, WriteFigures } from './writers-main.ts';

const writerCounts = [16, 64, 256];
const warming: Run = { writers: 64, ms: 7_000 };
/** Connections open in steps before a run: hundreds of handshakes at once would drive the client to a follower. */
const rampStep: Run = { writers: 16, ms: 20 };
const runMs = 3_000;

interface Row {
  readonly name: string;
  readonly writers: number;
  readonly client: ChildProcess;
  readonly rounds: WriteFigures[];
}

/** `otherMains`: `dist/src/main.js` of other builds. Each is loaded through its own client library. */
export async function benchWrites(rounds: number, otherMains: readonly string[]): Promise<void> {
  if (!etcdIsInstalled()) throw new Error('This benchmark needs etcd on the PATH.');
  const stops: (() => Promise<void>)[] = [];
  const clients = new Map<string, ChildProcess>();
  const addClient = async (name: string, store: Store): Promise<void> => {
    const client = fork(new URL('./writers-main.js', import.meta.url), [JSON.stringify(store)]);
    stops.push(() => killChild(client));
    clients.set(name, client);
    await measure(client, warming);
  };
  try {
    for (const main of [mainFile, ...otherMains]) {
      const { cluster, signer } = await startLocked({ peers: 3, agents: 0, mainFile: resolve(main) });
      stops.push(() => cluster.stop());
      await addClient(main === mainFile ? 'orion' : main, {
        kind: 'orion',
        clientPath: resolve(main, '../client/index.js'),
        token: await tokenFor(cluster, 'bench'),
        url: (await cluster.leader()).api,
        ca: signer.certificate,
        pids: cluster.peers.map(({ pid }) => pid),
      });
    }
    const etcd = await startEtcd({ hasTls: true });
    stops.push(() => etcd.stop());
    const store = { kind: 'etcd', ...(await etcd.secureLeader()), pids: etcd.pids() } as const;
    await addClient('etcd', { ...store, isMultiplexed: false });
    await addClient('etcd, one connection', { ...store, isMultiplexed: true });
    process.stdout.write(render(await measureRounds(clients, rounds)));
  } finally {
    for (const stop of stops.toReversed()) await stop();
  }
}

async function measureRounds(clients: ReadonlyMap<string, ChildProcess>, rounds: number): Promise<Row[]> {
  const rows = writerCounts.flatMap((writers) =>
    [...clients].map(([name, client]): Row => ({ name, writers, client, rounds: [] })),
  );
  for (let round = 0; round < rounds; round += 1) {
    for (const row of round % 2 === 0 ? rows : rows.toReversed()) {
      const { name, writers, client } = row;
      const figures = await measure(client, { writers, ms: runMs });
      process.stdout.write(`${JSON.stringify({ bench: 'writes', round, name, writers, ...figures })}\n`);
      row.rounds.push(figures);
    }
  }
  return rows;
}

async function measure(client: ChildProcess, run: Run): Promise<WriteFigures> {
  for (let { writers } = rampStep; writers <= run.writers; writers += rampStep.writers) {
    await load(client, { ...rampStep, writers });
  }
  return load(client, run);
}

async function load(client: ChildProcess, run: Run): Promise<WriteFigures> {
  client.send(run);
  const [figures] = await once(client, 'message', { signal: AbortSignal.timeout(run.ms + 30_000) });
  return figures as WriteFigures;
}

/** Medians over the rounds. Ratios are taken within each round. */
function render(rows: readonly Row[]): string {
  const own = (figure: keyof WriteFigures) => (row: Row) =>
    median(row.rounds.map((one) => one[figure])).toFixed(0);
  const ratio = (figure: keyof WriteFigures) => (row: Row) => {
    const etcd = rows.find(({ name, writers }) => name === 'etcd' && writers === row.writers);
    return median(row.rounds.map((one, at) => one[figure] / (etcd?.rounds[at]?.[figure] ?? NaN))).toFixed(2);
  };
  return renderTable<Row>(
    [
      { title: 'WRITERS', cell: (row) => String(row.writers) },
      { title: 'TARGET', cell: (row) => row.name },
      { title: 'WRITES/S', cell: own('perSecond') },
      { title: '× ETCD', cell: ratio('perSecond') },
      { title: 'P99 MS', cell: own('p99Ms') },
      { title: 'P99 × ETCD', cell: ratio('p99Ms') },
      { title: 'SERVERS µS', cell: own('cpuMicros') },
      { title: 'CLIENT µS', cell: own('clientMicros') },
    ],
    rows,
  );
}
