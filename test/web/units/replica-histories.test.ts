import { expect, test } from 'vitest';
import type { ServiceUsage } from '../../../src/protocol/agent/usage.ts';
import { ReplicaHistories } from '../../../web/views/replica-histories.ts';

const usageOf = (assignment: string, cpu: readonly number[]): ServiceUsage => ({
  stepSeconds: 10,
  replicas: [{ index: 0, assignment, node: 'pi-1', cpu, memory: [] }],
  missing: [],
});

test.each([
  ['a replica that runs has its newest history', 'web', 'old', 10_000, [[3]]],
  ['a replaced replica keeps its place in time', 'web', 'new', 20_000, [[1, 2, null, null], [3]]],
  ['it is not part of the newest value', 'web', 'new', 1_000, [[1, 2, null], [3]]],
  ['it is forgotten after 15 minutes', 'web', 'new', 900_000, [[3]]],
  ['it is forgotten when another service is shown', 'api', 'new', 10_000, [[3]]],
])('%s', (_story, service, assignment, afterMs, series) => {
  const histories = new ReplicaHistories();
  histories.add('web', usageOf('old', [1, 2]), 0);
  histories.add(service, usageOf(assignment, [3]), afterMs);
  expect(histories.series('cpu')).toEqual(series);
  expect(histories.series('cpu', assignment)).toEqual([[3]]);
});
