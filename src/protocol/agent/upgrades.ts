// The call by which the leader upgrades the machine of an agent.

import { upgradeOrderSchema, upgradeReportSchema } from '../../model/upgrade.ts';
import { agentCall } from './declare.ts';

/** It is repeated while an upgrade runs. Without an order, it asks whether one could succeed. */
export const orderUpgrade = agentCall({
  request: 'upgrade.order',
  response: 'upgrade.report',
  body: { order: upgradeOrderSchema.optional() },
  result: { report: upgradeReportSchema },
  timeoutMs: 3_000,
});
