// Holds a prepared replica until the leader releases it, which it does when the old replica has stopped.

import type { ReplicaStep } from './step.ts';

export const holdStep: ReplicaStep = {
  name: 'hold',
  run: ({ untilReleased }) => untilReleased(),
};
