// Kept addresses: while a node is down, another one answers at its address (docs/guides/address.md). This file does not load zod.

import type { SharedAddress } from '../objects.ts';
import { addressName } from './shared-address.ts';

/** An object of the kind Address that belongs to a node. */
export type KeptAddress = SharedAddress & { readonly spec: { readonly node: string } };

export const isKeptAddress = (one: SharedAddress): one is KeptAddress => one.spec.node !== undefined;

export const keptAddressLevel = 6;

/** Of one cluster, since each needs an alias. */
export const keptAddressesMax = 62;

/**
 * A holder does not have the address, so its kernel leads the ports that its proxy serves to this local one. It is next to the public
 * stand-ins (stand-ins.ts).
 */
export const aliasAt = (index: number): string => `192.88.99.${index + 1}`;

/** The name of the object for a further address of a node. */
export const nameOfAddress = (address: string): string => address.replaceAll('.', '-');

/** The name of the object for the main address of a node. */
export const nameOfMain = (node: string): string => (node === addressName ? `${node}-node` : node);

/** Why the other nodes cannot answer at it. */
export const problemsOf = ({ status }: SharedAddress): readonly string[] =>
  Object.entries(status.problems).map(([node, problem]) => `${node}: ${problem}`);

/** Whether it would end with its machine, although the cluster has other nodes. */
export const lacksStandby = ({ status }: KeptAddress): boolean =>
  status.state === 'home' && status.standby.length === 0 && Object.keys(status.problems).length > 0;

/** Whether its machine is gone, and no node can take its place. */
export const lacksHolder = ({ status }: KeptAddress): boolean =>
  status.state === 'pending' && status.holder === undefined;

export const addressText = ({ spec: { address, node } }: SharedAddress): string =>
  node === undefined ? `the shared address ${address}` : `the address ${address} of ${node}`;

/** A sentence without a full stop. Undefined while no other device has the address. */
export function conflictOf(address: SharedAddress): string | undefined {
  const { rival } = address.status;
  if (rival === undefined) return undefined;
  const hint = "give that device another one, and keep the router's DHCP server from offering it";
  return `the device ${rival} has taken ${addressText(address)}: ${hint}`;
}
