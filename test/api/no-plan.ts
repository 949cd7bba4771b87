// A scheduler that has nothing to say.

import type { Planner } from '../../src/server/api/context.ts';
import { Sandbox } from '../../src/server/state/sandbox.ts';
import { newState } from '../state/lab.ts';

// oxlint-disable-next-line require-yield
function* answering<T>(answer: T): Generator<void, T> {
  return answer;
}

export const noPlan: Planner = {
  facts: () => ({ liveNodes: undefined, wallMs: 0 }),
  sandbox: () => Sandbox.of(newState(), 0),
  dryRun: () => answering({ placement: [], warnings: [] }),
  loss: () => answering([]),
  rebalance: () => answering([]),
};
