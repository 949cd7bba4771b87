// The registry of prom-client, with a peer's metrics and those of its process (metrics.ts, N1 to N3).

import { collectDefaultMetrics, Counter, Gauge, Registry } from 'prom-client';
import { sleep } from '../../lib/until.ts';
import { type HistogramMetric, ReadHistogram } from './read-histogram.ts';

/** One value, or several that differ by their labels. */
export type Reading = number | undefined | readonly { readonly labels: Labels; readonly value: number }[];

export type Labels = Readonly<Record<string, string>>;

/** One metric, read at each scrape. */
export interface Metric {
  /** Without the prefix `orion_`. */
  readonly name: string;
  readonly help: string;
  /** A `counter` never falls while the process runs. */
  readonly kind: 'gauge' | 'counter';
  /** Names of the labels of its readings. Default none. */
  readonly labels?: readonly string[];
  readonly read: () => Reading;
}

export interface MetricsOptions {
  /** Labels of `orion_info`. */
  readonly about: Labels;
  readonly metrics: readonly (Metric | HistogramMetric)[];
}

/** Gauges of the library that are named like counters. */
const misnamed = ['handles', 'requests', 'resources'];

/** Between two measurements of the event loop's delay, in milliseconds. */
const loopLookMs = 10;

/** Resolves once every metric has a value. */
export async function openRegistry({ about, metrics }: MetricsOptions): Promise<Registry> {
  const registry = new Registry();
  addProcess(registry);
  const info = new Gauge({
    name: 'orion_info',
    help: 'Identity and version of this peer.',
    labelNames: Object.keys(about),
    registers: [registry],
  });
  info.set(about, 1);
  for (const metric of metrics) add(registry, metric);
  // The first event loop delay is known after two samples.
  for (let look = 0; look < 3; look += 1) await sleep(loopLookMs);
  return registry;
}

function addProcess(register: Registry): void {
  const { user, system } = process.cpuUsage();
  collectDefaultMetrics({ register, prefix: 'orion_', eventLoopMonitoringPrecision: loopLookMs });
  for (const name of misnamed) register.removeSingleMetric(`orion_nodejs_active_${name}_total`);
  // The library counts CPU time only from now on.
  for (const [name, micros] of Object.entries({ cpu_user: user, cpu_system: system, cpu: user + system })) {
    (register.getSingleMetric(`orion_process_${name}_seconds_total`) as Counter).inc(micros / 1e6);
  }
}

function add(registry: Registry, metric: Metric | HistogramMetric): void {
  if (metric.kind === 'histogram') return void new ReadHistogram(metric, registry);
  const { name, help, kind, labels = [], read } = metric;
  const options = { name: `orion_${name}`, help, labelNames: [...labels], registers: [registry] };
  if (kind === 'gauge') {
    const gauge: Gauge = new Gauge({ ...options, collect: () => fill(gauge, read(), 'set') });
  } else {
    const counter: Counter = new Counter({ ...options, collect: () => fill(counter, read(), 'inc') });
  }
}

/** Replaces all earlier values of the metric (N2). */
function fill<Way extends 'set' | 'inc'>(
  metric: { reset(): void; remove(): void } & Record<
    Way,
    (labels: Readonly<Record<string, string>>, value: number) => void
  >,
  reading: Reading,
  way: Way,
): void {
  metric.reset();
  if (reading === undefined) metric.remove(); // N2: a metric without labels would be 0
  const readings = typeof reading === 'number' ? [{ labels: {}, value: reading }] : (reading ?? []);
  for (const { labels, value } of readings) metric[way](labels, value);
}
