// Problems that the overviews of both UIs show although every replica runs.

import { expect, test } from 'vitest';
import type { OrionObject } from '../../src/model/objects.ts';
import { demoJobs } from './demo-jobs.ts';
import { ago, node, replica, service, workload } from './demo.ts';
import { Driver } from './driver.ts';

function overviewOf(...items: readonly OrionObject[]): string {
  const driver = Driver.live();
  driver.take({ kind: 'reset', items, resourceVersion: '1' });
  driver.type(':pulse');
  return driver.text();
}

const failed = { status: 'False', reason: '', lastTransitionTime: ago(1) } as const;

test('a service that is not spread', () => {
  const conditions = [{ ...failed, type: 'Spread', message: '2 of 2 replicas share pi-1' }];
  const web = service('web', { replicas: 2, ready: 2, running: 2, revision: 1, conditions });
  expect(overviewOf(web)).toMatch(/web.*too few machines.*2 of 2 replicas share/);
});

test('a node with a full disk', () => {
  const one = node('pi-1');
  const conditions = [{ ...failed, type: 'DiskSpace', message: 'its disk is full' }];
  expect(overviewOf({ ...one, status: { ...one.status, conditions } })).toMatch(/pi-1.*its disk is full/);
});

test('a blocked job', () => {
  const lost = replica('job/sync', 0, { node: 'pi-1', state: 'lost' });
  const spec = { ...lost.spec, workload: { ...workload, run: { name: 'sync-7' } } };
  expect(overviewOf(...demoJobs, { ...lost, spec })).toMatch(/sync.*blocked.*run sync-7/);
});
