// The shared address in the kernel of this machine. holder.ts decides; this file runs the commands.
//
// M1. The address has a lifetime, so the kernel removes it from a machine whose agent is frozen or dead.
// M2. It has the prefix /32, so it adds no route, and is never the source of the machine's own connections.
//
// With `--own-mac`, the address is on the macvlan device `vip-orion`, and the holder sets `arp_ignore=1` and
// `arp_announce=2` on its interface.

import { messageOf } from '../../src/lib/errors.ts';
import type { Log } from '../../src/lib/log.ts';
import type { AddressSpec } from '../../src/model/network/address-schema.ts';
import { defaultRoutes, isSharedHere, sharedLabel } from '../../src/platform/net/interfaces.ts';
import { mayConfigureNetwork } from '../network/capabilities.ts';
import { ip } from '../network/tools.ts';
import { Arp } from './arp.ts';
import {
  hasConnections,
  startFinishing,
  startForwarding,
  stopFinishing,
  stopForwarding,
} from './handover.ts';
import { holderLimits } from './limits.ts';
import { isOnLink, type Link, linkFor, macvlan } from './link.ts';
import { setSetting } from './settings.ts';

export class MachineAddress {
  readonly #spec: AddressSpec;
  readonly #link: Link;
  readonly #arp: Arp;
  readonly #log: Log;
  /** The interface that gets the address. */
  readonly #device: string;
  #restoreSettings: (() => void) | undefined;

  private constructor(spec: AddressSpec, link: Link, arp: Arp, log: Log) {
    this.#spec = spec;
    this.#link = link;
    this.#arp = arp;
    this.#log = log;
    this.#device = spec.ownMac === true ? macvlan : link.device;
  }

  /** Changes nothing. Rejects with the reason why this machine cannot hold the address. */
  static async open(spec: AddressSpec, log: Log): Promise<MachineAddress> {
    if (!mayConfigureNetwork()) throw new Error('the agent must run on Linux, as root with CAP_NET_ADMIN');
    const link = linkFor(spec);
    const [arp] = await Promise.all([Arp.find(), ip('-Version')]);
    return new MachineAddress(spec, link, arp, log);
  }

  /** False once the interface is down, or the machine has another address. */
  isLinkIntact(): boolean {
    try {
      const { device, address } = linkFor(this.#spec);
      return device === this.#link.device && address === this.#link.address;
    } catch {
      return false;
    }
  }

  isPresent(): boolean {
    return isSharedHere(this.#spec.address);
  }

  /** The routers, and those of `nodes`, that ARP can reach. */
  neighbours(nodes: readonly string[]): readonly string[] {
    const all = new Set([...defaultRoutes().map(({ router }) => router), ...nodes]);
    return [...all].filter((one) => one !== this.#link.address && isOnLink(this.#link, one));
  }

  /** The MAC address of another machine that has `target`. */
  ask(target: string, waitMs: number): Promise<string | undefined> {
    return this.#arp.ask(this.#link, target, waitMs);
  }

  /** The MAC address of another device that has the address, while this machine holds it. */
  findRival(): Promise<string | undefined> {
    return this.#arp.findRival(this.#device, this.#spec.address);
  }

  /** `previous`: the own address of the machine that finishes the open connections. */
  async add(previous: string | undefined): Promise<void> {
    const { address, ownMac } = this.#spec;
    if (ownMac === true) this.#restoreSettings = await addMacvlan(this.#link.device, address);
    if (previous !== undefined && isOnLink(this.#link, previous))
      await this.#tryHandover(startForwarding({ address, device: this.#device, previous }));
    await this.renew();
  }

  renew(): Promise<void> {
    const seconds = String(holderLimits.lifetimeSeconds); // M1
    return this.#change('replace', 'valid_lft', seconds, 'preferred_lft', seconds);
  }

  announce(): void {
    void this.#arp.announce(this.#device, this.#spec.address);
  }

  /** It may have expired. */
  async remove(): Promise<void> {
    await (this.#spec.ownMac === true ? removeMacvlan() : this.#change('delete').catch(() => {}));
    this.#restoreSettings?.();
    this.#restoreSettings = undefined;
  }

  /** Call before `remove`. False if this machine cannot keep its connections. */
  startFinishing(): Promise<boolean> {
    return this.#tryHandover(startFinishing(this.#link, this.#spec.address));
  }

  hasConnections(): Promise<boolean> {
    return hasConnections(this.#spec.address);
  }

  /** Ends this machine's part in a planned move, whichever it was. */
  async endHandover(): Promise<void> {
    await Promise.all([stopForwarding(this.#spec.address), stopFinishing(this.#spec.address)]);
  }

  async #tryHandover(step: Promise<void>): Promise<boolean> {
    try {
      await step;
      return true;
    } catch (error) {
      this.#log(
        { error: messageOf(error) },
        'open connections will not survive this move of the shared address',
      );
      return false;
    }
  }

  #change(verb: 'replace' | 'delete', ...more: readonly string[]): Promise<void> {
    const place = [`${this.#spec.address}/32`, 'dev', this.#device, 'label', sharedLabel(this.#device)]; // M2
    return ip('address', verb, ...place, ...more);
  }
}

/** Locally administered, and unique for the address. */
const macOf = (address: string): string =>
  ['02', '6f', ...address.split('.').map((byte) => Number(byte).toString(16).padStart(2, '0'))].join(':');

/** It need not exist. */
const removeMacvlan = (): Promise<void> => ip('link', 'delete', macvlan).catch(() => {});

/** Returns a function that restores the settings of `parent`. */
async function addMacvlan(parent: string, address: string): Promise<() => void> {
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
  setSetting(`ipv6/conf/${macvlan}/disable_ipv6`, '1');
  setSetting(`ipv4/conf/${macvlan}/arp_ignore`, '1');
  setSetting(`ipv4/conf/${macvlan}/rp_filter`, '2'); // Responses leave through the parent.
  await ip('link', 'set', macvlan, 'up');
  // By default, Linux uses any of its addresses in the ARP packets of any interface.
  const undos = [
    setSetting(`ipv4/conf/${parent}/arp_ignore`, '1'),
    setSetting(`ipv4/conf/${parent}/arp_announce`, '2'),
  ];
  return () => undos.forEach((undo) => undo());
}
