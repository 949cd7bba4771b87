// A peer's metrics in the exposition format of Prometheus (`GET /metrics`).
// Owns: the prefix of names, and the duration of HTTP requests. All other values are read at each scrape.
//
// N1. Names begin with `orion_`; units are seconds and bytes; names of counters end in `_total`.
// N2. A metric that is not known (a follower's view of another follower) is absent, never zero.
// N3. The event loop and the garbage collector are watched from the first scrape on: that wakes the process 100 times per second.

import { collectDefaultMetrics, Counter, Gauge, Histogram, Registry } from 'prom-client';
import { type HistogramMetric, ReadHistogram } from './read-histogram.ts';

/** One value, or several that differ by their labels. */
export type Reading = number | undefined | readonly { readonly labels: Labels; readonly value: number }[];
type Labels = Readonly<Record<string, string>>;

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

/** In seconds: from a read in memory to a write that waits until it is given up. */
const requestBuckets = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2, 5];

/** Gauges of the library whose names say that they only grow. */
const misnamed = ['handles', 'requests', 'resources'];

/** Between two measurements of the event loop's delay, in milliseconds. */
const loopLookMs = 10;

export interface EndedRequest {
  readonly method: string;
  /** The pattern, as `/api/settings/:name`; never the path, of which there is no end. */
  readonly route: string;
  readonly status: number;
  readonly milliseconds: number;
}

export class Metrics {
  readonly #registry = new Registry();
  readonly #requests: Histogram<'method' | 'route' | 'status'>;
  /** The series that were met already: looking one up by its labels is what costs. */
  readonly #series = new Map<string, { observe(seconds: number): void }>();
  #watchingProcess: Promise<void> | undefined;

  constructor(options: { readonly about: Labels; readonly metrics: readonly (Metric | HistogramMetric)[] }) {
    const registers = [this.#registry];
    const info = new Gauge({
      name: 'orion_info',
      help: 'Which peer this is, and what it runs.',
      labelNames: Object.keys(options.about),
      registers,
    });
    info.set(options.about, 1);
    this.#requests = new Histogram({
      name: 'orion_http_request_duration_seconds',
      help: 'From the head of a request to the end of its answer.',
      labelNames: ['method', 'route', 'status'],
      buckets: requestBuckets,
      registers,
    });
    for (const metric of options.metrics) this.#add(metric);
  }

  get contentType(): string {
    return this.#registry.contentType;
  }

  async text(): Promise<string> {
    await (this.#watchingProcess ??= this.#watchProcess());
    return this.#registry.metrics();
  }

  onRequest({ method, route, status, milliseconds }: EndedRequest): void {
    const key = `${method} ${route} ${status}`;
    let series = this.#series.get(key);
    if (series === undefined) {
      series = this.#requests.labels(method, route, String(status));
      this.#series.set(key, series);
    }
    series.observe(milliseconds / 1_000);
  }

  /** N3. */
  async #watchProcess(): Promise<void> {
    const { user, system } = process.cpuUsage();
    const register = this.#registry;
    collectDefaultMetrics({ register, prefix: 'orion_', eventLoopMonitoringPrecision: loopLookMs });
    for (const name of misnamed) register.removeSingleMetric(`orion_nodejs_active_${name}_total`);
    // The library counts from now on.
    for (const [name, micros] of Object.entries({ cpu_user: user, cpu_system: system, cpu: user + system })) {
      (register.getSingleMetric(`orion_process_${name}_seconds_total`) as Counter).inc(micros / 1e6);
    }
    // The first delay is known after two looks.
    for (let look = 0; look < 3; look += 1) await new Promise((resolve) => setTimeout(resolve, loopLookMs));
  }

  #add(metric: Metric | HistogramMetric): void {
    if (metric.kind === 'histogram') return void new ReadHistogram(metric, this.#registry);
    const { name, help, kind, labels = [], read } = metric;
    const options = { name: `orion_${name}`, help, labelNames: [...labels], registers: [this.#registry] };
    if (kind === 'gauge') {
      const gauge: Gauge = new Gauge({ ...options, collect: () => fill(gauge, read(), 'set') });
    } else {
      const counter: Counter = new Counter({ ...options, collect: () => fill(counter, read(), 'inc') });
    }
  }
}

/** Replaces all earlier values of the metric (N2). */
function fill<Way extends 'set' | 'inc'>(
  metric: { reset(): void; remove(): void } & Record<Way, (labels: Labels, value: number) => void>,
  reading: Reading,
  way: Way,
): void {
  metric.reset();
  if (reading === undefined) metric.remove(); // N2: a metric without labels would be 0
  const readings = typeof reading === 'number' ? [{ labels: {}, value: reading }] : (reading ?? []);
  for (const { labels, value } of readings) metric[way](labels, value);
}
