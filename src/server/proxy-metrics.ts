// The traffic of all proxies, as metrics of the leader.

import { latencyBoundsMs, type ServiceTraffic } from '../protocol/agent/traffic.ts';
import type { FleetTraffic } from './dispatcher/traffic.ts';
import type { HistogramMetric } from './telemetry/read-histogram.ts';
import type { Metric } from './telemetry/registry.ts';

export function proxyMetrics(
  traffic: Pick<FleetTraffic, 'sums' | 'connections'>,
): readonly (Metric | HistogramMetric)[] {
  const each = (value: (sum: ServiceTraffic, service: string) => number) => () =>
    [...traffic.sums].map(([service, sum]) => ({ labels: { service }, value: value(sum, service) }));
  return [
    {
      name: 'proxy_requests_total',
      help: 'Requests served by proxies, by the first digit of the status.',
      kind: 'counter',
      labels: ['service', 'status'],
      read: () =>
        [...traffic.sums].flatMap(([service, { answers }]) =>
          answers.map((value, at) => ({ labels: { service, status: `${at + 1}xx` }, value })),
        ),
    },
    {
      name: 'proxy_request_duration_seconds',
      help: 'Time from the request headers to the end of the response.',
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
      help: 'Open client connections, including WebSockets.',
      kind: 'gauge',
      labels: ['service'],
      read: each((_sum, service) => traffic.connections(service)),
    },
    {
      name: 'proxy_received_bytes_total',
      help: 'Bytes from clients to services.',
      kind: 'counter',
      labels: ['service'],
      read: each(({ bytesIn }) => bytesIn),
    },
    {
      name: 'proxy_sent_bytes_total',
      help: 'Bytes from services to clients.',
      kind: 'counter',
      labels: ['service'],
      read: each(({ bytesOut }) => bytesOut),
    },
  ];
}
