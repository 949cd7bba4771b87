// Facts about a replica: where the remedy of a failure lies, and when it is ready.

import { expect, test } from 'vitest';
import type { Assignment } from '../../src/model/objects.ts';
import { isFaultOfNode, isReady } from '../../src/model/services/replica.ts';

const withStatus = (status: Partial<Assignment['status']>): Assignment =>
  ({ status: { sequence: 1, ports: {}, restarts: 0, ...status } }) as Assignment;

test.each([
  ['failed', 'PORT_IN_USE', true],
  ['failed', 'FILE_FAILED', true],
  ['failed', 'SPAWN_FAILED', true],
  ['failed', 'SET_NOT_SAVED', true],
  ['failed', 'CRASHED', false],
  ['failed', 'CRASH_LOOP', false],
  ['failed', 'toString', false],
  ['failed', undefined, false],
  ['running', 'PORT_IN_USE', false],
] as const)('%s by %s: a fault of the node is %s', (state, reason, expected) => {
  expect(isFaultOfNode(withStatus({ state, ...(reason !== undefined && { reason }) }))).toBe(expected);
});

test.each([
  ['running', 'running', true],
  ['running', 'starting', false],
  ['running', 'lost', false],
  ['running', 'exited', false],
  ['stopped', 'running', false],
] as const)('a replica that is to be %s and is %s: ready %s', (desired, state, expected) => {
  const assignment = { ...withStatus({ state }), spec: { desired } } as Assignment;
  expect(isReady(assignment)).toBe(expected);
});
