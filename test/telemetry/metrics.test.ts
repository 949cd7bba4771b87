import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { Metrics } from '../../src/server/telemetry/metrics.ts';
import type { Metric } from '../../src/server/telemetry/registry.ts';

const metric = (change: Partial<Metric>): Metric => ({
  name: 'log_size_bytes',
  help: 'Size of the log.',
  kind: 'gauge',
  read: () => 7,
  ...change,
});
const metricsOf = (...metrics: Metric[]): Metrics =>
  new Metrics({ about: { peer: 'pi-1', version: '1.2.3' }, metrics });
const linesOf = async (metrics: Metrics, name: string): Promise<readonly string[]> =>
  (await metrics.text()).split('\n').filter((line) => line.startsWith(name));

test('the first scrape has the delay of the event loop, and the processor time since the start of the process', async () => {
  const { user } = process.cpuUsage();
  const text = await new Metrics({ about: {}, metrics: [] }).text();
  const valueOf = (name: string): number => Number(new RegExp(`^orion_${name} (.+)$`, 'm').exec(text)?.[1]);
  expect(valueOf('process_cpu_user_seconds_total')).toBeGreaterThanOrEqual(user / 1e6);
  expect(valueOf('nodejs_eventloop_lag_mean_seconds')).not.toBeNaN();
});

test('a metric is read anew by each scrape', async () => {
  let bytes = 7;
  const metrics = metricsOf(metric({ read: () => bytes }));
  expect(await linesOf(metrics, 'orion_log_size')).toEqual(['orion_log_size_bytes 7']);
  bytes = 9;
  expect(await linesOf(metrics, 'orion_log_size')).toEqual(['orion_log_size_bytes 9']);
});

test('a counter shows what it is told, not the sum of what it was told', async () => {
  const metrics = metricsOf(metric({ name: 'log_syncs_total', kind: 'counter', read: () => 5 }));
  await metrics.text();
  expect(await linesOf(metrics, 'orion_log_syncs')).toEqual(['orion_log_syncs_total 5']);
});

test('what is not known is absent, and so is what is not known any more', async () => {
  let match: number | undefined = 3;
  const metrics = metricsOf(
    metric({ name: 'quorum_have', read: () => match }),
    metric({
      name: 'match_index',
      labels: ['peer'],
      read: () => (match === undefined ? [] : [{ labels: { peer: 'pi-2' }, value: match }]),
    }),
  );
  expect(await linesOf(metrics, 'orion_match_index')).toEqual(['orion_match_index{peer="pi-2"} 3']);
  match = undefined;
  expect(await linesOf(metrics, 'orion_match_index')).toEqual([]);
  expect(await linesOf(metrics, 'orion_quorum_have')).toEqual([]);
});

test('requests are counted by route and status, in seconds', async () => {
  const metrics = metricsOf();
  const ended = { method: 'GET', route: '/api/settings/:name', status: 200 };
  metrics.onRequest({ ...ended, milliseconds: 3 });
  metrics.onRequest({ ...ended, milliseconds: 400 });
  const labels = 'method="GET",route="/api/settings/:name",status="200"';
  const lines = await linesOf(metrics, 'orion_http_request_duration_seconds');
  expect(lines).toContain(`orion_http_request_duration_seconds_bucket{${labels},le="0.005"} 1`);
  expect(lines).toContain(`orion_http_request_duration_seconds_count{${labels}} 2`);
  expect(lines).toContain(`orion_http_request_duration_seconds_sum{${labels}} 0.403`);
});

const hasPromtool = spawnSync('promtool', ['--version']).status === 0;

test.skipIf(!hasPromtool)('promtool finds nothing to say', async () => {
  const metrics = metricsOf(metric({}));
  metrics.onRequest({ method: 'GET', route: '/metrics', status: 200, milliseconds: 1 });
  const { status, stdout, stderr } = spawnSync('promtool', ['check', 'metrics'], {
    input: await metrics.text(),
    encoding: 'utf8',
  });
  expect(stdout + stderr).toBe('');
  expect(status).toBe(0);
});
