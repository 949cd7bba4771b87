// The schemas of a container's own addresses in a LAN, and of what a node reports about its LANs (lan.ts).

import { z } from 'zod';
import { isHostIn } from './app-ranges.ts';
import { lanDrivers, lanLimits, lanModes } from './lan.ts';

const nameSchema = z.string().regex(/^\w[\w.-]{0,254}$/, 'a name has letters, digits, and . _ -');
const deviceSchema = z.string().regex(/^\w[\w.-]{0,14}$/, 'the name of an interface, such as eth0');

export const lanSchema = z
  .strictObject({
    network: nameSchema.describe('The name of the network under Compose.'),
    driver: z
      .enum(lanDrivers)
      .describe('macvlan: it has its own MAC address. ipvlan: it has that of its node.'),
    mode: z.enum(lanModes).optional().describe('That of the driver. Absent: bridge, or l2.'),
    subnet: z.cidrv4().describe('It runs only on nodes with an interface in this subnet.'),
    gateway: z.ipv4().optional().describe('The router. Absent: it reaches only the subnet.'),
    address: z.ipv4().describe('Its address.'),
    mac: z.mac().optional().describe('Its MAC address. Absent: one that follows from `address`.'),
    parent: deviceSchema
      .optional()
      .describe('The interface for a node without an address in the subnet, or a VLAN such as eth0.20.'),
    ipv6: z
      .strictObject({
        subnet: z.cidrv6().describe('Such as fd00:1::/64.'),
        gateway: z.ipv6().optional().describe('The router.'),
        address: z.ipv6().describe('Its address.'),
      })
      .optional()
      .describe('The same for IPv6.'),
    aliases: z
      .array(nameSchema)
      .max(lanLimits.aliasesMax)
      .optional()
      .describe('Its names for the other containers there.'),
    defaultRoute: z
      .literal(true)
      .optional()
      .describe('Its own connections leave through this network, although it has others.'),
  })
  .refine(
    ({ subnet, gateway, address }) => isHostIn(subnet, address) && address !== gateway,
    'address must be in subnet, and differ from gateway',
  );

const engineSubnetSchema = z.strictObject({
  name: z.string().max(255).describe('The name of the network in the engine.'),
  driver: z.enum(['bridge', ...lanDrivers]).describe('Its driver.'),
  mode: z.string().max(16).optional().describe('The mode of the driver.'),
  parent: z.string().max(64).optional().describe('Its interface.'),
  subnet: z.string().max(64).describe('Its IPv4 subnet.'),
  gateway: z.string().max(64).optional().describe('Its router.'),
  range: z.string().max(64).optional().describe('The part from which the engine chooses addresses.'),
  subnet6: z.string().max(64).optional().describe('Its IPv6 subnet.'),
  gateway6: z.string().max(64).optional().describe('Its IPv6 router.'),
});

export const nodeLansSchema = z
  .strictObject({
    links: z
      .array(
        z.strictObject({
          device: z.string().max(64).describe('The name of the interface.'),
          address: z.string().max(64).optional().describe('Such as 192.168.1.5/24. Absent: it has none.'),
          isWireless: z.literal(true).optional().describe('It cannot carry further MAC addresses.'),
        }),
      )
      .max(lanLimits.linksMax)
      .describe('Its interfaces, beginning with that of the default route.'),
    networks: z
      .array(engineSubnetSchema)
      .max(lanLimits.linksMax)
      .describe('The macvlan and ipvlan networks of its engine that orion has not created.'),
  })
  .optional()
  .describe('Where its containers can have addresses of their own. Absent: nowhere.');

export type Lan = z.infer<typeof lanSchema>;
export type EngineSubnet = z.infer<typeof engineSubnetSchema>;
export type NodeLans = NonNullable<z.infer<typeof nodeLansSchema>>;

export interface UsedSubnet extends EngineSubnet {
  /** The addresses of its containers, also of stopped ones that have a fixed one, and those that it reserves. */
  readonly taken?: readonly string[] | undefined;
  /** It has a container that is not of the project after which it is named. */
  readonly isShared?: boolean;
}
