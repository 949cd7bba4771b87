import { expect, test } from 'vitest';
import type { CommandBody, CommandResult } from '../../src/model/command.ts';
import type { ServiceSpec } from '../../src/model/objects.ts';
import { applying, Lab } from './lab.ts';

/** Three nodes, and a service of one replica that runs on node1. */
function labWithReplica(overrides: Partial<ServiceSpec> = {}): { lab: Lab; id: string } {
  const lab = new Lab();
  for (const node of ['node1', 'node2', 'node3']) lab.register(node, { labels: { disk: 'hdd' } });
  lab.run(applying('shop', { web: { replicas: 1, ...overrides } }));
  const id = lab.place('web', 0, 'node1');
  lab.report(id, 'running');
  return { lab, id };
}

/** Places a successor of `replaces`; the answer is its id. */
function replace(lab: Lab, replaces: string, node: string): string {
  const result = lab.run({ ...lab.creation('web', 0, node), replaces });
  expect(result).toMatchObject({ kind: 'object' });
  return result.kind === 'object' ? result.object.metadata.name : '';
}

const label = (lab: Lab, labels: Record<string, string | null>): CommandResult =>
  lab.run({ kind: 'node.label', name: 'node1', labels });

test('a cordoned node keeps its replicas, takes no new ones, and stays cordoned when its agent returns', () => {
  const { lab, id } = labWithReplica({ replicas: 2 });
  lab.run({ kind: 'node.schedule', name: 'node1', schedulable: false });
  lab.register('node1', { running: [id] });
  expect(lab.run(lab.creation('web', 1, 'node1'))).toMatchObject({
    code: 'STALE',
    message: expect.stringContaining('take no new replicas'),
  });
  expect(lab.assignment(id).spec.desired).toBe('running');
  lab.run({ kind: 'node.schedule', name: 'node1', schedulable: true });
  expect(lab.refusal(lab.creation('web', 1, 'node1'))).toBeUndefined();
});

test('labels of people precede those of the agent, survive its registration, and give way when they are removed', () => {
  const { lab, id } = labWithReplica();
  label(lab, { disk: 'ssd', zone: 'attic' });
  lab.register('node1', { running: [id], labels: { disk: 'hdd', rack: '1' } });
  expect(lab.node('node1').metadata.labels).toEqual({ disk: 'ssd', rack: '1', zone: 'attic' });
  label(lab, { disk: null, zone: null });
  expect(lab.node('node1')).toMatchObject({
    metadata: { labels: { disk: 'hdd', rack: '1' } },
    spec: { schedulable: true },
  });
  expect(lab.node('node1').spec).not.toHaveProperty('labels');
});

test('a label of the agent cannot be removed here, and the refusal says where', () => {
  const { lab } = labWithReplica();
  expect(label(lab, { zone: 'attic', disk: null })).toMatchObject({
    code: 'CONFLICT',
    message: expect.stringContaining('`--label disk=hdd`'),
  });
  expect(lab.node('node1').metadata.labels).toEqual({ disk: 'hdd' });
  expect(label(lab, { absent: null })).toMatchObject({ kind: 'object' });
});

test.each(['node.schedule', 'node.drain', 'node.label'] as const)(
  '%s is refused for a node that is not there, or has changed',
  (kind) => {
    const { lab } = labWithReplica();
    const body = { kind, schedulable: false, labels: { a: 'b' } } as unknown as CommandBody;
    expect(lab.refusal({ ...body, name: 'absent' } as CommandBody)).toBe('NOT_FOUND');
    expect(lab.refusal({ ...body, name: 'node1', ifMatch: '1' } as CommandBody)).toBe('PRECONDITION_FAILED');
  },
);

test('a drain keeps its beginning and its deadline when it is asked for again, and ends with uncordon', () => {
  const { lab } = labWithReplica();
  lab.run({ kind: 'node.drain', name: 'node1', deadlineSeconds: 60 });
  const { drain } = lab.node('node1').spec;
  expect(drain).toEqual({
    since: new Date(lab.time).toISOString(),
    deadline: new Date(lab.time + 60_000).toISOString(),
  });
  lab.run({ kind: 'node.drain', name: 'node1' });
  expect(lab.node('node1').spec).toEqual({ schedulable: false, drain });
  const { resourceVersion } = lab.node('node1').metadata;
  const condition = { type: 'Drained', status: 'True', reason: 'Empty', message: 'm' } as const;
  lab.run({ kind: 'node.drained', fence: lab.fence, node: 'node1', resourceVersion, condition });
  lab.run({ kind: 'node.schedule', name: 'node1', schedulable: true });
  expect(lab.node('node1').spec).toEqual({ schedulable: true });
  expect(lab.node('node1').status.conditions.map(({ type }) => type)).toEqual(['Ready']);
});

