// A rebalance from the screen: it shows the plan, hands it to the cluster, and follows that.

import { expect, test } from 'vitest';
import type { OrionObject } from '../../src/model/objects.ts';
import { seen } from '../state/lab.ts';
import { demoMoves } from './demo-cluster.ts';
import { node } from './demo.ts';
import { Driver, requestsOf } from './driver.ts';

async function asked(moves = demoMoves): Promise<Driver> {
  const driver = Driver.live();
  driver.type(':rebalance');
  expect(driver.press('y')).toEqual([]);
  await driver.answer({ planRebalance: async () => ({ moves }) });
  return driver;
}

function afterChange(object: OrionObject): Driver {
  const driver = Driver.live({ width: 120 });
  driver.take({ kind: 'changes', changes: [{ type: 'MODIFIED', object }], resourceVersion: '19000' });
  return driver;
}

test('the cluster gets the moves that were shown, in one request', async () => {
  const driver = await asked();
  expect(driver.text()).toContain('2 replicas will move');
  expect(requestsOf(driver.press('y'))).toEqual([['rebalance', demoMoves]]);
});

test('there is nothing to confirm while the nodes are balanced', async () => {
  const driver = await asked([]);
  expect(driver.text()).toContain('nodes are balanced');
  expect(driver.press('y')).toEqual([]);
});

test('a screen that has not started it shows its progress, and can stop it', () => {
  const moves = demoMoves.map(({ service, index, to }, turn) => ({ turn, service, index, to }));
  const driver = afterChange({ ...node('pi-4'), spec: { schedulable: true, moves } });
  expect(driver.row('rebalance:')).toContain('web/2 from pi-4 to pi-2, then 1 more');
  expect(requestsOf(driver.press('3', 'B', 'y'))).toEqual([['stopRebalance']]);
});

test('its failure is reported', () => {
  const { count, firstSeen, lastSeen, ...spec } = seen({
    reason: 'RebalanceFailed',
    message: 'it has stopped',
  });
  const { metadata } = node('event');
  expect(
    afterChange({ kind: 'Event', metadata, spec, status: { count, firstSeen, lastSeen } }).text(),
  ).toContain('it has stopped');
});
