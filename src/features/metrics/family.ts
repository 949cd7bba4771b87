// Metrics as plain data, for the Prometheus endpoint and the OTLP exporter.

import type { HistogramMetric } from '../../server/telemetry/read-histogram.ts';
import type { Metric } from '../../server/telemetry/registry.ts';

export type Labels = Readonly<Record<string, string>>;

export type MetricFamily = {
  /** The full Prometheus name, such as `orion_node_memory_used_bytes`. */
  readonly name: string;
  readonly help: string;
} & (
  | {
      readonly kind: 'gauge' | 'counter';
      readonly samples: readonly { readonly labels: Labels; readonly value: number }[];
    }
  | {
      readonly kind: 'histogram';
      readonly bounds: readonly number[];
      /** `counts` are per bucket, not cumulative. The last bucket has the values above all bounds. */
      readonly samples: ReturnType<HistogramMetric['read']>;
    }
);

/** Defines a family with a sample for each item whose value is known. A name that ends in `_total` makes it a counter. */
type Define<Item> = (
  name: string,
  help: string,
  valueOf: (item: Item) => number | boolean | undefined,
) => MetricFamily;

export function familiesOver<Item>(items: Iterable<Item>, labelsOf: (item: Item) => Labels): Define<Item> {
  const labelled = [...items].map((item) => ({ item, labels: labelsOf(item) }));
  return (name, help, valueOf) => ({
    name: `orion_${name}`,
    help,
    kind: name.endsWith('_total') ? 'counter' : 'gauge',
    samples: labelled.flatMap(({ item, labels }) => {
      const value = valueOf(item);
      return value === undefined ? [] : { labels, value: Number(value) };
    }),
  });
}

/** The current values of a metric that peers also serve at `/metrics`. */
export function readFamily(metric: Metric | HistogramMetric): MetricFamily {
  const head = { name: `orion_${metric.name}`, help: metric.help };
  if (metric.kind === 'histogram') {
    return { ...head, kind: metric.kind, bounds: metric.bounds, samples: metric.read() };
  }
  const value = metric.read() ?? [];
  return { ...head, kind: metric.kind, samples: typeof value === 'number' ? [{ labels: {}, value }] : value };
}

export const epochSeconds = (time: string | undefined): number | undefined =>
  time === undefined ? undefined : Date.parse(time) / 1_000;
