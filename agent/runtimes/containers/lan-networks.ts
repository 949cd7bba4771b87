// The engine's macvlan and ipvlan networks, on which containers get their own addresses in a LAN (src/model/network/lan.ts).
//
// V1. A container joins the network that the engine has for the subnet, even one of the user. Otherwise the agent creates one, and
//     removes it with its last container.
// V2. The engine sets up the interface, so it exists before the program starts.

import { hash128 } from '../../../src/lib/hash.ts';
import { overlaps } from '../../../src/model/network/app-ranges.ts';
import type { Lan } from '../../../src/model/network/lan-schema.ts';
import { networkFor, ownLanPrefix, parentFor, vlanOf } from '../../../src/model/network/lan.ts';
import type { Engine } from '../../../src/platform/engine/engine.ts';
import { readSubnets } from '../../../src/platform/engine/subnets.ts';
import { findLans } from '../../../src/platform/net/lans.ts';
import { ip } from '../../network/tools.ts';
import { containersOn, disconnect } from './compose-networks.ts';

/** A LAN of a container, with its network and its interface on this node. */
export interface ProvidedLan extends Lan {
  readonly name: string;
  readonly device: string;
}

/** V1. `labels`: those of a new network. Throws if no interface leads to the subnet. */
export async function provideLan(
  engine: Engine,
  lan: Lan,
  labels: Readonly<Record<string, string>>,
): Promise<ProvidedLan> {
  const { driver, mode, subnet, gateway, ipv6 } = lan;
  const subnets = await readSubnets(engine);
  const lans = findLans(subnets);
  const device = parentFor(lan, lans);
  if (device === undefined) throw new Error(`no interface of this node is in the subnet ${subnet}`);
  const definition = JSON.stringify([driver, mode, subnet, gateway, device, ipv6?.subnet, ipv6?.gateway]);
  const name = `${ownLanPrefix}${hash128(definition).slice(0, 8)}`;
  for (const other of subnets)
    if (other.name.startsWith(ownLanPrefix) && other.name !== name && overlaps(other.subnet, subnet))
      await removeIfIdle(engine, other.name);
  const existing = networkFor(lan, await readSubnets(engine));
  const isPodman = await engine.isPodman();
  const vlan = vlanOf(device);
  // Docker creates the interface of a VLAN with its network, and again after a reboot.
  if (isPodman && vlan !== undefined && lans.links.every((one) => one.device !== device))
    await ip(
      'link',
      'add',
      'link',
      device.replace(/\.\d+$/, ''),
      'name',
      device,
      'up',
      'type',
      'vlan',
      'id',
      vlan,
    );
  if (existing !== undefined) return { ...lan, name: existing.name, device };
  const body = {
    Name: name,
    Driver: driver,
    CheckDuplicate: true,
    Internal: gateway === undefined,
    EnableIPv6: ipv6 !== undefined,
    Labels: labels,
    Options: { parent: device, [isPodman ? 'mode' : `${driver}_mode`]: mode },
    IPAM: {
      Driver: 'default',
      Config: [lan, ipv6 ?? []].flat().map((one) => ({ Subnet: one.subnet, Gateway: one.gateway })),
    },
  };
  await engine.perform({ method: 'POST', path: '/networks/create', body });
  return { ...lan, name, device };
}

/** For a network with an earlier definition. Its stopped containers are replaced at their next start, since their network differs. */
async function removeIfIdle(engine: Engine, network: string): Promise<void> {
  const containers = await containersOn(engine, network);
  if (containers.some(({ State }) => State === 'running')) return;
  for (const { Id } of containers) await disconnect(engine, network, Id);
  await engine.perform({ method: 'DELETE', path: `/networks/${network}` });
}
