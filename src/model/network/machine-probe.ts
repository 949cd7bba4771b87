// Probes of whether a node's machine is on the network, and of its ports. Peers and agents run them (src/platform/net/machine-probe.ts).

import { z } from 'zod';
import { portSchema } from './published-port-schema.ts';

/** Between two attempts, and after the last one. */
export const probeIntervalMs = 100;

export const machineProbeSchema = z.strictObject({
  address: z.string().min(1).max(253),
  port: portSchema,
  attempts: z.int().min(1).max(50),
});

/** `failed`: a problem of the sender, such as a name that does not resolve. It says nothing about the machine. */
export const probeOutcomeSchema = z.enum(['responds', 'silent', 'failed']);

export type MachineProbe = z.infer<typeof machineProbeSchema>;
export type ProbeOutcome = z.infer<typeof probeOutcomeSchema>;

/** Long enough for TCP to repeat a lost SYN twice. */
export const portProbeMs = 4_000;
/** By one agent at a time. */
export const probedPortsMax = 128;

/** `silent` includes ICMP errors other than a refusal. `failed` is as above. */
export const portOutcomeSchema = z.enum(['open', 'refused', 'silent', 'failed']);

export type PortOutcome = z.infer<typeof portOutcomeSchema>;
