// The checks that agents run for the leader: of targets outside the cluster, and of the machines of other nodes.

import { z } from 'zod';
import {
  machineProbeSchema,
  portOutcomeSchema,
  portProbeMs,
  probedPortsMax,
  probeOutcomeSchema,
} from '../../model/network/machine-probe.ts';
import { portSchema } from '../../model/network/published-port-schema.ts';
import { checkResultSchema, checkTargetSchema, outsideCheckLimits } from '../../model/outside-check.ts';
import { agentCall } from './declare.ts';

/** The results are in the order of the targets. */
export const runChecks = agentCall({
  request: 'checks.run',
  response: 'checks.results',
  body: { targets: z.array(checkTargetSchema).max(outsideCheckLimits.targetsMax) },
  result: { results: z.array(checkResultSchema).max(outsideCheckLimits.targetsMax) },
  timeoutMs: outsideCheckLimits.timeoutMs + 3_000,
});

/** Asks whether the machine of a silent node responds. The timeout includes the agent's attempts. */
export const probeNode = agentCall({
  request: 'machine.probe',
  response: 'machine.probed',
  body: { probe: machineProbeSchema },
  result: { outcome: probeOutcomeSchema },
  timeoutMs: 1_500,
});

/** Asks which TCP ports of other machines the node reaches. The outcomes are in the order of the addresses. */
export const probePorts = agentCall({
  request: 'ports.probe',
  response: 'ports.probed',
  body: { addresses: z.array(z.strictObject({ host: z.string(), port: portSchema })).max(probedPortsMax) },
  result: { outcomes: z.array(portOutcomeSchema).max(probedPortsMax) },
  timeoutMs: portProbeMs + 3_000,
});
