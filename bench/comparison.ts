// Prints the results of orion and etcd for the same cases, with their ratios.

import { renderTable } from '../src/cli/output/table.ts';

export interface Figures {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** Processor time of all three members for one operation. */
  readonly cpuMicros: number;
}

interface Row extends Figures {
  readonly case: string;
  readonly target: string;
}

export function percentiles(delaysMs: readonly number[]): Pick<Figures, 'p50Ms' | 'p99Ms'> {
  const sorted = Float64Array.from(delaysMs).sort();
  const at = (fraction: number): number => sorted[Math.floor(fraction * (sorted.length - 1))] ?? NaN;
  return { p50Ms: at(0.5), p99Ms: at(0.99) };
}

export class Comparison {
  readonly #rows: Row[] = [];

  add(name: string, target: string, figures: Figures): void {
    const row = { case: name, target, ...figures };
    process.stderr.write(`${jsonOf(row)}\n`);
    this.#rows.push(row);
  }

  /** The table, then one JSON line for each row. `unit`: what `perSecond` counts. */
  print(bench: string, unit: string): void {
    const table = renderTable<Row>(
      [
        { title: 'CASE', cell: (row) => row.case },
        { title: 'TARGET', cell: (row) => row.target },
        { title: `${unit}/S`, cell: (row) => this.#cell(row, 'perSecond') },
        { title: 'P50 MS', cell: (row) => this.#cell(row, 'p50Ms') },
        { title: 'P99 MS', cell: (row) => this.#cell(row, 'p99Ms') },
        { title: 'CPU µS EACH', cell: (row) => this.#cell(row, 'cpuMicros') },
      ],
      this.#rows,
    );
    process.stdout.write(table);
    for (const row of this.#rows) process.stdout.write(`${jsonOf({ bench, ...row })}\n`);
  }

  #cell(row: Row, figure: keyof Figures): string {
    const etcd = this.#rows.find((one) => one.case === row.case && one.target === 'etcd');
    const ratio =
      etcd === undefined || etcd === row ? '' : ` (${(row[figure] / etcd[figure]).toFixed(2)} × etcd)`;
    return `${rounded(row[figure])}${ratio}`;
  }
}

const rounded = (value: number): number => (value >= 100 ? Math.round(value) : Number(value.toPrecision(3)));

const jsonOf = (row: object): string =>
  JSON.stringify(row, (_key, value: unknown) => (typeof value === 'number' ? rounded(value) : value));
