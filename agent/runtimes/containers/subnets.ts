// The IPv4 subnets of the engine's networks, and the creation of a network on which containers can ask for an address.

import { isIPv4 } from 'node:net';
import {
  addressText,
  appSubnets,
  gatewayIn,
  overlaps,
  parseRange,
} from '../../../src/model/network/app-ranges.ts';
import { type Engine, EngineError } from '../../../src/platform/engine/engine.ts';
import { addressOfHex } from '../../../src/platform/net/interfaces.ts';
import { readOr } from '../../../src/platform/process/proc-files.ts';
import { tryRun } from '../../../src/platform/process/run.ts';
import { toolOptions } from '../../network/tools.ts';

export interface Subnet {
  /** Such as `10.89.0.0/24`. */
  readonly subnet: string;
  readonly gateway: string;
}

/** The engine's description of a network. */
export interface NetworkState {
  readonly Driver?: string;
  readonly Labels?: Readonly<Record<string, string>> | null;
  readonly IPAM?: {
    readonly Config?: readonly { readonly Subnet?: string; readonly Gateway?: string }[] | null;
  };
  /** Those that run. An address is followed by the length of its prefix. */
  readonly Containers?: Readonly<
    Record<string, { readonly Name: string; readonly IPv4Address: string; readonly MacAddress: string }>
  > | null;
}

export interface NetworkBody {
  readonly Name: string;
  readonly Labels: Readonly<Record<string, string>>;
  readonly [field: string]: unknown;
}

/** On a network that was created with a subnet. The engine does not show that otherwise. */
export const subnetLabel = 'orion.subnet';

/** Another program may take a subnet at the same time. */
const triesMax = 32;

/** Undefined for a network without IPv4. */
export function subnetOf({ IPAM }: NetworkState): Subnet | undefined {
  const { Subnet, Gateway } = IPAM?.Config?.find((one) => isIPv4(one.Subnet?.split('/')[0] ?? '')) ?? {};
  if (Subnet === undefined) return undefined;
  return { subnet: Subnet, gateway: Gateway || gatewayIn(Subnet) };
}

export const subnetAround = (address: string, bits: number): string =>
  `${addressText(numberOf(address) & (-1 << (32 - bits)))}/${bits}`;

/** Without the addresses of the network and of its broadcasts. */
export function* addressesFromEnd(subnet: string): Generator<string> {
  const { first, bits } = parseRange(subnet);
  for (let offset = 2 ** (32 - bits) - 2; offset > 0; offset -= 1) yield addressText(first + offset);
}

/**
 * Docker gives a container the address that it asks for only on a network that was created with a subnet. So the network gets the first
 * free one of `wanted`, or else one of `appSubnets` that is not `reserved`. If none is left, it is created twice: first without a subnet, to learn
 * which one the engine chooses.
 */
export async function createNetwork(
  engine: Engine,
  body: NetworkBody,
  wanted: readonly (Subnet | undefined)[],
  reserved: readonly string[] = [],
): Promise<void> {
  const create = (whole: object): Promise<void> =>
    engine.perform({ method: 'POST', path: '/networks/create', body: whole });
  const createWith = async ({ subnet, gateway }: Subnet): Promise<boolean> => {
    const { first, bits } = parseRange(subnet);
    // Containers that orion does not run get their addresses from the first half.
    const Config = [{ Subnet: subnet, Gateway: gateway, IPRange: `${addressText(first)}/${bits + 1}` }];
    try {
      await create({
        ...body,
        Labels: { ...body.Labels, [subnetLabel]: subnet },
        IPAM: { Driver: 'default', Config },
      });
      return true;
    } catch (error) {
      if (error instanceof EngineError) return false; // Another network has taken it.
      throw error;
    }
  };
  // Docker checks the routes only for a subnet that it chooses itself, and then only some. Podman checks none.
  const taken = [...(await readRoutes()), ...(await readSubnets(engine))];
  const named = wanted.filter((one) => one !== undefined);
  const spare = spareSubnets(named[0]).filter(({ subnet }) => !reserved.some((one) => overlaps(one, subnet)));
  const free = [...named, ...spare].filter(({ subnet }) => !isRouted(subnet, taken));
  for (const subnet of free.slice(0, triesMax)) if (await createWith(subnet)) return;
  await create(body);
  const path = `/networks/${body.Name}`;
  const chosen = subnetOf(await engine.ask<NetworkState>({ path }));
  if (chosen === undefined) return;
  await engine.perform({ method: 'DELETE', path });
  if (!(await createWith(chosen))) await create(body);
}

/**
 * The leader gives out the subnets of a range from its beginning, so these come from its end. Each `wanted` one begins at another place,
 * so that apps on different nodes also differ if a VPN has taken a whole range.
 */
function spareSubnets(wanted: Subnet | undefined): readonly Subnet[] {
  const ranges = appSubnets();
  const shift = ranges.flat().indexOf(wanted?.subnet ?? '') + 1;
  return ranges
    .map((range) => range.toReversed())
    .flatMap((range) => range.slice(shift % range.length).concat(range.slice(0, shift % range.length)))
    .map((subnet) => ({ subnet, gateway: gatewayIn(subnet) }));
}

/** Not every network has a route. Podman may fail while it removes a container, but it also refuses a subnet that is taken. */
async function readSubnets(engine: Engine): Promise<readonly string[]> {
  const networks = await engine.ask<readonly NetworkState[]>({ path: '/networks' }).catch(() => []);
  return networks.flatMap((network) => subnetOf(network)?.subnet ?? []);
}

/** The destinations in all routing tables, since VPNs use their own. Without `ip`, those in the main table. */
async function readRoutes(): Promise<readonly string[]> {
  const { stdout, error } = await tryRun(['ip', '-4', 'route', 'show', 'table', 'all'], toolOptions());
  if (error === undefined) return stdout.match(/^\d\S+/gm) ?? [];
  const [, ...lines] = readOr('/proc/net/route').trim().split('\n');
  return lines
    .map((line) => line.split('\t'))
    .map(
      ([, to = '', , , , , , mask = '']) =>
        `${addressOfHex(to)}/${Math.clz32(~numberOf(addressOfHex(mask)))}`,
    );
}

/** Whether `subnet` overlaps a route, such as that of the LAN or a VPN. */
export function isRouted(subnet: string, routes: readonly string[]): boolean {
  const own = parseRange(subnet);
  return routes
    .map(parseRange)
    .filter(({ bits }) => bits >= 8) // The others are default routes. VPNs split theirs in two.
    .some(({ first, bits }) => (first ^ own.first) >>> (32 - Math.min(bits, own.bits)) === 0);
}

const numberOf = (address: string): number => parseRange(address).first;
