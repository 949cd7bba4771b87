// A histogram that is counted elsewhere, and read at each scrape like other metrics.

import { Gauge, type Registry } from 'prom-client';

interface HistogramReading {
  readonly labels: Readonly<Record<string, string>>;
  /** Per bucket; the last one has everything above the last bound. */
  readonly counts: readonly number[];
  readonly sum: number;
}

export interface HistogramMetric {
  /** Without the prefix `orion_`. */
  readonly name: string;
  readonly help: string;
  readonly kind: 'histogram';
  readonly labels: readonly string[];
  /** Upper bounds of the buckets. */
  readonly bounds: readonly number[];
  readonly read: () => readonly HistogramReading[];
}

export class ReadHistogram extends Gauge {
  readonly #metric: HistogramMetric;

  constructor(metric: HistogramMetric, register: Registry) {
    const { name, help, labels } = metric;
    super({ name: `orion_${name}`, help, labelNames: [...labels], registers: [register] });
    this.#metric = metric;
  }

  override async get(): ReturnType<Gauge['get']> {
    const described = await super.get();
    const { name } = described;
    const values = this.#metric.read().flatMap((reading) => valuesOf(name, this.#metric.bounds, reading));
    return { ...described, type: 'histogram' as never, values }; // the enum of the types has no values at run time
  }
}

function valuesOf(
  name: string,
  bounds: readonly number[],
  { labels, counts, sum }: HistogramReading,
): { metricName: string; labels: Record<string, string>; value: number }[] {
  const values = [{ metricName: `${name}_sum`, labels: { ...labels }, value: sum }];
  let total = 0;
  for (const [at, count] of counts.entries()) {
    total += count;
    const le = String(bounds[at] ?? '+Inf');
    values.push({ metricName: `${name}_bucket`, labels: { ...labels, le }, value: total });
  }
  values.push({ metricName: `${name}_count`, labels: { ...labels }, value: total });
  return values;
}
