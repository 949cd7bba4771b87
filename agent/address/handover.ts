// Keeps TCP connections alive through a planned move. Neighbours send all packets to the new holder from its first announcement, and
// it would reset the connections that it does not know. So for a while:
//
// - The new holder passes the packets of connections whose SYN it has not seen to the previous holder. One that comes back is for a
//   container of this node (R3 of ../network/published/rules.ts).
// - The previous holder accepts them by a local route, and responds to clients directly. It never names the address in ARP.
//
// Both need nftables. What a killed agent leaves behind does not affect other machines, and the next agent removes it.
//
// A handover lasts for up to 30 s, or 5 s if the previous holder's agent stops.

import { readFile } from 'node:fs/promises';
import { addressOfHex } from '../../src/platform/net/interfaces.ts';
import { passedTtl, sendingTo } from '../network/published/marks.ts';
import { replaceTable } from '../network/tables.ts';
import { ip } from '../network/tools.ts';
import type { Link } from './link.ts';

const tableOf = (family: 'ip' | 'arp', address: string): string =>
  `${family} orion_address_${address.replaceAll('.', '_')}`;

/** On the new holder, before it adds the address to `device`. If the set is full, new connections go to `previous`, too. */
export function startForwarding({
  address,
  device,
  previous,
}: Readonly<Record<'address' | 'device' | 'previous', string>>): Promise<void> {
  const isForeign = `ip daddr ${address} ip ttl > ${passedTtl} ip saddr . tcp sport . tcp dport != @own`;
  return replaceTable(
    tableOf('ip', address),
    `set own { type ipv4_addr . inet_service . inet_service; flags dynamic; size 262144; }
     chain arriving {
       type filter hook prerouting priority -450;
       iifname != "${device}" accept
       ip daddr ${address} tcp flags & (syn | ack) == syn add @own { ip saddr . tcp sport . tcp dport }
       ${sendingTo(previous)
         .map((send) => `${isForeign} ${send}`)
         .join('\n')}
     }`,
  );
}

export const stopForwarding = (address: string): Promise<void> =>
  replaceTable(tableOf('ip', address)).catch(() => {});

/** On the previous holder, before it removes the address. */
export async function startFinishing(link: Link, address: string): Promise<void> {
  await replaceTable(
    tableOf('arp', address),
    `chain output {
       type filter hook output priority 0;
       arp saddr ip ${address} arp operation reply drop
       arp saddr ip ${address} arp saddr ip set ${link.address}
     }`,
  );
  await ip('route', 'append', 'local', address, 'dev', 'lo');
}

export async function stopFinishing(address: string): Promise<void> {
  await ip('route', 'delete', 'local', address, 'dev', 'lo').catch(() => {});
  await replaceTable(tableOf('arp', address)).catch(() => {});
}

/** TIME_WAIT and LISTEN. */
const idleStates: ReadonlySet<string> = new Set(['06', '0A']);

/** Whether this machine has a TCP connection at `address`. IPv6 sockets list it in their last four bytes. */
export async function hasConnections(address: string): Promise<boolean> {
  const tables = await Promise.all(
    ['tcp', 'tcp6'].map((name) => readFile(`/proc/net/${name}`, 'latin1').catch(() => '')),
  );
  const sockets = tables.join('').matchAll(/^ *\d+: \w*(\w{8}):\w{4} \S+ (\w\w) /gm);
  return [...sockets].some(
    ([, local = '', state = '']) => !idleStates.has(state) && addressOfHex(local) === address,
  );
}
