// Another node's address in the kernel of this machine. keeper.ts decides; this file runs the commands. ../network/published/ leads its ports.
//
// S1. The address is on no interface, and local only for ARP requests from the LAN. So this machine can reach its owner at any time, and
//     does not respond to a probe for duplicates, after which a DHCP client would give up its lease.
// S2. ARP replies need a lease in the kernel. It ends with the first ARP packet of a device that has the address, or when the agent no
//     longer renews it.
// S3. A packet that no rule has translated is passed on to the device that has the address, if any. So no program of this machine gets
//     it. Once it has given way, that holds for every new connection, so a neighbour with an outdated ARP cache reaches that device.
// S4. A device that is probing for duplicates would count an announcement as one, so the kernel records such probes.

import { readFileSync } from 'node:fs';
import { messageOf } from '../../src/lib/errors.ts';
import { passedTtl } from '../network/published/marks.ts';
import { checkTables, replaceTables, type TableBodies } from '../network/tables.ts';
import { ip, outputOf } from '../network/tools.ts';
import { Arp } from './arp.ts';
import { keeperLimits } from './limits.ts';
import { type Link, linkFor, macOf } from './link.ts';
import { setSetting } from './settings.ts';

interface Place {
  readonly address: string;
  /** See `aliasAt` in src/model/network/kept-address.ts. */
  readonly alias: string;
}

/** The routing table is "or" in ASCII. Its rules precede those of Tailscale and WireGuard. */
const routingTable = ['table', '28530'];
const ruleFor = (address: string): readonly string[] => ['priority', '77', 'to', address, ...routingTable];

const tableOf = (family: 'arp' | 'ip', address: string): string =>
  `${family} orion_kept_${address.replaceAll('.', '_')}`;

export class StandIn {
  readonly link: Link;
  readonly #place: Place;
  readonly #arp: Arp;

  private constructor(place: Place, link: Link, arp: Arp) {
    this.#place = place;
    this.link = link;
    this.#arp = arp;
  }

  /** Changes nothing. Rejects with the reason why this machine cannot stand in. */
  static async open(place: Place): Promise<StandIn> {
    const link = linkFor(place);
    if (macOf(link.address) === undefined) throw new Error(`${link.device} has no ARP`);
    const [arp] = await Promise.all([Arp.find(), ip('-Version')]);
    const standIn = new StandIn(place, link, arp);
    await checkTables(standIn.#rules(false));
    return standIn;
  }

  /** Removes what this agent or an earlier one has added for the address. */
  static async clear({ address, alias }: Place): Promise<void> {
    await stopReplying(address);
    await ip('route', 'delete', 'local', alias, 'dev', 'lo').catch(() => {});
    await replaceTables({ [tableOf('arp', address)]: undefined, [tableOf('ip', address)]: undefined }).catch(
      () => {},
    );
  }

  /** False once the interface is down, or the machine has another address. */
  isLinkIntact(): boolean {
    try {
      const { device, address } = linkFor(this.#place);
      return device === this.link.device && address === this.link.address;
    } catch {
      return false;
    }
  }

  /** The MAC address of the device that has the address. It asks once a second, and returns at the first reply. */
  ask(waitMs: number, signal?: AbortSignal): Promise<string | undefined> {
    return this.#arp.ask(this.link, this.#place.address, waitMs, signal);
  }

  /** Whether the lease of an earlier agent lasts. */
  hasLease(): Promise<boolean> {
    return this.#isIn('lease');
  }

  /** Whether a device is about to take the address (S4). */
  isProbed(): Promise<boolean> {
    return this.#isIn('probed');
  }

  /** Does not reply for the address, but passes on its packets (S3), and records probes (S4). */
  async standBy(): Promise<void> {
    await replaceTables(this.#rules(false));
    await stopReplying(this.#place.address);
    await ip('route', 'replace', 'local', this.#place.alias, 'dev', 'lo');
  }

  /** Starts or renews the lease, and restores whatever another program has removed. */
  async hold(): Promise<void> {
    const { address } = this.#place;
    const { device } = this.link;
    await replaceTables(this.#rules(true));
    // With `arp_ignore`, as on the holder of a shared address with its own MAC, Linux replies for such an address only as a proxy.
    const isProxy = ['all', device].some(
      (one) => readFileSync(`/proc/sys/net/ipv4/conf/${one}/arp_ignore`, 'latin1').trim() !== '0',
    );
    await ip('route', 'replace', isProxy ? 'unicast' : 'local', address, 'dev', 'lo', ...routingTable);
    if (isProxy) await ip('neighbour', 'replace', 'proxy', address, 'dev', device);
    await ip('rule', 'add', 'iif', device, ...ruleFor(address)).catch((error: unknown) => {
      if (!messageOf(error).includes('File exists')) throw error;
    });
  }

  /** arping binds a socket to the address that it announces. */
  async announce(): Promise<void> {
    const restore = setSetting('ipv4/ip_nonlocal_bind', '1');
    await this.#arp.announce(this.link.device, this.#place.address).finally(restore);
  }

  async #isIn(set: 'lease' | 'probed'): Promise<boolean> {
    const table = tableOf('arp', this.#place.address).split(' ');
    return (await outputOf('nft', 'list', 'set', ...table, set).catch(() => '')).includes('elements');
  }

  #rules(hasLease: boolean): TableBodies {
    const { address, alias } = this.#place;
    const { device } = this.link;
    const { leaseSeconds, probedSeconds } = keeperLimits;
    const ofOthers = `iifname "${device}" arp saddr ether != ${macOf(this.link.address)}`;
    const arp = `
      set lease { type ipv4_addr; flags dynamic, timeout; timeout ${leaseSeconds}s; ${hasLease ? `elements = { ${address} };` : ''} }
      set probed { type ipv4_addr; flags dynamic, timeout; timeout ${probedSeconds}s; }
      chain input {
        type filter hook input priority 0
        ${ofOthers} arp saddr ip ${address} delete @lease { arp saddr ip }
        ${ofOthers} arp saddr ip 0.0.0.0 arp daddr ip ${address} update @probed { arp daddr ip }
      }
      chain output {
        type filter hook output priority 0
        arp saddr ip ${address} arp saddr ip != @lease drop
      }`;
    // A bridge also shows this hook the packets for other machines. `dup` lowers the TTL by one.
    const arriving = `iifname "${device}" meta pkttype host ip daddr ${address}`;
    const passOn = `${arriving} ip ttl > ${passedTtl} dup to ${address} device iif drop`;
    const packets = `
      chain alias {
        type filter hook prerouting priority -300
        ip daddr ${alias} iifname != "lo" drop
      }
      chain outdated {
        type filter hook prerouting priority -160
        ct state established,related accept
        ${hasLease ? '' : passOn}
      }
      chain rest {
        type filter hook prerouting priority -90
        ${passOn}
        ${arriving} drop
      }`;
    return { [tableOf('arp', address)]: arp, [tableOf('ip', address)]: packets };
  }
}

/** None of these need exist. */
async function stopReplying(address: string): Promise<void> {
  await ip('rule', 'delete', ...ruleFor(address)).catch(() => {});
  await ip('route', 'delete', address, ...routingTable).catch(() => {});
  await ip('neighbour', 'flush', 'proxy', 'to', address).catch(() => {});
}
