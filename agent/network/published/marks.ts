// How the rules of published ports (rules.ts) label their traffic, for the other rules of the machine.

import { macvlan } from '../../address/link.ts';

/** A bit of the mark of a connection that they have translated. Tailscale, netavark and Kubernetes use lower ones. */
export const carriedMark = '0x2000000';

/** Its client is on this machine, or in one of its containers. */
export const localMark = '0x4000000';

/** A match of nftables. */
export const isCarried = `ct mark & ${carriedMark} != 0`;

/** A bit of the mark of a packet that an ambassador sends to its own service (../names/ambassador-rules.ts). */
export const ambassadorMark = '0x8000000';

/** A match of nftables. */
export const isFromAmbassador = `meta mark & ${ambassadorMark} != 0`;

/** The TTL of a packet that another node has passed on. */
export const passedTtl = 8;

/**
 * The ends of two rules that pass a packet on to a neighbour. They name no device (T1 of ../tables.ts). It leaves where it has arrived,
 * since a VPN may have a route to the LAN, too. But the neighbour may ignore an ARP request from the interface of the shared address.
 */
export const sendingTo = (neighbour: string): readonly string[] => [
  `iifname != "${macvlan}" dup to ${neighbour} device iif drop`,
  `dup to ${neighbour} drop`,
];
