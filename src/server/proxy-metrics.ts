// What goes through the proxies of all nodes, as metrics of the leader.

import { latencyBoundsMs, type ServiceTraffic } from '../protocol/agent/traffic.ts';
import type { FleetTraffic } from './dispatcher/traffic.ts';
import type { Metric } from './telemetry/metrics.ts';
import type { HistogramMetric } from './telemetry/read-histogram.ts';

export function proxyMetrics(
  traffic: Pick<FleetTraffic, 'sums' | 'connections'>,
): readonly (Metric | HistogramMetric)[] {
  const each = (value: (sum: ServiceTraffic, service: string) => number) => () =>
    [...traffic.sums].map(([service, sum]) => ({ labels: { service }, value: value(sum, service) }));
  return [
    {
      name: 'proxy_requests_total',
      help: 'Requests that proxies answered, by the first digit of the status.',
      kind: 'counter',
      labels: ['service', 'status'],
      read: () =>
        [...traffic.sums].flatMap(([service, { answers }]) =>
          answers.map((value, at) => ({ labels: { service, status: `${at + 1}xx` }, value })),
        ),
    },
    {
      name: 'proxy_request_duration_seconds',
      help: 'From the head of a request to the end of its answer.',
      kind: 'histogram',
      labels: ['service'],
      bounds: latencyBoundsMs.map((bound) => bound / 1_000),
      read: () =>
        [...traffic.sums].map(([service, { latencies, latencyMs }]) => ({
          labels: { service },
          counts: latencies,
          sum: latencyMs / 1_000,
        })),
    },
    {
      name: 'proxy_connections',
      help: 'Connections of clients that are open, WebSockets included.',
      kind: 'gauge',
      labels: ['service'],
      read: each((_sum, service) => traffic.connections(service)),
    },
    {
      name: 'proxy_received_bytes_total',
      help: 'From clients to services.',
      kind: 'counter',
      labels: ['service'],
      read: each(({ bytesIn }) => bytesIn),
    },
    {
      name: 'proxy_sent_bytes_total',
      help: 'From services to clients.',
      kind: 'counter',
      labels: ['service'],
      read: each(({ bytesOut }) => bytesOut),
    },
  ];
}
