// No agent tells what anything uses.

import type { UsageSource } from '../../src/protocol/agent/usage.ts';

export const noUsage: UsageSource = {
  now: () => ({ at: 1, nodes: [], replicas: [] }),
  ofService: async () => ({ stepSeconds: 10, replicas: [], missing: [] }),
  ofNode: async () => undefined,
};
