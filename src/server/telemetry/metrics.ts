// A peer's metrics in the exposition format of Prometheus (`GET /metrics`).
// Owns: the duration of HTTP requests. All other values are read at each scrape.
//
// N1. Names begin with `orion_`; units are seconds and bytes; names of counters end in `_total`.
// N2. A metric that is not known (a follower's view of another follower) is absent, never zero.
// N3. The first scrape loads the library (registry.ts), which from then on watches the event loop and the garbage collector. That wakes
//     the process 100 times per second, and many peers are never scraped.

import type { HistogramMetric } from './read-histogram.ts';
import type { Labels, MetricsOptions } from './registry.ts';

/** In seconds: from a read in memory to a write that times out. */
const requestBuckets = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2, 5];

export interface EndedRequest {
  readonly method: string;
  /** The pattern, such as `/api/settings/:name`; never the path, whose cardinality is unbounded. */
  readonly route: string;
  readonly status: number;
  readonly milliseconds: number;
}

export class Metrics {
  readonly contentType = 'text/plain; version=0.0.4; charset=utf-8';
  readonly #options: MetricsOptions;
  /** By method, route and status. */
  readonly #requests = new Map<string, { readonly labels: Labels; readonly counts: number[]; sum: number }>();
  #registry: Promise<{ metrics(): Promise<string> }> | undefined;

  constructor({ about, metrics }: MetricsOptions) {
    const requests: HistogramMetric = {
      name: 'http_request_duration_seconds',
      help: 'Time from receiving the request headers to the end of the response.',
      kind: 'histogram',
      labels: ['method', 'route', 'status'],
      bounds: requestBuckets,
      read: () => [...this.#requests.values()],
    };
    this.#options = { about, metrics: [requests, ...metrics] };
  }

  async text(): Promise<string> {
    this.#registry ??= import('./registry.ts').then(({ openRegistry }) => openRegistry(this.#options)); // N3
    return (await this.#registry).metrics();
  }

  onRequest({ method, route, status, milliseconds }: EndedRequest): void {
    const key = `${method} ${route} ${status}`;
    let series = this.#requests.get(key);
    if (series === undefined) {
      const counts = Array.from({ length: requestBuckets.length + 1 }, () => 0);
      series = { labels: { method, route, status: String(status) }, counts, sum: 0 };
      this.#requests.set(key, series);
    }
    const seconds = milliseconds / 1_000;
    let at = 0;
    while (seconds > (requestBuckets[at] ?? Infinity)) at += 1;
    series.counts[at] = (series.counts[at] ?? 0) + 1;
    series.sum += seconds;
  }
}
