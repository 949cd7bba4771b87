import { expect, test } from 'vitest';
import { latencyBoundsMs } from '../src/protocol/agent/traffic.ts';
import { FleetTraffic } from '../src/server/dispatcher/traffic.ts';
import { proxyMetrics } from '../src/server/proxy-metrics.ts';
import { Metrics } from '../src/server/telemetry/metrics.ts';
import { FakeControlPlane } from './api/fake-control-plane.ts';
import { serviceRow } from './api/fake-rows.ts';

const told = (requests: number, connections: number) => ({
  seconds: 5,
  services: {
    web: {
      answers: [0, requests, 0, 0, 1],
      latencies: latencyBoundsMs.map((bound) => (bound === 10 ? requests : 0)).concat(1),
      latencyMs: 20_000,
      connections,
      bytesIn: 100,
      bytesOut: 1_000,
    },
  },
});

test('the leader adds up what the proxies of all nodes tell', async () => {
  const peer = new FakeControlPlane();
  peer.write({ after: serviceRow('web') });
  let nowMs = 0;
  const { view } = peer;
  const traffic = new FleetTraffic({ view, nowMs: () => nowMs });
  expect(traffic.requestsPerSecond('web')).toBeUndefined();
  traffic.onReport('a', told(50, 3));
  traffic.onReport('a', told(100, 4));
  traffic.onReport('b', told(49, 2));
  expect(traffic.requestsPerSecond('web')).toBeCloseTo(151 / 5);
  expect(traffic.requestsPerSecond('other')).toBe(0);
  const text = await new Metrics({ about: {}, metrics: proxyMetrics(traffic) }).text();
  expect(text).toContain('orion_proxy_requests_total{service="web",status="2xx"} 199');
  expect(text).toContain('# TYPE orion_proxy_request_duration_seconds histogram');
  expect(text).toContain('orion_proxy_request_duration_seconds_bucket{service="web",le="0.005"} 0');
  expect(text).toContain('orion_proxy_request_duration_seconds_bucket{service="web",le="0.01"} 199');
  expect(text).toContain('orion_proxy_request_duration_seconds_bucket{service="web",le="+Inf"} 202');
  expect(text).toContain('orion_proxy_request_duration_seconds_count{service="web"} 202');
  expect(text).toContain('orion_proxy_request_duration_seconds_sum{service="web"} 60');
  expect(text).toContain('orion_proxy_connections{service="web"} 6');
  traffic.forget('b');
  expect(traffic.connections('web')).toBe(4);
  nowMs = 60_000;
  expect(traffic.requestsPerSecond('web')).toBeUndefined();
  peer.write({ before: serviceRow('web') });
  expect([...traffic.sums]).toEqual([]);
  traffic.onReport('a', told(1, 0)); // of its last seconds
  expect([...traffic.sums]).toEqual([]);
});
