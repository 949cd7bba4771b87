// What replicas and nodes use: asked for only while it is shown, and drawn as small graphs.

import { afterEach, expect, test, vi } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import { UsageFeed } from '../../src/views/live/usage-feed.ts';
import { glyphsFor } from '../../src/views/model/glyphs.ts';
import { combined, graphOf, newestOf, peakOf } from '../../src/views/model/graph.ts';
import type { Effect, Input } from '../../src/views/model/messages.ts';
import type { UsageQuery } from '../../src/views/model/usage.ts';
import { FakeApi, problem } from '../cli/fake-api.ts';
import { demoNodeHistory, demoServiceUsage, demoUsage } from './demo-cluster.ts';
import { Driver } from './driver.ts';

const wishesOf = (effects: readonly Effect[]): readonly UsageQuery[] =>
  effects.flatMap((one) => (one.kind === 'usage' ? [one.query] : []));

const nothing = { now: false, history: undefined };

test('only what is on the screen is asked for', () => {
  const driver = Driver.live();
  expect(wishesOf(driver.press('1'))).toEqual([{ now: false, history: undefined }]); // The apps show their usage.
  expect(wishesOf(driver.press('d'))).toEqual([{ now: false, history: { kind: 'Service', name: 'api' } }]);
  expect(wishesOf(driver.press('escape', '3', 'd'))).toEqual([
    nothing,
    { now: false, history: { kind: 'Node', name: 'pi-1' } },
  ]);
  expect(wishesOf(driver.type(':top'))).toEqual([{ now: true, history: undefined }]);
  expect(wishesOf(driver.press('0'))).toEqual([nothing]);
});

test('beside a list on a wide terminal, the selected object is asked for', () => {
  const driver = Driver.live({ width: 160 });
  driver.press('1');
  expect(wishesOf(driver.press('end'))).toEqual([{ now: false, history: { kind: 'Service', name: 'web' } }]);
  expect(driver.row('CPU 15 min')).toContain('peak');
});

test('beside the replicas of a node stands the history of the selected one', () => {
  const driver = Driver.live({ width: 160 });
  driver.press('3', 't');
  driver.take({ kind: 'resize', width: 160, height: 30 });
  expect(driver.row('CPU 15 min')).toContain('peak');
  expect(driver.row('Replica ')).toContain('api/0');
});

test('a leader that does not tell is named as the reason', () => {
  const driver = Driver.live();
  driver.type(':top');
  driver.take({ kind: 'usage.now', response: { error: 'There is no such route.' } });
  expect(driver.text()).toContain('There is no such route.');
});

const glyphs = glyphsFor(true);

test.each([
  ['nothing is known', [], '          '],
  ['something young', Array.from({ length: 45 }, () => 4), '     #####'],
  ['a burst of one value', Array.from({ length: 90 }, (_, at) => (at === 50 ? 4 : 1)), '.....#....'],
  ['a gap', Array.from({ length: 90 }, (_, at) => (at >= 18 && at < 36 ? null : 2)), '##  ######'],
  ['nothing used', Array.from({ length: 90 }, () => 0), '__________'],
])('a graph of %s', (_, series, drawn) => {
  expect(graphOf(glyphs, series, { width: 10, top: peakOf(series) })).toBe(drawn);
});

test('series of different ages are added at their newest values', () => {
  const sum = (a: number, b: number): number => a + b;
  const all = combined(
    [
      [1, null, 3, 4],
      [10, 20],
    ],
    sum,
  );
  expect(all).toEqual([1, null, 13, 24]);
  expect(
    combined(
      [
        [5, 1],
        [2, 3],
      ],
      Math.max,
    ),
  ).toEqual([5, 3]);
  expect(newestOf([1, 2, null])).toBe(2);
  expect(combined([], sum)).toEqual([]);
});

const feeds: UsageFeed[] = [];

afterEach(() => {
  for (const feed of feeds.splice(0)) feed.stop();
});

test('wishes are answered, with a failure, too', async () => {
  const api = await FakeApi.start({
    'GET /api/usage': { body: demoUsage },
    'GET /api/services/web/usage': { body: demoServiceUsage('web') },
    'GET /api/nodes/pi-1/usage': { body: demoNodeHistory },
    'GET /api/nodes/pi-9/usage': problem(404, 'NOT_FOUND', 'There is no node "pi-9".'),
  });
  const inputs: Input[] = [];
  const client = new OrionClient({ peers: [api.url] });
  const feed = new UsageFeed(
    () => client,
    (input) => inputs.push(input),
  );
  feeds.push(feed);
  const answered = (count: number): Promise<void> =>
    vi.waitFor(() => expect(inputs).toHaveLength(count), 60_000);
  feed.query({ now: true, history: { kind: 'Service', name: 'web' } });
  await answered(2);
  expect(inputs).toContainEqual({ kind: 'usage.now', response: { value: demoUsage } });
  expect(inputs).toContainEqual({
    kind: 'usage.service',
    name: 'web',
    response: { value: demoServiceUsage('web') },
  });
  feed.query({ now: false, history: { kind: 'Node', name: 'pi-1' } });
  await answered(3);
  feed.query({ now: false, history: { kind: 'Node', name: 'pi-9' } });
  await answered(4);
  expect(inputs.slice(2)).toEqual([
    { kind: 'usage.node', name: 'pi-1', response: { value: demoNodeHistory } },
    { kind: 'usage.node', name: 'pi-9', response: { error: expect.stringContaining('no node "pi-9"') } },
  ]);
});
