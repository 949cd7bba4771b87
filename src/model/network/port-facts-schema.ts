// What a node reports about its ports, so that the other nodes can serve them as it does (agent/network/published/).

import { z } from 'zod';
import { limits } from '../../lib/limits.ts';
import { nameSchema } from '../name-schema.ts';
import { portSchema } from './published-port-schema.ts';

export const portFactLimits = {
  rulesMax: 512,
  ruleChars: 300,
  linksMax: 16,
  listeningMax: 256,
  guardedMax: 1_024,
} as const;

const protocolSchema = z.enum(['tcp', 'udp']).describe('Its protocol.');

export const heldPortsSchema = z
  .array(
    z.strictObject({
      port: portSchema.describe('Its number.'),
      protocol: protocolSchema,
      holder: z.string().max(limits.proxyProblemChars).describe('The other program.'),
    }),
  )
  .max(limits.proxyProblemsMax);

export const firewallSchema = z.strictObject({
  chain: z.enum(['DOCKER-USER', 'FORWARD', 'INPUT']).describe("The chain that filters its engine's ports."),
  rules: z
    .array(z.string().max(portFactLimits.ruleChars))
    .max(portFactLimits.rulesMax)
    .describe('That chain, and those to which it leads, as iptables-save writes them.'),
  dropsOthers: z.literal(true).optional().describe('The policy of the chain is DROP.'),
  links: z
    .array(
      z.strictObject({
        device: z.string().max(64).describe('An interface.'),
        address: z.ipv4().describe("The machine's address there."),
        clients: z.cidrv4().describe('The clients that arrive there, unless an earlier link has them.'),
      }),
    )
    .max(portFactLimits.linksMax)
    .describe('Where its clients arrive.'),
});

export const firewallsSchema = z.strictObject({
  forward: firewallSchema.optional().describe('Its rules for the ports that an engine translates.'),
  input: firewallSchema.optional().describe('Its rules for the ports of its programs.'),
});

export const portFactsSchema = z.strictObject({
  held: heldPortsSchema.optional().describe('The ports among the problems on which another program listens.'),
  firewall: firewallSchema.optional().describe('Its own rules for the ports of containers. Absent: none.'),
  input: firewallSchema
    .optional()
    .describe("Its rules for the ports of routes, and of containers on the node's network. Absent: none."),
  guarded: z
    .array(nameSchema)
    .max(portFactLimits.guardedMax)
    .optional()
    .describe('Services from before release 0.6.0 whose ports stay with its proxy, behind its firewall.'),
  listening: z
    .array(
      z.strictObject({
        service: nameSchema.describe('Its service.'),
        protocol: protocolSchema,
        port: portSchema.describe('Its number.'),
      }),
    )
    .max(portFactLimits.listeningMax)
    .optional()
    .describe("The ports of its containers on the node's network, to which the shared address leads."),
  lan: z
    .ipv4()
    .optional()
    .describe('Its address in the network of the kept addresses. Absent: that in the cluster.'),
});

export type HeldPort = z.infer<typeof heldPortsSchema>[number];
export type Firewall = z.infer<typeof firewallSchema>;
export type Firewalls = z.infer<typeof firewallsSchema>;
export type PortFacts = z.infer<typeof portFactsSchema>;
