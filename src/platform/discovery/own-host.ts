// Chooses the IP address that stands for a configured one, as the machine loses and gains addresses. The first rule that fits decides:
//
// H1. The configured address, whenever the machine has it.
// H2. An address in the same LAN as the configured one or another peer. Peers reach it directly, on whichever device it is.
// H3. An address of the device that last had one of these. The whole network has got a new range.
// H4. Any other address of a LAN or with a default route. That is a guess, so it waits for `ownAddressPatienceMs` if the device
//     is known: its link may only be down for a moment.
// H5. After the same wait, the first address of the configured network. It looks like a bridge's, but a LAN may have no router.

import { isIPv4 } from 'node:net';
import { isLoopback } from '../../lib/address.ts';
import { systemClock } from '../../lib/clock.ts';
import { isSharedHere } from '../net/interfaces.ts';
import { discoveryLimits } from './limits.ts';
import { type Attachment, attachments, isHere, isNeighbour, isOnLan } from './machine-addresses.ts';

interface Machine {
  readonly attachments: () => readonly Attachment[];
  readonly has: (address: string) => Promise<boolean>;
  readonly monotonicMs: () => number;
}

const thisMachine: Machine = {
  attachments,
  has: async (address) => !isSharedHere(address) && isHere(address),
  monotonicMs: () => systemClock.monotonicMs(),
};

export class OwnHost {
  readonly #configured: string;
  readonly #machine: Machine;
  /** The last choice by H1 to H3. */
  #last: (Attachment & { readonly atMs: number }) | undefined;

  constructor(configured: string, machine: Machine = thisMachine) {
    this.#configured = configured;
    this.#machine = machine;
  }

  /** `peers`: the hosts of the other peers. Undefined while the machine has no suitable address. */
  async choose(peers: readonly string[]): Promise<string | undefined> {
    const [configured, last] = [this.#configured, this.#last];
    if (isLoopback(configured)) return configured;
    const all = this.#machine.attachments().filter(({ address }) => isIPv4(address) === isIPv4(configured));
    const own = all.find(({ address }) => address === configured);
    if (own === undefined && (await this.#machine.has(configured))) return configured; // H1
    const near = all.filter(
      (one) => isOnLan(one) && [configured, ...peers].some((host) => isNeighbour(one, host)),
    );
    const best =
      own ?? this.#firstOf(near) ?? this.#firstOf(all.filter(({ device }) => device === last?.device)); // H1 to H3
    const atMs = this.#machine.monotonicMs();
    if (best !== undefined) {
      this.#last = { ...best, atMs };
      return best.address;
    }
    if (last !== undefined && atMs - last.atMs < discoveryLimits.ownAddressPatienceMs) return undefined;
    const guess = all.find((one) => isOnLan(one) || one.hasDefaultRoute); // H4
    return (guess ?? all.find((one) => !one.isTunnel && isNeighbour(one, configured)))?.address; // H5
  }

  /** A further address on the same device is no reason to move. */
  #firstOf(candidates: readonly Attachment[]): Attachment | undefined {
    const [first] = candidates;
    return (
      candidates.find(({ device, address }) => device === first?.device && address === this.#last?.address) ??
      first
    );
  }
}
