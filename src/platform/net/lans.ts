// Detects the LANs in which the containers of this machine can have addresses of their own (src/model/network/lan.ts).

import { existsSync } from 'node:fs';
import { isIPv4 } from 'node:net';
import { virtualInterface } from '../../lib/address.ts';
import type { EngineSubnet, NodeLans } from '../../model/network/lan-schema.ts';
import { lanLimits, ownLanPrefix } from '../../model/network/lan.ts';
import { attachments } from '../discovery/machine-addresses.ts';
import { readOr } from '../process/proc-files.ts';

/** Of the interfaces without an address, the others come and go with containers and virtual machines. */
const wiredName = /^(?:eth|en|bond|vlan|vmbr|br\d)/;

/** `subnets`: those of the engine. */
export function findLans(subnets: readonly EngineSubnet[]): NodeLans {
  const addressed = attachments()
    .filter(({ address, isTunnel }) => isIPv4(address) && !isTunnel)
    .filter(({ device, hasDefaultRoute }) => hasDefaultRoute || !virtualInterface.test(device))
    .map(({ device, address, bits }) => linkOf(device.replace(/:.*/, ''), `${address}/${bits}`));
  const bare = (readOr('/proc/self/net/dev').match(/[^\s:]+(?=:)/g) ?? [])
    .filter((name) => wiredName.test(name) && addressed.every(({ device }) => device !== name))
    .filter(isConnected)
    .toSorted()
    .map((device) => ({ device }));
  const networks = subnets
    .filter(({ name, driver }) => driver !== 'bridge' && !name.startsWith(ownLanPrefix))
    .toSorted((a, b) => (a.name < b.name ? -1 : 1));
  return {
    links: [...addressed, ...bare].slice(0, lanLimits.linksMax),
    networks: networks.slice(0, lanLimits.linksMax),
  };
}

/** One without a cable, or within a bridge or bond, leads nowhere by itself. */
function isConnected(device: string): boolean {
  const path = `/sys/class/net/${device}`;
  return !existsSync(path) || (readOr(`${path}/carrier`).trim() === '1' && !existsSync(`${path}/master`));
}

const linkOf = (device: string, address: string): NodeLans['links'][number] => ({
  device,
  address,
  ...(existsSync(`/sys/class/net/${device}/phy80211`) && { isWireless: true }),
});
