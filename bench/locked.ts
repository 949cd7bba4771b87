// The cost of encryption: an insecure and a secure cluster run side by side and are measured alternately.

import { renderTable } from '../src/cli/output/table.ts';
import { measure } from './failover.ts';
import { median } from './median.ts';
import { startOrion } from './orion-target.ts';
import { memoryMiB } from './process-use.ts';
import { runLoad } from './run-load.ts';
import type { FailoverTarget } from './target.ts';

const load = { connections: 64, warmupMs: 1_000, runMs: 4_000 };

interface Row {
  readonly target: string;
  /** Medians. */
  readonly writesPerSecond: number;
  readonly p99Ms: number;
  /** Of all peers together, after the writes. */
  readonly memoryMiB: number;
  readonly failoverMs: number;
}

/** `pairs`: measurements of writes of each; `failovers`: leaders killed in each. */
export async function benchLocked(pairs: number, failovers: number): Promise<void> {
  const targets: FailoverTarget[] = [];
  try {
    targets.push(await startOrion(), await startOrion(true));
    for (const target of targets) await runLoad(target, load); // nobody is measured on cold code
    const results = targets.map((): { writesPerSecond: number; p99Ms: number }[] => []);
    for (let pair = 0; pair < pairs; pair += 1) {
      for (const [at, target] of targets.entries()) {
        const result = await runLoad(target, load);
        process.stderr.write(`${target.name}: ${JSON.stringify(result)}\n`);
        results[at]?.push(result);
      }
    }
    const memory = targets.map((target) => target.pids().reduce((sum, pid) => sum + memoryMiB(pid), 0));
    const pauses = targets.map((): number[] => []);
    for (let i = 0; i < failovers; i += 1) {
      for (const [at, target] of targets.entries()) {
        pauses[at]?.push((await measure(target, 'killed', 1)).p50Ms);
      }
    }
    const rows = targets.map((target, at): Row => ({
      target: target.name,
      writesPerSecond: median(results[at]?.map((one) => one.writesPerSecond) ?? []),
      p99Ms: median(results[at]?.map((one) => one.p99Ms) ?? []),
      memoryMiB: Math.round(memory[at] ?? NaN),
      failoverMs: median(pauses[at] ?? []),
    }));
    process.stdout.write(
      renderTable<Row>(
        [
          { title: 'TARGET', cell: (row) => row.target },
          { title: 'WRITES/S', cell: (row) => String(row.writesPerSecond) },
          { title: 'P99 MS', cell: (row) => String(row.p99Ms) },
          { title: 'MEMORY MIB', cell: (row) => String(row.memoryMiB) },
          { title: 'FAILOVER MS', cell: (row) => String(row.failoverMs) },
        ],
        rows,
      ),
    );
    for (const row of rows) process.stdout.write(`${JSON.stringify({ bench: 'locked', ...row })}\n`);
  } finally {
    for (const target of targets) await target.stop();
  }
}
