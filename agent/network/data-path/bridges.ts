// Keeps the addresses and the links of the bridges that replicas are on.
//
// B1. `nmcli networking off` removes the IP address and the links, although NetworkManager did not create them, and no engine notices.
// B2. Before version 1.9, Podman's netavark sets no MAC address, so the bridge borrows the lowest one of its links. When that container
//     ends, the others lose their gateway and DNS until their ARP entries expire. An address that was set stays.

import { messageOf } from '../../../src/lib/errors.ts';
import type { Log } from '../../../src/lib/log.ts';
import { ip, outputOf } from '../tools.ts';
import type { BridgePort } from './bridge-ports.ts';

/** As `ip -json address` describes it. The kernel does not reuse an index. */
interface Device {
  readonly ifindex: number;
  readonly ifname: string;
  readonly address?: string;
  readonly flags: readonly string[];
  readonly master?: string;
  readonly addr_info: readonly { readonly local: string; readonly prefixlen: number }[];
}

export class Bridges {
  readonly #log: Log;
  /** When nothing was missing. */
  #intact: readonly Device[] = [];
  #pinnedIndexes: ReadonlySet<number> = new Set();

  constructor(log: Log) {
    this.#log = log;
  }

  async restore(ports: readonly BridgePort[]): Promise<void> {
    const gateways = new Set(ports.filter((one) => one.assignmentId !== undefined).map((one) => one.gateway));
    if (gateways.size === 0) return;
    const devices = JSON.parse((await outputOf('ip', '-json', 'address')) || '[]') as readonly Device[];
    const commands = [...gateways].flatMap((gateway) => repairsOf(gateway, this.#intact, devices));
    if (commands.length === 0) this.#intact = devices;
    else this.#log({ commands }, 'restoring the bridges of containers');
    // A device may have gone meanwhile. The probes report what stays broken.
    for (const command of commands) await ip(...command.split(' ')).catch(() => {});
    await this.#pinMacAddresses(gateways, devices);
  }

  /** B2. After a failure, the next check tries again. */
  async #pinMacAddresses(gateways: ReadonlySet<string>, devices: readonly Device[]): Promise<void> {
    const pinned = new Set<number>();
    for (const { ifindex, ifname, address = '', addr_info } of devices) {
      if (!addr_info.some(({ local }) => gateways.has(local))) continue;
      if (!devices.some((link) => link.master === ifname && link.address === address)) continue;
      try {
        if (!this.#pinnedIndexes.has(ifindex)) await ip('link', 'set', 'dev', ifname, 'address', address);
        pinned.add(ifindex);
      } catch (error) {
        this.#log({ bridge: ifname, error: messageOf(error) }, 'cannot pin the MAC address of a bridge');
      }
    }
    this.#pinnedIndexes = pinned;
  }
}

/** B1: the arguments of `ip` that return the bridge with this address to its former state. */
function repairsOf(gateway: string, before: readonly Device[], now: readonly Device[]): readonly string[] {
  const bitsOn = ({ addr_info }: Device): number | undefined =>
    addr_info.find(({ local }) => local === gateway)?.prefixlen;
  const former = before.find((one) => bitsOn(one) !== undefined);
  const bridge = now.find(({ ifindex }) => ifindex === former?.ifindex);
  if (former === undefined || bridge === undefined) return [];
  const links = now.filter(({ ifindex }) =>
    before.some((one) => one.ifindex === ifindex && one.master === former.ifname),
  );
  return [
    ...(bitsOn(bridge) === undefined
      ? [`address add ${gateway}/${bitsOn(former)} brd + dev ${bridge.ifname}`]
      : []),
    ...links
      .filter(({ master }) => master === undefined)
      .map(({ ifname }) => `link set dev ${ifname} master ${bridge.ifname}`),
    ...[bridge, ...links]
      .filter(({ flags }) => !flags.includes('UP'))
      .map(({ ifname }) => `link set dev ${ifname} up`),
  ];
}