test('replicas are evicted once the deadline has passed, not before', () => {
  const { lab, id } = labWithReplica();
  const evict = { kind: 'node.evict', fence: lab.fence, node: 'node1', cause: 'deadline' } as const;
  expect(lab.refusal(evict)).toBe('STALE');
  lab.run({ kind: 'node.drain', name: 'node1', deadlineSeconds: 5 });
  expect(lab.refusal(evict)).toBe('STALE');
  lab.time += 5_000;
  expect(lab.run(evict)).toEqual({ kind: 'done' });
  expect(lab.assignment(id).spec.desired).toBe('stopped');
});

test('a replica that runs at most once is evicted, and keeps its slot when it has run', () => {
  const { lab, id } = labWithReplica({ restart: 'never' });
  lab.run({ kind: 'node.evict', fence: lab.fence, node: 'node1', cause: 'shutdown' });
  expect(lab.assignment(id).spec).toMatchObject({ desired: 'running', evicted: true });
  lab.report(id, 'exited', { reason: 'STOPPED', message: 'it was stopped' });
  expect(lab.refusal(lab.creation('web', 0, 'node2'))).toBe('STALE');
  expect(lab.service('web').status.conditions).toContainEqual(
    expect.objectContaining({ type: 'Available', status: 'False' }),
  );
});

test('one that never had a process when it was evicted may start elsewhere', () => {
  const { lab, id } = labWithReplica({ restart: 'never' });
  lab.run({ kind: 'node.evict', fence: lab.fence, node: 'node1', cause: 'shutdown' });
  lab.report(id, 'exited', { reason: 'STOPPED' });
  expect(lab.state.assignments.size).toBe(0);
});

test('a node that returns without a program that runs at most once does not have it run again', () => {
  const { lab, id } = labWithReplica({ restart: 'never' });
  lab.nodeState('node1', 'down');
  lab.register('node1');
  expect(lab.assignment(id)).toMatchObject({
    spec: { evicted: true },
    status: { state: 'failed', reason: 'EXIT_UNKNOWN' },
  });
  expect(lab.refusal(lab.creation('web', 0, 'node2'))).toBe('STALE');
  lab.report(id, 'exited', { reason: 'COMPLETED', message: 'exited with code 0' });
  expect(lab.service('web').status.conditions).toContainEqual(
    expect.objectContaining({ type: 'Available', status: 'True' }),
  );
});

test('a replica is replaced even if a new leader hears of its stop before it hears of the shutdown', () => {
  const { lab, id } = labWithReplica({ restart: 'on-failure' });
  lab.report(id, 'exited', { reason: 'STOPPED' });
  lab.run({ kind: 'node.evict', fence: lab.fence, node: 'node1', cause: 'shutdown' });
  expect(lab.refusal(lab.creation('web', 0, 'node2'))).toBeUndefined();
});

test('a machine that shuts down takes nothing until its agent returns', () => {
  const { lab, id } = labWithReplica();
  lab.run({ kind: 'node.evict', fence: lab.fence, node: 'node1', cause: 'shutdown' });
  expect(lab.assignment(id).spec.desired).toBe('stopped');
  expect(lab.refusal(lab.creation('web', 0, 'node1'))).toBe('STALE');
  lab.register('node1');
  expect(lab.node('node1').status).not.toHaveProperty('leaving');
  expect(lab.refusal(lab.creation('web', 0, 'node1'))).toBeUndefined();
});

test('a replica hands its slot to the successor that names it, and runs on beside it', () => {
  const { lab, id } = labWithReplica();
  expect(lab.refusal(lab.creation('web', 0, 'node2'))).toBe('STALE');
  const successor = replace(lab, id, 'node2');
  expect(lab.assignment(id).spec).toMatchObject({ desired: 'running', successor });
  expect(lab.assignment(successor).spec.replaces).toBe(id);
  expect(lab.refusal({ ...lab.creation('web', 0, 'node3'), replaces: id })).toBe('STALE');
  lab.report(successor, 'running');
  expect(lab.service('web').status).toMatchObject({ running: 2, ready: 1 });
  lab.run(lab.stopping(id));
  lab.report(id, 'exited');
  expect(lab.assignment(successor).spec).not.toHaveProperty('replaces');
});

test.each(['stopped', 'lost'])('a replica whose successor is %s holds its slot again', (end) => {
  const { lab, id } = labWithReplica();
  const successor = replace(lab, id, 'node2');
  if (end === 'stopped') lab.run(lab.stopping(successor));
  else lab.nodeState('node2', 'down');
  expect(lab.assignment(id).spec).not.toHaveProperty('successor');
  expect(lab.refusal(lab.creation('web', 0, 'node3'))).toBe('STALE');
  lab.register('node2', { running: [successor] });
  expect(lab.state.assignments.get(successor)?.spec.desired).toBe(end === 'stopped' ? 'stopped' : undefined);
});

test('of three in a row the last one holds the slot, and the others close up when the second goes', () => {
  const { lab, id } = labWithReplica();
  const second = replace(lab, id, 'node2');
  const third = replace(lab, second, 'node3');
  lab.nodeState('node2', 'down');
  expect(lab.assignment(id).spec.successor).toBe(third);
  expect(lab.assignment(third).spec.replaces).toBe(id);
});
