// The schemas of the networks that apps share (shared-networks.ts).

import { z } from 'zod';
import { MiB } from '../../lib/limits.ts';
import { hostSchema } from '../services/container-schema.ts';
import { gatewayIn, isHostIn, parseRange } from './app-ranges.ts';

export const sharedNetworkLimits = {
  /** Of one service. */
  networksMax: 32,
  /** Of one service on one network. */
  aliasesMax: 128,
  /** Of one service on all its networks, with its own name on each. */
  namesMax: 256,
  /** Apply refuses to grow the row that every agent gets beyond this. */
  rowBytesMax: 2 * MiB,
  /** Of one image. Each costs a socket on every node. */
  exposedPortsMax: 64,
  /** That one node reports. */
  engineNetworksMax: 128,
} as const;

export const networkNameSchema = z
  .string()
  .regex(/^\w[\w.-]{0,254}$/, 'the name of a network has letters, digits, and . _ -');

export const subnetSchema = z.cidrv4().refine((subnet) => {
  const { first, bits } = parseRange(subnet);
  return bits >= 8 && bits <= 30 && first % 2 ** (32 - bits) === 0;
}, 'write the first address of an IPv4 subnet, and 8 to 30 bits, such as 172.20.0.0/24');

export const networksSchema = z
  .array(
    z
      .strictObject({
        name: networkNameSchema.describe('Name of the network in the cluster, and in the container engine.'),
        aliases: z
          .array(hostSchema)
          .max(sharedNetworkLimits.aliasesMax)
          .optional()
          .describe('Its names there, in addition to that of the service.'),
        internal: z
          .literal(true)
          .optional()
          .describe(
            'With strict isolation, a container whose networks are all internal reaches nothing else.',
          ),
        engine: z
          .enum(['join', 'create'])
          .optional()
          .describe(
            "join: it also joins the engine's network of this name, on a node that has one; create: the agent creates that if it is missing. Both need admin.",
          ),
        subnet: subnetSchema
          .optional()
          .describe('Its IPv4 subnet on every node that does not use that otherwise.'),
        gateway: z.ipv4().optional().describe('The address of the node in `subnet`. Default: the first.'),
        address: z
          .ipv4()
          .optional()
          .describe("That of its first replica: in `subnet`, or on the engine's network."),
      })
      .refine(
        ({ subnet, gateway, address, engine }) =>
          subnet === undefined
            ? gateway === undefined && (address === undefined || engine !== undefined)
            : [gateway, address].every((one) => one === undefined || isHostIn(subnet, one)) &&
              address !== (gateway ?? gatewayIn(subnet)),
        'gateway and address must be two different addresses in subnet',
      ),
  )
  .min(1)
  .max(sharedNetworkLimits.networksMax)
  .refine(
    (all) => all.length + all.flatMap(({ aliases = [] }) => aliases).length <= sharedNetworkLimits.namesMax,
    `at most ${sharedNetworkLimits.namesMax} networks and aliases in all`,
  )
  .optional()
  .describe(
    'Networks on which it and the containers of other apps find each other by name. Absent: APP_default. A change creates no revision.',
  );

export const networkNamesSchema = z
  .array(
    z.strictObject({
      network: z.string().describe('Name of the network.'),
      name: z.string().describe('The host name.'),
      since: z.int().describe('Log index since which it has asked for the name.'),
      byDeveloper: z.literal(true).optional().describe('A developer added it: privileged apps ignore it.'),
    }),
  )
  .optional()
  .describe('Its names on shared networks. Absent: its aliases, on APP_default.');

export const exposedPortsSchema = z
  .array(z.string().regex(/^\d{1,5}\/(tcp|udp|found)$/))
  .max(sharedNetworkLimits.exposedPortsMax)
  .optional()
  .describe(
    'Ports that its image exposes, such as 5432/tcp, and other TCP ports on which it listens, such as 8080/found. Present only on a network that apps share.',
  );

export const engineNetworksSchema = z
  .array(networkNameSchema)
  .max(sharedNetworkLimits.engineNetworksMax)
  .optional()
  .describe('Bridge networks of its container engine that services can join. Absent: none.');

export const engineSubnetsSchema = z
  .record(
    networkNameSchema,
    z.strictObject({
      subnet: z.cidrv4().describe('Such as 172.30.0.0/24.'),
      gateway: z.ipv4().describe('The address of the node in it.'),
    }),
  )
  .refine((all) => Object.keys(all).length <= sharedNetworkLimits.engineNetworksMax)
  .optional()
  .describe('The subnets of the bridge networks of its container engine, which other nodes give to theirs.');

export const sharedNetworksRowSchema = z.strictObject({
  /** By service: those that share a network with another app, or join one of the engine. */
  members: z.record(
    z.string(),
    z.strictObject({
      app: z.string(),
      networks: z.array(z.string()),
      /** Names that its app or its `extraHosts` define. */
      ownNames: z.array(z.string()),
      isPrivileged: z.literal(true).optional(),
      /** The networks that a developer has added. */
      byDeveloper: z.array(z.string()).optional(),
      engine: z
        .array(
          z.strictObject({
            name: z.string(),
            aliases: z.array(z.string()),
            creates: z.boolean(),
            /** For its creation. */
            subnet: z.strictObject({ subnet: z.string(), gateway: z.string() }).optional(),
            /** That of the first replica. */
            address: z.string().optional(),
            /** A user's proxy is on it. */
            hasProxy: z.literal(true).optional(),
            /** Only under strict isolation. `all`: so are the other networks of the service. */
            internal: z.enum(['this', 'all']).optional(),
          }),
        )
        .optional(),
    }),
  ),
  /** The containers on networks of a LAN that several apps use. An engine knows only those of its own node. */
  lans: z
    .array(
      z.strictObject({
        service: z.string(),
        network: z.string(),
        address: z.string(),
        names: z.array(z.string()),
      }),
    )
    .optional(),
  /** Of equal names, the first that a member sees wins. */
  claims: z.array(
    z.strictObject({
      network: z.string(),
      name: z.string(),
      service: z.string(),
      byDeveloper: z.literal(true).optional(),
    }),
  ),
});

export type NetworkName = NonNullable<z.infer<typeof networkNamesSchema>>[number];
export type SharedNetworks = z.infer<typeof sharedNetworksRowSchema>;
