// A rebalance from the screen: shown first, then one move after another.

import { expect, test } from 'vitest';
import type { Assignment } from '../../src/model/objects.ts';
import type { PlannedMove } from '../../src/protocol/api/rebalance.ts';
import type { Effect } from '../../src/views/model/messages.ts';
import { moveWrite } from '../../src/views/model/rebalance.ts';
import { demoMoves } from './demo-cluster.ts';
import { replica } from './demo.ts';
import { Driver } from './driver.ts';

const [first, second] = demoMoves as readonly [PlannedMove, PlannedMove];

const movesOf = (effects: readonly Effect[]): readonly PlannedMove[] =>
  effects.flatMap((one) => (one.kind === 'write' ? (one.write.move ?? []) : []));

/** A screen on which the first move has begun. */
function rebalancing() {
  const driver = Driver.live();
  let version = 19_000;
  const change = (type: 'ADDED' | 'MODIFIED' | 'DELETED', object: Assignment): readonly Effect[] => {
    version += 1;
    return driver.take({ kind: 'changes', changes: [{ type, object }], resourceVersion: String(version) });
  };
  driver.type(':rebalance');
  expect(driver.text()).toContain('2 replicas will move');
  expect(movesOf(driver.press('y'))).toEqual([first]);
  driver.take({ kind: 'written', write: moveWrite(first), outcome: 'begun' });
  const old = replica('web', 2, { node: 'pi-4', revision: 4 });
  const successor = replica('web', 2, { node: 'pi-2', revision: 4 });
  successor.metadata.name = 'web-2-successor';
  return { driver, change, old, successor };
}

test('the next move begins once the replaced replica is gone, until nodes are balanced', () => {
  const { driver, change, old, successor } = rebalancing();
  change('ADDED', successor);
  expect(driver.row('rebalance:')).toContain('0 moved, web/2 from pi-4 to pi-2');
  driver.moves = [second];
  change('DELETED', old);
  expect(movesOf(driver.effects)).toEqual([first, second]);
  driver.take({ kind: 'written', write: moveWrite(second), outcome: 'begun' });
  const last = replica('api', 3, { node: 'pi-1', revision: 6 });
  last.metadata.name = 'api-3-successor';
  change('ADDED', last);
  driver.moves = [];
  change('DELETED', replica('api', 3, { node: 'pi-4', revision: 6 }));
  expect(driver.row('nodes are balanced')).toContain('2 replicas moved');
  expect(driver.text()).not.toContain('rebalance:');
});

test('a late answer to an earlier question moves nothing', () => {
  const driver = Driver.live();
  driver.type(':rebalance');
  driver.press('y');
  driver.take({ kind: 'moves', response: { value: demoMoves } });
  expect(movesOf(driver.effects)).toEqual([first]);
});

test('a replacement that fails ends it', () => {
  const { driver, change, successor } = rebalancing();
  change('ADDED', successor);
  const { metadata } = successor;
  const failed = replica('web', 2, { node: 'pi-2', revision: 4, state: 'failed', reason: 'CRASH_LOOP' });
  change('MODIFIED', { ...failed, metadata });
  expect(driver.row('the rebalance stopped')).toContain('web-2-r4');
  expect(driver.text()).not.toContain('rebalance:');
});

test('the same key ends it after the move under way, and a refusal at once', () => {
  const { driver, change, old, successor } = rebalancing();
  driver.press('3', 'B');
  expect(driver.row('the rebalance stopped')).toContain('completes the current move');
  change('ADDED', successor);
  change('DELETED', old);
  expect(movesOf(driver.effects)).toEqual([first]);
  driver.press('B', 'y');
  driver.take({ kind: 'failed', what: 'move', error: 'no', write: moveWrite(first) });
  expect(driver.text()).not.toContain('rebalance:');
});

test('nothing is to be answered with y while nodes are balanced', () => {
  const driver = Driver.live();
  driver.moves = [];
  driver.type(':rebalance');
  expect(driver.text()).toContain('nodes are balanced');
  expect(driver.text()).not.toContain('y confirm');
  expect(driver.press('y')).toEqual([]);
  driver.press('n');
  expect(driver.text()).not.toContain('nodes are balanced');
});
