// Reads the subnets of an engine's networks, in one form for Docker and Podman.

import { isIPv4 } from 'node:net';
import { addressText, gatewayIn, parseRange } from '../../model/network/app-ranges.ts';
import type { EngineSubnet, UsedSubnet } from '../../model/network/lan-schema.ts';
import { isLanDriver } from '../../model/network/lan.ts';
import type { Engine } from './engine.ts';

type Options = Readonly<Record<string, string>> | null;

interface Pool {
  readonly Subnet?: string | undefined;
  readonly Gateway?: string | undefined;
  readonly IPRange?: string | undefined;
  readonly AuxiliaryAddresses?: Options;
}

interface Network {
  readonly Name: string;
  readonly Driver: string;
  readonly Internal?: boolean | undefined;
  readonly Options?: Options;
  readonly IPAM?: { readonly Config?: readonly Pool[] | null | undefined };
}

/** Podman's Docker API leaves out the interface and the range. */
interface PodmanNetwork {
  readonly name: string;
  readonly driver: string;
  readonly internal?: boolean;
  readonly network_interface?: string;
  readonly options?: Options;
  readonly subnets?: readonly {
    readonly subnet: string;
    readonly gateway?: string;
    readonly lease_range?: { readonly start_ip?: string; readonly end_ip?: string };
  }[];
}

interface Listed {
  readonly Labels?: Options;
  readonly NetworkSettings?: {
    readonly Networks?: Readonly<
      Record<
        string,
        { readonly IPAddress?: string; readonly IPAMConfig?: { readonly IPv4Address?: string } | null }
      >
    > | null;
  } | null;
}

/** Those with IPv4. Throws EngineError or EngineGone. */
export async function readSubnets(engine: Engine): Promise<readonly EngineSubnet[]> {
  return (await readNetworks(engine)).flatMap((one) => subnetOf(one) ?? []);
}

/** Throws EngineError or EngineGone. */
export async function readUsedSubnets(engine: Engine): Promise<readonly UsedSubnet[]> {
  const networks = await readNetworks(engine);
  const containers = await engine.ask<readonly Listed[]>({ path: '/containers/json?all=1' });
  const isShared = ({ Name }: Network): boolean =>
    containers
      .filter(({ NetworkSettings }) => NetworkSettings?.Networks?.[Name] !== undefined)
      .some(({ Labels }) => !Name.startsWith(`${Labels?.['com.docker.compose.project']}_`));
  const takenOn = ({ Name, IPAM }: Network): readonly string[] => [
    ...(IPAM?.Config ?? []).flatMap((pool) => Object.values(pool.AuxiliaryAddresses ?? {})),
    ...containers.flatMap(({ NetworkSettings }) => {
      const endpoint = NetworkSettings?.Networks?.[Name];
      return endpoint?.IPAddress || endpoint?.IPAMConfig?.IPv4Address || [];
    }),
  ];
  return networks.flatMap((network) => {
    const subnet = subnetOf(network);
    return subnet === undefined
      ? []
      : Object.assign(subnet, { taken: takenOn(network), isShared: isShared(network) });
  });
}

async function readNetworks(engine: Engine): Promise<readonly Network[]> {
  if (!(await engine.isPodman())) return engine.ask<readonly Network[]>({ path: '/networks' });
  const all = await engine.ask<readonly PodmanNetwork[]>({ path: '/v4.0.0/libpod/networks/json' });
  return all.map((one) => ({
    Name: one.name,
    Driver: one.driver,
    Internal: one.internal,
    Options: { parent: one.network_interface ?? '', [`${one.driver}_mode`]: one.options?.['mode'] ?? '' },
    IPAM: {
      Config: one.subnets?.map(({ subnet, gateway, lease_range: range }) => ({
        Subnet: subnet,
        Gateway: gateway,
        IPRange: range?.start_ip && range.end_ip && rangeAround(range.start_ip, range.end_ip),
      })),
    },
  }));
}

function rangeAround(start: string, end: string): string {
  const { first } = parseRange(start);
  const bits = Math.clz32(first ^ parseRange(end).first);
  return `${addressText(first - (first % 2 ** (32 - bits)))}/${bits}`;
}

function subnetOf({ Name, Driver, Internal, Options, IPAM }: Network): EngineSubnet | undefined {
  const pools = IPAM?.Config ?? [];
  const pool = pools.find(({ Subnet = '' }) => isIPv4(Subnet.replace(/\/.*/, '')));
  const pool6 = pools.find(({ Subnet = '' }) => Subnet.includes(':'));
  if (pool?.Subnet === undefined || (Driver !== 'bridge' && !isLanDriver(Driver))) return undefined;
  const fields = {
    gateway: Internal === true && Driver !== 'bridge' ? undefined : pool.Gateway || gatewayIn(pool.Subnet),
    range: pool.IPRange,
    subnet6: pool6?.Subnet,
    gateway6: pool6?.Gateway,
    ...(Driver !== 'bridge' && { parent: Options?.['parent'], mode: Options?.[`${Driver}_mode`] }),
  };
  const given = Object.entries(fields).filter(([, value]) => value);
  return { name: Name, driver: Driver, subnet: pool.Subnet, ...Object.fromEntries(given) };
}
