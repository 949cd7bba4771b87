// Containers with an address of their own in a LAN, as macvlan and ipvlan networks give it. Loads without zod.
//
// L1. The address is part of the container's options, so it is the same on every node. No two services have the same one.
// L2. A node can give it if one of its interfaces leads to the subnet. The names of interfaces differ between machines.
// L3. It is never up twice. The service has one replica, which holds the address as it would a share (src/features/share-leases/).
//     Hooks, trials and previews get no address.

import { containsRange } from './app-ranges.ts';

export const lanLevel = 6;

export const lanLimits = {
  /** Of one container. */
  networksMax: 8,
  aliasesMax: 128,
  /** The interfaces, and the networks, that one node reports. */
  linksMax: 32,
} as const;

export const lanDrivers = ['macvlan', 'ipvlan'] as const;
export const lanModes = ['bridge', 'private', 'vepa', 'passthru', 'l2', 'l3', 'l3s'] as const;

export const isLanDriver = (driver: string): driver is (typeof lanDrivers)[number] =>
  lanDrivers.some((one) => one === driver);

/** Begins the names of the networks that agents create. */
export const ownLanPrefix = 'orion.lan-';

interface Wanted {
  readonly driver: string;
  readonly mode?: string | undefined;
  readonly subnet: string;
  readonly address: string;
  readonly parent?: string | undefined;
}

type Network = Omit<Wanted, 'address'>;

interface Lans {
  readonly links: readonly {
    readonly device: string;
    readonly address?: string | undefined;
    readonly isWireless?: true | undefined;
  }[];
  readonly networks: readonly Network[];
}

interface Program<Lan> {
  readonly container?: { readonly lan?: readonly Lan[] | undefined } | undefined;
}

export const lansOf = <Lan>({ container }: Program<Lan>): readonly Lan[] => container?.lan ?? [];

export const hasLan = ({ container }: Program<unknown>): boolean => container?.lan !== undefined;

/** Docker before 28 derives the same one. */
export const macOf = (address: string): string =>
  ['02:42', ...address.split('.').map((byte) => Number(byte).toString(16).padStart(2, '0'))].join(':');

/** The id in a name such as `eth0.20`. */
export const vlanOf = (device: string | undefined): string | undefined => /\.(\d+)$/.exec(device ?? '')?.[1];

/** An engine gives a subnet to only one network, so that one must be used, also if orion has not created it. */
export const networkFor = <Found extends Network>(
  { driver, address }: Wanted,
  networks: readonly Found[],
): Found | undefined => networks.find((one) => one.driver === driver && containsRange(one.subnet, address));

/** L2. The interface of a node for `lan`. That of a VLAN may not exist yet. */
export function parentFor(lan: Wanted, lans: Lans | undefined): string | undefined {
  const { driver, mode, subnet, address, parent } = lan;
  const existing = networkFor(lan, lans?.networks ?? []);
  if (existing !== undefined) return existing.parent ?? '';
  const links = (lans?.links ?? []).filter(({ isWireless }) => driver === 'ipvlan' || isWireless !== true);
  // The router sends such a subnet to one machine.
  if (mode?.startsWith('l3') === true) return undefined;
  const vlan = vlanOf(parent);
  const found =
    links.find(
      (one) => one.address && (containsRange(one.address, address) || containsRange(subnet, one.address)),
    ) ??
    links.find(
      (one) =>
        one.address === undefined &&
        (vlan === undefined ? one.device === parent : vlanOf(one.device) === vlan),
    );
  if (found !== undefined || vlan === undefined) return found?.device;
  const wired = links.filter((one) => one.isWireless !== true && vlanOf(one.device) === undefined);
  const trunk = wired.find(({ device }) => `${device}.${vlan}` === parent) ?? wired[0];
  return trunk && `${trunk.device}.${vlan}`;
}

/** Whether the node would create the interface of a VLAN, without knowing that its switch port carries that. */
export function isVlanAssumed(lan: Wanted, lans: Lans | undefined): boolean {
  const parent = networkFor(lan, lans?.networks ?? []) ? undefined : parentFor(lan, lans);
  return parent !== undefined && lans?.links.every(({ device }) => device !== parent) === true;
}

/** The subnets of `program` to which no interface of a node leads. */
export const missingLans = (program: Program<Wanted>, lans: Lans | undefined): readonly string[] =>
  lansOf(program).flatMap((one) => (parentFor(one, lans) === undefined ? one.subnet : []));
