// The messages about the shared address and kept addresses.

import { z } from 'zod';
import {
  addressReportSchema,
  addressSpecSchema,
  keptReportSchema,
  probeResultSchema,
} from '../../model/network/address-schema.ts';
import { agentCall, agentMessage } from './declare.ts';

/** While the rows have a shared address, it is sent on each connection, and after a change. */
export const addressReport = agentMessage({
  type: 'address',
  body: { report: addressReportSchema },
});

/** It is sent on each connection, and after a change. */
export const keptAddressReport = agentMessage({
  type: 'address.kept',
  body: { report: keptReportSchema },
});

/** Asks which device replies to ARP for an address. The caller adds `waitMs` to the timeout. */
export const probeAddress = agentCall({
  request: 'address.probe',
  response: 'address.probed',
  body: { spec: addressSpecSchema, waitMs: z.int().min(1).max(5_000) },
  result: { result: probeResultSchema },
  timeoutMs: 1_500,
});
