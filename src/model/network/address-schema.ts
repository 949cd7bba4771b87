// The schemas of the shared address and of kept addresses, for their objects and for the messages of agents.

import { z } from 'zod';

/** "This network", loopback, link-local, multicast and reserved addresses. */
const unusable = /^(0|127|169\.254|22[4-9]|2[3-5]\d)\./;

export const addressSpecSchema = z.strictObject({
  address: z
    .ipv4('write an IPv4 address without a prefix length, such as 192.168.1.10')
    .refine((text) => !unusable.test(text), 'choose a free address in the network of the machines')
    .describe('A free IPv4 address in the network of the machines.'),
  interface: z
    .string()
    .regex(/^\w[\w.-]{0,14}$/, 'write the name of a network interface, such as eth0')
    .optional()
    .describe('The network interface on each machine. Absent: the one whose network includes the address.'),
  ownMac: z
    .boolean()
    .optional()
    .describe('The address has a MAC address of its own, which moves with it. Absent: false.'),
});

export const keptSpecShape = {
  node: z.string().optional().describe('The node whose address it is. Absent: it is the shared address.'),
  off: z.literal(true).optional().describe('No other node answers at it while that node is down.'),
};

export const addressStatusSchema = z.strictObject({
  state: z
    .enum(['pending', 'active', 'home', 'off'])
    .describe(
      'active: the holder answers at the address; pending: it does not yet; home: its own node is ready; off: it is not kept.',
    ),
  holder: z.string().optional().describe('The node that the leader has named. Absent: none.'),
  previous: z
    .string()
    .optional()
    .describe('After a planned move: the node that still serves the connections from before it.'),
  standby: z.array(z.string()).describe('Nodes that can take over; at most 8 are listed.'),
  problems: z
    .record(z.string(), z.string())
    .describe('Why a node cannot hold the address, by node; at most 8 are listed.'),
  rival: z.string().optional().describe('The MAC address of another device that has the address.'),
  macs: z.array(z.string()).optional().describe('The MAC addresses of its own node. Absent: not known.'),
  services: z
    .array(z.string())
    .optional()
    .describe("The services that have run on its own node's network. It leads to them wherever they run."),
});

export const addressProblemChars = 300;
export const machineLinksMax = 32;

const mac = z.string().max(64).optional();

const problem = z.string().max(addressProblemChars).optional();

export const addressReportSchema = z.strictObject({
  specId: z.string().max(128),
  /** `finishing`: it serves only the connections from before a planned move. */
  role: z.enum(['none', 'holding', 'finishing']),
  /** Why it cannot hold the address. */
  problem,
  /** Its proxy cannot open some port. */
  lacksPorts: z.boolean(),
  /** The agent is about to stop. */
  isLeaving: z.boolean(),
  /** Of another device that has the address, too. */
  rival: mac,
});

const keptStateSchema = z.strictObject({
  /** It answers at the address in place of its node. */
  isHolding: z.boolean(),
  /** The MAC address of another device that replies for it. */
  device: mac,
  /** Why it cannot hold the address. */
  problem,
});

export const keptReportSchema = z.strictObject({
  /** The machine's own addresses. One without `mac` has no ARP. `isDefault`: its interface has the default route. */
  links: z.array(z.strictObject({ address: z.ipv4(), mac, isDefault: z.boolean() })).max(machineLinksMax),
  addresses: z.record(z.ipv4(), keptStateSchema),
});

/** A kept address, as agents and proxies get it. */
export const keptRowSchema = z.strictObject({
  address: z.string(),
  node: z.string(),
  /** That node has left the cluster. */
  isRemoved: z.boolean().optional(),
  /** See `aliasAt` in kept-address.ts. */
  alias: z.string(),
  state: addressStatusSchema.shape.state,
  holder: z.string().optional(),
  services: z.array(z.string()),
});

/** The result of an ARP request: the MAC address that replied, or why the node cannot send one. */
export const probeResultSchema = z.strictObject({ mac, problem });

export type AddressSpec = z.infer<typeof addressSpecSchema>;
export type AddressStatus = z.infer<typeof addressStatusSchema>;
export type AddressReport = z.infer<typeof addressReportSchema>;
export type KeptReport = z.infer<typeof keptReportSchema>;
export type KeptRow = z.infer<typeof keptRowSchema>;
export type KeptState = z.infer<typeof keptStateSchema>;
export type MachineLink = KeptReport['links'][number];
export type ProbeResult = z.infer<typeof probeResultSchema>;
