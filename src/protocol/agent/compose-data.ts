// The leader asks an agent what its engine has of a Compose project (src/server/dispatcher/compose-data.ts).

import { z } from 'zod';
import { composeDataShape } from '../../model/volumes/conversion-schema.ts';
import { agentCall } from './declare.ts';

/** The names are those in the cluster. Without `app`, no containers are searched. */
export const findComposeData = agentCall({
  request: 'compose.find',
  response: 'compose.found',
  body: { app: z.string().optional(), volumes: z.array(z.string()) },
  result: composeDataShape,
  timeoutMs: 10_000,
});
