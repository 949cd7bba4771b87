// What must not run at the same time, on boxes that are told what to run.

import { expect, test } from 'vitest';
import { Prng } from '../../../src/lib/prng.ts';
import type { Assigned } from '../../../src/protocol/agent.ts';
import type { Node } from '../../../src/protocol/objects.ts';
import { Lab } from '../../state/lab.ts';
import { VirtualTime } from '../virtual-time.ts';
import { SimBox } from './box.ts';
import { Copies } from './copies.ts';

const time = new VirtualTime();
const boxes = ['node-1', 'node-2'].map(
  (name) =>
    new SimBox({ name, time, prng: new Prng(1), onStart: (box, program) => copies.started(box, program) }),
);
let copies = new Copies(boxes);
const [one, two] = boxes as [SimBox, SimBox];

function replica(service: string, index: number, more: Partial<Assigned> = {}): Assigned {
  const workload = { args: ['good'] } as unknown as Assigned['workload'];
  const assignmentId = `${service}-${index}-${more.fence ?? 1}`;
  return { assignmentId, service, index, revision: 1, desired: 'running', workload, fence: 1, ...more };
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
  one.start(replica('db', 0));
  two.start(replica('db', 1));
  expect(() => two.start(replica('db', 0, { fence: 2 }))).toThrow(/db-0-2 .* while db-0-1 runs on node-1/);
  anew();
  one.start(replica('db', 0));
  expect(() => two.start(replica('db', 1, { revision: 2 }))).toThrow(/recreate/);
});

test('replicas that are apart have a node each', () => {
  anew();
  one.start(replica('shard', 0));
  two.start(replica('shard', 1));
  expect(() => one.start(replica('shard', 2))).toThrow(/apart/);
});

test('what a node runs that was given up does not count, unless its lease is over', () => {
  anew();
  one.start(replica('db', 0));
  giveUp();
  two.start(replica('db', 0, { fence: 6 }));
  anew();
  one.start(replica('db', 0, { onIsolation: 'stop' }));
  giveUp();
  expect(() => two.start(replica('db', 0, { onIsolation: 'stop', fence: 6 }))).toThrow(/recreate/);
});
