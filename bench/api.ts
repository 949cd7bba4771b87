// Write throughput and latency of the API at increasing numbers of connections. All targets keep running and are
// measured alternately, so that ratios compare the same machine under the same conditions.

import { renderTable } from '../src/cli/output/table.ts';
import { startBare } from './bare-target.ts';
import { etcdIsInstalled, startEtcd } from './etcd-target.ts';
import type { LoadResult } from './load.ts';
import { median } from './median.ts';
import { startOrion } from './orion-target.ts';
import { runLoad } from './run-load.ts';
import type { Target } from './target.ts';

const connectionCounts = [1, 16, 64, 256];
/** Nobody is measured on cold code. */
const warming = { connections: 64, warmupMs: 0, runMs: 8_000 };
/** The warm-up covers the last flush of the target before. The run includes a flush of its own. */
const measuring = { warmupMs: 2_000, runMs: 3_300 };

interface Row {
  readonly target: string;
  readonly connections: number;
  /** One for each round. */
  readonly results: LoadResult[];
}

/** `values`: how many each key gets in turn. */
export async function benchApi(values: number, rounds: number): Promise<void> {
  const targets: Target[] = [];
  try {
    for (const start of [() => startOrion(), () => startOrion(true), startBare]) targets.push(await start());
    if (etcdIsInstalled()) targets.push(await startEtcd());
    else process.stderr.write('etcd is not installed: skipped\n');
    for (const target of targets) await runLoad(target, { ...warming, values });
    const cells = connectionCounts.flatMap((connections) =>
      targets.map((target) => ({ target, row: { target: target.name, connections, results: [] } as Row })),
    );
    for (let round = 0; round < rounds; round += 1) {
      for (const { target, row } of cells) {
        const { connections } = row;
        const result = await runLoad(target, { ...measuring, connections, values });
        const line = { bench: 'api', values, round, target: target.name, connections, ...result };
        process.stdout.write(`${JSON.stringify(line)}\n`);
        row.results.push(result);
      }
    }
    process.stdout.write(render(cells.map(({ row }) => row)));
  } finally {
    for (const target of targets) await target.stop();
  }
}

/** Medians over the rounds. Ratios are taken within each round. */
function render(rows: readonly Row[]): string {
  type Figure = 'writesPerSecond' | 'p50Ms' | 'p99Ms';
  const own = (figure: Figure) => (row: Row) => String(median(row.results.map((result) => result[figure])));
  const ratio = (figure: Figure, target: string) => (row: Row) => {
    const other = rows.find((one) => one.target === target && one.connections === row.connections);
    if (other === undefined || other === row) return '';
    return median(row.results.map((one, at) => one[figure] / (other.results[at]?.[figure] ?? NaN))).toFixed(
      2,
    );
  };
  const refusals = ({ results }: Row): number =>
    results.flatMap(({ refused }) => Object.values(refused)).reduce((sum, count) => sum + count, 0);
  return renderTable<Row>(
    [
      { title: 'CONNECTIONS', cell: (row) => String(row.connections) },
      { title: 'TARGET', cell: (row) => row.target },
      { title: 'WRITES/S', cell: own('writesPerSecond') },
      { title: '× ETCD', cell: ratio('writesPerSecond', 'etcd') },
      { title: '× BARE', cell: ratio('writesPerSecond', 'bare') },
      { title: 'P50 MS', cell: own('p50Ms') },
      { title: 'P99 MS', cell: own('p99Ms') },
      { title: 'P99 × ETCD', cell: ratio('p99Ms', 'etcd') },
      { title: 'REFUSED', cell: (row) => String(refusals(row)) },
    ],
    rows,
  );
}
