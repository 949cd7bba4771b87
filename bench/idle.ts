// What an idle peer costs: memory and CPU time in an open and a locked cluster of three, without agents. All clusters run side
// by side, so that builds are compared on one machine at one moment.

import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { renderTable } from '../src/cli/output/table.ts';
import { Cluster } from '../test/e2e/cluster.ts';
import { startLocked } from '../test/e2e/locked.ts';
import { mainFile } from '../test/e2e/program.ts';
import { memoryMiB, processorUse } from './process-use.ts';

const measuredMs = 30_000;

interface Measured {
  readonly build: string;
  readonly mode: 'open' | 'locked';
  readonly cluster: Cluster;
}

interface Row {
  readonly build: string;
  readonly mode: string;
  readonly role: string;
  /** Resident when the cluster became ready. */
  readonly startedMiB: number;
  readonly residentMiB: number;
  readonly privateMiB: number;
  readonly corePercent: number;
  readonly wakeUpsPerSecond: number;
}

/** `settleSeconds`: before the measurement; V8 may take 100 to shrink its heap. `others`: the main.js of further builds. */
export async function benchIdle(settleSeconds: number, others: readonly string[]): Promise<void> {
  const all: Measured[] = [];
  const startedMiB = new Map<number, number>();
  try {
    for (const build of ['this', ...others]) {
      const options = { peers: 3, agents: 0, mainFile: build === 'this' ? mainFile : resolve(build) };
      for (const mode of ['open', 'locked'] as const) {
        const cluster = mode === 'open' ? await Cluster.start(options) : (await startLocked(options)).cluster;
        all.push({ build, mode, cluster });
        for (const { pid } of cluster.peers) startedMiB.set(pid, memoryMiB(pid));
      }
    }
    process.stderr.write(`idle for ${settleSeconds} s, then measured for ${measuredMs / 1_000} s\n`);
    await sleep(settleSeconds * 1_000);
    print((await Promise.all(all.map((one) => measure(one, startedMiB)))).flat());
  } finally {
    for (const { cluster } of all) await cluster.stop();
  }
}

async function measure(
  { build, mode, cluster }: Measured,
  startedMiB: ReadonlyMap<number, number>,
): Promise<Row[]> {
  const leader = await cluster.leader();
  const peers = cluster.peers.map((peer) => ({ pid: peer.pid, before: processorUse(peer.pid) }));
  const beganMs = performance.now();
  await sleep(measuredMs);
  const seconds = (performance.now() - beganMs) / 1_000;
  return peers.map(({ pid, before }) => {
    const after = processorUse(pid);
    return {
      build,
      mode,
      role: pid === leader.pid ? 'leader' : 'follower',
      startedMiB: Math.round(startedMiB.get(pid) ?? NaN),
      residentMiB: Math.round(memoryMiB(pid)),
      privateMiB: Math.round(memoryMiB(pid, 'RssAnon')),
      corePercent: Number(((after.ms - before.ms) / seconds / 10).toFixed(2)),
      wakeUpsPerSecond: Math.round((after.wakeUps - before.wakeUps) / seconds),
    };
  });
}

function print(rows: readonly Row[]): void {
  process.stdout.write(
    renderTable<Row>(
      [
        { title: 'BUILD', cell: (row) => row.build },
        { title: 'CLUSTER', cell: (row) => row.mode },
        { title: 'ROLE', cell: (row) => row.role },
        { title: 'AT START MIB', cell: (row) => String(row.startedMiB) },
        { title: 'RESIDENT MIB', cell: (row) => String(row.residentMiB) },
        { title: 'PRIVATE MIB', cell: (row) => String(row.privateMiB) },
        { title: 'CORE %', cell: (row) => String(row.corePercent) },
        { title: 'WAKE-UPS/S', cell: (row) => String(row.wakeUpsPerSecond) },
      ],
      rows,
    ),
  );
  for (const row of rows) process.stdout.write(`${JSON.stringify({ bench: 'idle', ...row })}\n`);
}
