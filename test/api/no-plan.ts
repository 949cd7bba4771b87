// A scheduler that has nothing to say.

import type { Planner } from '../../src/server/api/context.ts';

// oxlint-disable-next-line require-yield
function* answering<T>(answer: T): Generator<void, T> {
  return answer;
}

export const noPlan: Planner = {
  dryRun: () => answering({ placement: [], warnings: [] }),
  loss: () => answering([]),
  rebalance: () => answering([]),
};
