// A macvlan device with the same MAC address on every holder, for routers that tie an IP address to one MAC address.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { ip } from '../network/tools.ts';

/** Names that begin with "orion" are those of container bridges (../names/rules.ts). */
export const macvlan = 'vip-orion';

/** Locally administered, and unique for the address. */
const macOf = (address: string): string =>
  ['02', '6f', ...address.split('.').map((byte) => Number(byte).toString(16).padStart(2, '0'))].join(':');

/** It need not exist. */
export const removeMacvlan = (): Promise<void> => ip('link', 'delete', macvlan).catch(() => {});

/** Returns a function that restores the settings of `parent`. */
export async function addMacvlan(parent: string, address: string): Promise<() => void> {
  await removeMacvlan();
  await ip(
    'link',
    'add',
    macvlan,
    'link',
    parent,
    'address',
    macOf(address),
    'type',
    'macvlan',
    'mode',
    'bridge',
  );
  set(`ipv6/conf/${macvlan}/disable_ipv6`, '1');
  set(`ipv4/conf/${macvlan}/arp_ignore`, '1');
  set(`ipv4/conf/${macvlan}/rp_filter`, '2'); // Responses leave through the parent.
  await ip('link', 'set', macvlan, 'up');
  // By default, Linux uses any of its addresses in the ARP packets of any interface.
  const undos = [set(`ipv4/conf/${parent}/arp_ignore`, '1'), set(`ipv4/conf/${parent}/arp_announce`, '2')];
  return () => undos.forEach((undo) => undo());
}

/** Returns a function that undoes it. A machine without IPv6 lacks some settings, and a removed interface all. */
function set(setting: string, value: string): () => void {
  const path = `/proc/sys/net/${setting}`;
  if (!existsSync(path)) return () => {};
  const before = readFileSync(path, 'utf8');
  writeFileSync(path, value);
  return () => void set(setting, before);
}
