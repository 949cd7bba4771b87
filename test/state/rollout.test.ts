// What apply makes of rollouts that go back: one entry, judged by the state that it finds.

import { expect, test } from 'vitest';
import { limits } from '../../src/lib/limits.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { applying, Lab } from './lab.ts';

const version = (text: string): CommandBody => applying('shop', { web: { args: [text], replicas: 2 } });

/** Revision 1 is complete with two replicas, and revision 2 has one that failed. */
function failing(): Lab {
  const lab = new Lab();
  for (const node of ['node1', 'node2']) lab.register(node);
  lab.run(version('good'));
  for (const index of [0, 1]) lab.report(lab.place('web', index, `node${index + 1}`), 'running');
  lab.run(lab.saying('web', 'complete'));
  lab.run(version('bad'));
  lab.report(lab.place('web', 0, 'node2'), 'failed', { reason: 'CRASH_LOOP' });
  return lab;
}

function reverting(lab: Lab, target = 1): CommandBody {
  const { metadata, status } = lab.service('web');
  const { name: service, uid: serviceUid, generation } = metadata;
  const { revision } = status;
  const plan = { service, serviceUid, generation, revision, target, message: 'it crashed' };
  return { kind: 'rollout.revert', fence: lab.fence, ...plan };
}

const revisionsOf = (lab: Lab): number[] =>
  lab.state.assignmentsOfService('web').map(({ spec }) => spec.revision);

test('a revert takes over the replicas that run what it asks for, and those alone', () => {
  const lab = failing();
  expect(revisionsOf(lab)).toHaveLength(3);
  expect(lab.run(reverting(lab))).toMatchObject({
    kind: 'object',
    object: { spec: { args: ['good'] }, status: { revision: 3 } },
  });
  expect(revisionsOf(lab).toSorted((a, b) => a - b)).toEqual([2, 3, 3]);
  expect(lab.state.revisionsOf('web')).toMatchObject([
    { revision: 1, result: 'complete' },
    { revision: 2, result: 'failed', message: 'it crashed' },
    { revision: 3, result: 'progressing', repeats: 1, reverts: 2 },
  ]);
});

test('a revert takes over no replica with another number of graphics processors', () => {
  const lab = new Lab();
  const gpus = ['g1', 'g2', 'g3'].map((id) => ({ id, vendor: 'nvidia' as const, model: 'A100', memory: 1 }));
  lab.register('node1', { facts: { arch: 'x64', gpus, disks: [], runtimes: [] } });
  const asking = (count: number): CommandBody =>
    applying('shop', { web: { placement: { labels: {}, strategy: 'spread', gpus: count } } });
  lab.run(asking(1));
  const before = lab.place('web', 0, 'node1');
  lab.report(before, 'running');
  lab.run(lab.saying('web', 'complete'));
  lab.run(asking(2));
  const after = lab.place('web', 0, 'node1');
  lab.report(after, 'running');
  lab.run(lab.stopping(before));
  lab.report(before, 'exited');
  lab.run(reverting(lab));
  expect(lab.service('web')).toMatchObject({ spec: { placement: { gpus: 1 } }, status: { revision: 3 } });
  expect(lab.assignment(after).spec).toMatchObject({ revision: 2, gpus: ['g2', 'g3'] });
});

test('a revert that was planned before something changed is refused', () => {
  const lab = failing();
  const planned = reverting(lab);
  lab.run({ kind: 'service.restart', name: 'web' });
  expect(lab.refusal(planned)).toBe('STALE');
  expect(lab.refusal(reverting(lab, 2))).toBe('STALE');
  lab.run(lab.saying('web', 'complete'));
  expect(lab.refusal(reverting(lab))).toBe('STALE');
});

test('the last complete revision is kept, however many fail after it', () => {
  const lab = failing();
  for (let number = 0; number < 2 * limits.revisionsMax; number += 1) {
    lab.run(version(`bad-${number}`));
    lab.run(lab.saying('web', 'failed'));
  }
  const kept = lab.state.revisionsOf('web');
  expect(kept).toHaveLength(limits.revisionsMax);
  expect(kept[0]).toMatchObject({ revision: 1, result: 'complete' });
  lab.run({ kind: 'service.rollout', name: 'web', action: 'abort' });
  expect(lab.service('web').spec.args).toEqual(['good']);
});
