// The leader asks an agent whether a replica that has started without a lease now has one (src/features/share-leases/schema.ts).

import { z } from 'zod';
import { agentCall } from './declare.ts';

export const checkLease = agentCall({
  request: 'lease.check',
  response: 'lease.checked',
  body: { assignmentId: z.string().max(256) },
  result: { isHeld: z.boolean() },
  timeoutMs: 3_000,
});
