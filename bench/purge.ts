// Fills a queue to its limit and purges it: the time, the CPU time of three peers, and the longest wait of a concurrent write.

import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { renderTable } from '../src/cli/output/table.ts';
import { OrionClient } from '../src/client/index.ts';
import { queueLimits } from '../src/features/queues/limits.ts';
import { assert } from '../src/lib/assert.ts';
import { Cluster } from '../test/e2e/cluster.ts';
import { mainFile } from '../test/e2e/program.ts';
import { sum } from './cost/counters.ts';
import { median } from './median.ts';
import { processorUse } from './process-use.ts';
import { valueOf } from './target.ts';

const { queueMax, batchMessagesMax } = queueLimits;
/** Covers the flush that follows a step. */
const settleMs = 1_000;
const writeEveryMs = 20;

type Figures = Readonly<Record<'ms' | 'cpuMs' | 'stallMs', number>>;

const steps = {
  push: async (client: OrionClient) => {
    const batch = Array.from({ length: batchMessagesMax }, (_, i) => ({ data: valueOf(i) }));
    for (let done = 0; done < queueMax.messages; done += batch.length)
      await client.queue('bench').pushBatch(batch);
  },
  purge: async (client: OrionClient) => {
    assert((await client.queue('bench').purge()) === queueMax.messages, 'all messages are deleted');
  },
};

interface Row {
  readonly build: string;
  readonly cluster: Cluster;
  readonly step: keyof typeof steps;
  readonly rounds: Figures[];
}

/** `otherMains`: `dist/src/main.js` of other builds. */
export async function benchPurge(rounds: number, otherMains: readonly string[]): Promise<void> {
  const rows: Row[] = [];
  try {
    for (const main of [mainFile, ...otherMains]) {
      const cluster = await Cluster.start({ peers: 3, agents: 0, mainFile: resolve(main) });
      const build = main === mainFile ? 'this' : main;
      for (const step of ['push', 'purge'] as const) rows.push({ build, cluster, step, rounds: [] });
    }
    for (let round = 0; round < rounds; round += 1)
      for (const row of rows) row.rounds.push(await measure(row));
  } finally {
    for (const cluster of new Set(rows.map((row) => row.cluster))) await cluster.stop();
  }
  const cell = (figure: keyof Figures) => (row: Row) =>
    median(row.rounds.map((one) => one[figure])).toFixed(0);
  process.stdout.write(
    renderTable<Row>(
      [
        { title: 'BUILD', cell: (row) => row.build },
        { title: 'STEP', cell: (row) => row.step },
        { title: 'MS', cell: cell('ms') },
        { title: 'CPU MS', cell: cell('cpuMs') },
        { title: 'SLOWEST WRITE MS', cell: cell('stallMs') },
      ],
      rows,
    ),
  );
  for (const { cluster: _cluster, ...row } of rows)
    process.stdout.write(`${JSON.stringify({ bench: 'purge', ...row })}\n`);
}

async function measure({ cluster, step }: Row): Promise<Figures> {
  const client = new OrionClient({ peers: [(await cluster.leader()).api] });
  const cpuMs = (): number => sum(cluster.peers.map(({ pid }) => processorUse(pid).ms));
  const cpuBeforeMs = cpuMs();
  const ended = new AbortController();
  const run = async (): Promise<number> => {
    const startMs = performance.now();
    await steps[step](client);
    return sleep(settleMs, performance.now() - startMs);
  };
  const [ms, stallMs] = await Promise.all([
    run().finally(() => ended.abort()),
    slowestWriteMs(client, ended.signal),
  ]);
  return { ms, cpuMs: cpuMs() - cpuBeforeMs, stallMs };
}

async function slowestWriteMs(client: OrionClient, stop: AbortSignal): Promise<number> {
  let slowestMs = 0;
  while (!stop.aborted) {
    const startMs = performance.now();
    await client.putSetting('bench', String(startMs));
    slowestMs = Math.max(slowestMs, performance.now() - startMs);
    await sleep(writeEveryMs);
  }
  return slowestMs;
}
