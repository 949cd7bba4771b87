// The agent's end of its connection to the leader, which becomes the address of the node.
//
// A connection keeps its address when the routes change. One that was opened over Wi-Fi while the cable was out would keep the node
// on Wi-Fi, so the route to the leader is checked while the session lasts.

import { isIPv4, type Socket } from 'node:net';
import { isLoopback } from '../../src/lib/address.ts';
import { attachments } from '../../src/platform/discovery/machine-addresses.ts';
import { sourceAddressTo } from '../../src/platform/net/interfaces.ts';
import { agentLimits } from '../limits.ts';

export class OwnEnd {
  #remote = '';
  #address: string | undefined;
  /** The result of the last check. Each counts once, because routing rules may treat the session and the check differently. */
  #routed: string | undefined;
  #checkedMs = 0;

  get address(): string | undefined {
    return this.#address;
  }

  onConnected({ localAddress, remoteAddress = '' }: Socket): void {
    if (localAddress !== this.#address) this.#routed = undefined;
    this.#remote = remoteAddress;
    this.#address = localAddress;
  }

  /** Whether a new connection would have another address. IPv6 is left alone, because its temporary addresses change daily. */
  async isOutdated(nowMs: number): Promise<boolean> {
    const remote = this.#remote;
    if (!isIPv4(remote) || isLoopback(remote) || nowMs - this.#checkedMs < agentLimits.ownRouteCheckMs)
      return false;
    this.#checkedMs = nowMs;
    const source = await sourceAddressTo(remote);
    if (source === undefined || source === this.#routed || remote !== this.#remote) return false;
    this.#routed = source;
    // A VPN may claim the route to the machine's own LAN. That is no reason to give up an address that works.
    return source !== this.#address && attachments().some((one) => one.address === source && !one.isTunnel);
  }
}
