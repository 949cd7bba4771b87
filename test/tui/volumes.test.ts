// Volumes in the UIs. golden.test.ts has their screens.

import { expect, onTestFinished, test, vi } from 'vitest';
import type { OrionClient } from '../../src/client/client.ts';
import { volumeOfTitle } from '../../src/importing/compose/translate/names.ts';
import { present } from '../../src/lib/assert.ts';
import type { Volume } from '../../src/model/objects.ts';
import { StatusFeed } from '../../src/views/live/status-feed.ts';
import type { Input } from '../../src/views/model/messages.ts';
import { demoPlanner } from './demo-cluster.ts';
import { addVolumes, demoVolumes } from './demo-volumes.ts';
import { demoObjects } from './demo.ts';
import { Driver, requestsOf } from './driver.ts';

const db = present(demoVolumes[0], 'the demo has volumes');

function showing(command: string): Driver {
  const driver = Driver.live({ width: 110, height: 30 });
  addVolumes(driver);
  driver.type(command);
  return driver;
}

function change(driver: Driver, status: Partial<Volume['status']>, resourceVersion: string): void {
  const { stored } = db;
  const metadata = { ...stored.metadata, resourceVersion };
  const object = { ...stored, metadata, status: { ...stored.status, ...status } };
  driver.take({ kind: 'changes', changes: [{ type: 'MODIFIED', object }], resourceVersion });
}

test('a first copy that a poll reports is no problem', () => {
  const driver = showing(':pulse');
  const warnings = ['pi-2 has no whole copy yet'];
  const poll = (more: Partial<Volume['status']>): string => {
    driver.take({ kind: 'live', items: [{ ...db.read, status: { ...db.read.status, warnings, ...more } }] });
    return driver.text();
  };
  expect(poll({})).toContain('no whole copy');
  expect(poll({ isCatchingUp: true })).not.toContain('no whole copy');
});

test('the live status outlasts a change from the watch, but not a new epoch', () => {
  const driver = showing(':volumes');
  change(driver, { usedBy: ['cron'] }, '18235');
  expect(driver.row('cron')).toContain('pi-2:12s');
  change(driver, { usedBy: ['cron'], node: 'pi-2', epoch: 2 }, '18236');
  driver.take({ kind: 'live', items: [db.read] });
  expect(driver.row('cron')).not.toContain('pi-2:12s');
});

test('a failover sends the generation that was confirmed, and is refused for an available volume', () => {
  const driver = showing(':volumes');
  expect(requestsOf(driver.press('F', 'y'))).toEqual([]);
  expect(requestsOf(showing(':volumes').press('G', 'F', 'y'))).toMatchObject([
    ['volume/spool failover', { to: 'pi-3', generation: { epoch: 1, number: 958 } }],
  ]);
});

test('the list of apps names the hold on an app', () => {
  const driver = showing(':apps');
  const operation = {
    id: 'protect',
    conversion: { app: 'shop', source: { kind: 'path', path: '/srv/db' } },
    kind: 'import',
    to: 'pi-2',
    step: 'finishing',
    since: db.stored.metadata.createdAt,
  } as const;
  change(driver, { operation }, '18235');
  expect(driver.row('importing')).toContain('copying the last changes');
});

test('a move offers only the nodes that the leader accepts, and asks', async () => {
  const driver = showing(':volumes');
  driver.press('M');
  await driver.answer(demoPlanner);
  expect(driver.text()).toMatch(/pi-1 is cordoned[^]*1 pi-3/);
  expect(requestsOf(driver.press('2', 'y', '1'))).toEqual([]);
  expect(requestsOf(driver.press('y'))).toEqual([['volume/db move', 'pi-3']]);
});

test('an unavailable volume is a problem on the first page', () => {
  expect(showing(':pulse').row('spool')).toMatch(/unavailable.*its node pi-5 is down/);
});

test('the plan without a node lists its volumes', () => {
  const driver = showing(':nodes');
  driver.loss = { placement: [], volumes: [{ name: 'db', outcome: 'lost', text: 'has no copy' }] };
  driver.press('L');
  expect(driver.row('volume/db')).toMatch(/nowhere +has no copy/);
});

test('the feed polls only while there are volumes, and survives a failed request', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const listAll = vi
    .fn<() => Promise<{ items: Volume[] }>>()
    .mockRejectedValueOnce(new Error('no leader'))
    .mockResolvedValueOnce({ items: [db.read] })
    .mockResolvedValue({ items: [] });
  const inputs: Input[] = [];
  const client = { listAll } as unknown as OrionClient;
  const feed = new StatusFeed(
    'volumes',
    () => client,
    (input) => inputs.push(input),
    new AbortController().signal,
  );
  feed.onObjects(demoObjects);
  expect(listAll).toHaveBeenCalledTimes(0);
  feed.onObjects([db.stored]);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(listAll).toHaveBeenCalledTimes(3);
  expect(inputs).toMatchObject([{ items: [db.read] }, { items: [] }]);
});

test('a volume is listed and typed by the name that the user gave it, and not mistaken for its app', () => {
  const driver = showing(':volumes');
  const metadata = {
    ...db.stored.metadata,
    name: volumeOfTitle('api', './library'),
    uid: 'library',
    owner: 'api',
  };
  const object = { ...db.stored, metadata: { ...metadata, resourceVersion: '18235' } };
  driver.take({ kind: 'changes', changes: [{ type: 'ADDED', object }], resourceVersion: '18235' });
  expect(driver.row('api ./library')).toContain('ready');
  driver.type(':delete api ./library');
  expect(driver.text()).toContain('volume api ./library: its data and its copies are lost');
});
