// What the firewall of this machine must admit, and from where.

import { existsSync } from 'node:fs';
import { isIP } from 'node:net';
import { addressOfUrl, parseAddress } from '../../../lib/address.ts';
import { defaultPorts } from '../../../model/network/default-ports.ts';
import { loadCluster } from '../../../platform/config/cluster.ts';
import { machineAddresses } from '../../../platform/discovery/machine-addresses.ts';
import { group as multicastGroup } from '../../../platform/discovery/multicast.ts';
import { readAppPorts } from '../../../platform/fs/app-ports-file.ts';
import { readRelayPort } from '../../../platform/fs/relay-port-file.ts';
import { ownInterfaces } from '../../../platform/net/interfaces.ts';
import { agentDirectory, clusterFile, type InstalledMachine, type Place } from '../machine.ts';
import type { System } from '../system.ts';
import type { Link, Need } from './rules.ts';

export interface Host {
  readonly system: System;
  readonly directory: string;
  /** Undefined if it has no peer. */
  readonly place: Place | undefined;
  /** The hosts of the cluster's machines, as far as they are known. */
  readonly members: readonly string[];
  /** Those with a peer. Default: all. */
  readonly peers?: readonly string[];
}

/** A machine that is not set up may get a peer with the default ports. */
export function placeOfMachine(machine: InstalledMachine | undefined, directory: string): Place | undefined {
  if (machine === undefined)
    return { api: { host: '', port: defaultPorts.api }, raft: { host: '', port: defaultPorts.raft } };
  if (machine.role === 'agent') return undefined;
  const { peers } = loadCluster(clusterFile(directory), { joins: true, isEncrypted: true });
  const own = peers.find(({ id }) => id === machine.name);
  const raft = own && parseAddress(own.raft);
  return own && raft && { api: addressOfUrl(own.api), raft };
}

export function needsOf(host: Host): readonly Need[] {
  const { system, directory, place, members, peers = members } = host;
  const { api, relay, copies, files, mirrors, discovery } = defaultPorts;
  // A node without a peer serves the API while it holds the shared address.
  const ofPeer = place === undefined ? [api] : [place.api.port, place.raft.port];
  const ofApps = readAppPorts(agentDirectory(directory));
  const freeFrom = (port: number): number => (ofApps.includes(port) ? freeFrom(port + 1) : port);
  const ofCopies = [copies, files, mirrors].map(freeFrom);
  const ports = [...ofPeer, readRelayPort(agentDirectory(directory)) ?? relay, ...ofCopies];
  const has = (program: string): boolean =>
    ['usr', 'usr/local', 'snap'].some((prefix) => existsSync(`${system.root}/${prefix}/bin/${program}`));
  // Docker resolves names within the container, and admits its own traffic. A machine without an engine may get Podman later.
  const podmanBridges = has('docker') && !has('podman') ? [] : ['orion+', 'podman+'];
  return [
    ...ports.map((port): Need => ({
      kind: 'port',
      protocol: 'tcp',
      port,
      sources: linkOf({ ...host, members: port === place?.raft.port ? peers : members }).sources,
    })),
    { kind: 'port', protocol: 'udp', port: discovery, to: multicastGroup },
    { kind: 'names' },
    ...podmanBridges.flatMap((bridges): Need[] => [
      { kind: 'dns', bridges },
      { kind: 'forward', bridges },
    ]),
  ];
}

export function linkOf({ place, members }: Host): Link {
  const devices = new Map(
    Object.entries(ownInterfaces()).flatMap(([device, entries = []]) =>
      entries.map(({ address }) => [address, device] as const),
    ),
  );
  const address = [place?.api.host ?? '', ...members, ...machineAddresses()].find((host) =>
    devices.has(host),
  );
  const others = members.filter((host) => isIP(host) !== 0 && !devices.has(host));
  // The next machine is probably in the same network as this one.
  return { address, device: devices.get(address ?? ''), sources: others.length > 0 ? others : [address] };
}
