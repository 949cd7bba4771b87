// What must not run at the same time, on boxes that are told what to run.

import { expect, test } from 'vitest';
import { Prng } from '../../../src/lib/prng.ts';
import type { Node } from '../../../src/model/objects.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import { assignmentRow } from '../../api/fake-rows.ts';
import { Lab } from '../../state/lab.ts';
import { VirtualTime } from '../virtual-time.ts';
import { SimBox } from './box.ts';
import { Copies } from './copies.ts';

const time = new VirtualTime();
const boxes = ['node-1', 'node-2'].map(
  (name) =>
    new SimBox({
      name,
      time,
      prng: new Prng(1),
      witness: { onStart: (box, program) => copies.started(box, program) },
    }),
);
let copies = new Copies(boxes);
const [one, two] = boxes as [SimBox, SimBox];

function replica(service: string, index: number, more: Partial<Assigned> = {}): Assigned {
  const workload = { args: ['good'] } as unknown as Assigned['workload'];
  const assignmentId = `${service}-${index}`;
  return { assignmentId, service, index, revision: 1, desired: 'running', workload, ...more };
}

/** Entry `index` places the replica, and its box starts it. */
function start(box: SimBox, assigned: Assigned, index = 1): void {
  const assignmentId = `${assigned.assignmentId}-${index}`;
  const row = assignmentRow(assignmentId, { node: box.name });
  const after = { ...row, spec: { ...row.spec, revision: assigned.revision } };
  copies.changed(index, [{ before: undefined, after }]);
  box.start({ ...assigned, assignmentId });
}

/** Entry 5 gives `node-1` up. */
function giveUp(): void {
  const lab = new Lab();
  lab.register('node-1');
  const before: Node = lab.node('node-1');
  copies.changed(5, [{ before, after: { ...before, status: { ...before.status, state: 'down' } } }]);
}

function anew(): void {
  copies = new Copies(boxes);
  for (const box of boxes) box.losePower();
}

test('of a recreated service one revision runs, and each replica once', () => {
  anew();
  start(one, replica('db', 0));
  start(two, replica('db', 1));
  expect(() => start(two, replica('db', 0), 2)).toThrow(/db-0-2 .* while db-0-1 runs on node-1/);
  anew();
  start(one, replica('db', 0));
  expect(() => start(two, replica('db', 1, { revision: 2 }))).toThrow(/recreate/);
});

test('replicas that are apart have a node each', () => {
  anew();
  start(one, replica('shard', 0));
  start(two, replica('shard', 1));
  expect(() => start(one, replica('shard', 2))).toThrow(/apart/);
});

test('what a node runs that was given up does not count, unless its lease is over', () => {
  anew();
  start(one, replica('db', 0));
  giveUp();
  start(two, replica('db', 0), 6);
  anew();
  start(one, replica('db', 0, { onIsolation: 'stop' }));
  giveUp();
  expect(() => start(two, replica('db', 0, { onIsolation: 'stop' }), 6)).toThrow(/recreate/);
});

test('it may start again beside its replacement, until the cluster takes it back', () => {
  anew();
  start(one, replica('db', 0));
  giveUp();
  start(two, replica('db', 0), 6);
  const assigned = { ...replica('db', 0), assignmentId: 'db-0-1' };
  one.start(assigned);
  const rowIn = (state: 'lost' | 'starting') => assignmentRow('db-0-1', { node: 'node-1', state });
  copies.changed(7, [{ before: rowIn('lost'), after: rowIn('starting') }]);
  expect(() => one.start(assigned)).toThrow(/recreate/);
});

test('it counts on its own node, and so does what was placed after the node returned', () => {
  anew();
  start(one, replica('shard', 0));
  giveUp();
  expect(() => start(one, replica('shard', 1), 6)).toThrow(/apart/);
  anew();
  giveUp();
  start(one, replica('db', 0), 6);
  expect(() => start(two, replica('db', 0), 7)).toThrow(/recreate/);
});
