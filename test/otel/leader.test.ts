// The leader's part of the OpenTelemetry export: the setting, the traces of deployments, metrics and events.

import { expect, test } from 'vitest';
import { spansOf } from '../../src/features/otel/deployment-spans.ts';
import { Deployments } from '../../src/features/otel/deployments.ts';
import { ExportEvents } from '../../src/features/otel/export-events.ts';
import { ownReceivers } from '../../src/features/otel/leader-export.ts';
import { MetricEncoder } from '../../src/features/otel/metric-encoder.ts';
import { addressOfService } from '../../src/model/network/service-address.ts';
import type { ServiceSpec } from '../../src/model/objects.ts';
import { parseOtelOptions } from '../../src/model/otel-options.ts';
import type { Span } from '../../src/platform/otlp/encoding.ts';
import { World } from '../control/world.ts';
import { applying, Lab } from '../state/lab.ts';

test.each([
  ['logs: true', 'endpoint', ''],
  ['endpoint: collector:4318', 'endpoint', 'write the URL'],
  ['endpoint: http://a/v1/traces', 'endpoint', 'base URL'],
  ['endpoint: http://ann:pw@a', 'endpoint', '`secret`'],
  ['endpoint: http://a\ntraces: true', 'traces', 'percent: 10'],
  ['endpoint: http://a\ntraces: { percent: 101 }', 'traces.percent', '0 to 100'],
])('the setting %j is refused', (text, path, hint) => {
  const issues = [expect.objectContaining({ path, message: expect.stringContaining(hint) })];
  expect(() => parseOtelOptions(text)).toThrow(expect.objectContaining({ issues }));
});

test.each([
  ['http://collector.orion:4318', ['collector']],
  [`http://${addressOfService('collector')}:18000`, ['collector']],
  ['http://localhost:4318', ['collector']],
  ['http://localhost:4319', []],
  ['https://example.org:4318', []],
])('the endpoint %s leads to the services %j', (endpoint, services) => {
  const lab = new Lab();
  lab.run(applying('ops', { collector: { ports: [{ name: 'otlp', port: 4318 }] }, web: {} }));
  expect(ownReceivers(lab.state, endpoint)).toEqual(services);
});

/** Deploys each spec in turn. A leader that takes over afterwards must derive the same traces as the one that was there. */
async function tracesOf(world: World, specs: readonly Partial<ServiceSpec>[]): Promise<(readonly Span[])[]> {
  world.control.start(1);
  world.connect('node1');
  const live: (readonly Span[])[] = [];
  const deployments = new Deployments(world.lab.state, (one) => live.push(spansOf(one)));
  for (const web of specs) {
    world.run(applying('shop', { web }));
    for (let i = 0; i < 60; i += 1) {
      await world.commit();
      world.agent('node1');
      await world.tick(500);
      deployments.advance();
    }
  }
  const later: typeof live = [];
  new Deployments(world.lab.state, (one) => later.push(spansOf(one))).advance();
  expect(later).toEqual(live);
  expect(live.flat().filter(({ startMs, endMs }) => startMs > endMs)).toEqual([]);
  return live;
}

const resultOf = (spans: readonly Span[]): unknown => spans.at(-1)?.attributes?.['orion.rollout.result'];

test('a revision is one trace, and scaling adds none', async () => {
  const traces = await tracesOf(new World(), [{ replicas: 1 }, { replicas: 2 }]);
  expect(traces.map((spans) => spans.map(({ name }) => name))).toEqual([
    ['commit', 'schedule', 'prepare', 'start', 'replica', 'deploy web'],
  ]);
});

test('a failed rollout ends in an error, and its revert is another trace', async () => {
  const world = new World();
  world.crashes = ({ spec }) => spec.revision === 2;
  const traces = await tracesOf(world, [
    {},
    { args: ['new'], rollout: { deadlineSeconds: 10, onFailure: 'revert' } },
  ]);
  expect(traces.map(resultOf)).toEqual(['complete', 'failed', 'complete']);
  const failed = traces.flat().filter(({ error }) => error !== undefined);
  expect(failed.map(({ name }) => name)).toEqual(['prepare', 'replica', 'deploy web']); // It never had a process.
});

test('a newer revision ends the trace of an unfinished one', async () => {
  const world = new World();
  world.readiness = ({ spec }) => spec.revision !== 1;
  expect((await tracesOf(world, [{}, { args: ['new'] }])).map(resultOf)).toEqual(['superseded', 'complete']);
});

test('a counter keeps its start time until it is reset or disappears', () => {
  const encoder = new MetricEncoder();
  const starts = [[5], [7], [2], [3], [], [9]].map((values, i) => {
    const samples = values.map((value) => ({ labels: {}, value }));
    const [item] = encoder.encode([{ name: 'a_total', help: '', kind: 'counter', samples }], (i + 1) * 100);
    return /"startTimeUnixNano":"(\d+)000000"/.exec(item?.json ?? '')?.[1];
  });
  expect(starts).toEqual(['100', '100', '201', '201', undefined, '600']);
});

test.each([
  ['a lasting error', [undefined, 'x', 'x', 'x', 'x', 'x'], true, ['ExportFailed']],
  ['an error with request ids', ['x: 1', 'x: 2', 'x: 3', 'x: 4'], true, ['ExportFailed']],
  ['a new cause', ['x', 'y', 'y', 'y'], true, ['ExportFailed', 'ExportFailed']],
  ['an error whose event was dropped', ['x', 'x', 'x', 'x'], false, ['ExportFailed', 'ExportFailed']],
  ['a flapping error', ['x', undefined, 'x', undefined], true, ['ExportFailed', 'ExportResumed']],
])('the events of %s', (_, errors, isStored, reasons) => {
  const events = new ExportEvents(() => isStored);
  const report = { exporter: 'node/a', signal: 'logs', sent: 0, dropped: 0, queuedBytes: 0 } as const;
  const recorded = errors.flatMap((error, i) => events.changesIn([{ ...report, error }], i * 20_000));
  expect(recorded.map(({ reason }) => reason)).toEqual(reasons);
});
