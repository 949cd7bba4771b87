// Finds a cluster's peers on the local network when none of their known addresses works.
// Owns: when to announce. Does not own: the network (multicast.ts), the use of an address (announcement.ts, W1).
//
// D1. Only a process that is missing peers sends searches, with back-off. Others respond at most once per `discoveryAnswerMs`. So
//     a fully connected cluster sends nothing.
// D2. An agent listens only while it reaches no peer.
// D3. Multicast is optional: a failure is logged once and stops discovery.

import { isIPv4 } from 'node:net';
import type { Clock } from '../../lib/clock.ts';
import { messageOf } from '../../lib/errors.ts';
import type { Log } from '../../lib/log.ts';
import { type AnnouncedPeer, encodeAnnouncement, parseAnnouncement } from './announcement.ts';
import { discoveryLimits } from './limits.ts';
import { type Channel, type OpenChannel, openMulticast } from './multicast.ts';

export interface DiscoveryOptions {
  /** Undefined while this process has no cluster; it then sends nothing. */
  readonly clusterId: () => string | undefined;
  /** Addresses of this machine, one for each interface to use. Those of IPv6 are ignored. */
  readonly interfaces: () => readonly string[];
  /** This peer; undefined for an agent. */
  readonly self: () => AnnouncedPeer | undefined;
  readonly isSearching: () => boolean;
  readonly onFound: (peer: AnnouncedPeer) => void;
  readonly clock: Clock;
  readonly report: Log;
  readonly open?: OpenChannel;
}

export class Discovery {
  readonly #options: DiscoveryOptions;
  #channel: Channel | undefined;
  #cancelTimer: () => void = () => undefined;
  #pauseMs: number = discoveryLimits.discoveryPauseMs;
  #answeredMs = Number.NEGATIVE_INFINITY;
  /** Datagrams since the last tick. */
  #heard = 0;

  constructor(options: DiscoveryOptions) {
    this.#options = options;
  }

  start(): void {
    this.#tick();
  }

  stop(): void {
    this.#cancelTimer();
    this.#close();
  }

  #tick(): void {
    this.#cancelTimer();
    this.#heard = 0;
    const { self, isSearching, interfaces, clock } = this.#options;
    const searches = isSearching();
    const addresses = searches || self() !== undefined ? interfaces().filter((one) => isIPv4(one)) : []; // D2
    let isNew = false;
    if (addresses.length === 0) {
      this.#close();
    } else {
      this.#channel ??= this.#open();
      isNew = this.#channel.use(addresses);
      if (searches) this.#say(true);
    }
    if (!searches || isNew) this.#pauseMs = discoveryLimits.discoveryPauseMs;
    this.#cancelTimer = clock.after(this.#pauseMs, () => this.#tick());
    this.#pauseMs = Math.min(2 * this.#pauseMs, discoveryLimits.discoveryPauseMaxMs); // D1
  }

  #open(): Channel {
    const { open = openMulticast, report } = this.#options;
    return open({
      onReady: () => this.#tick(),
      onMessage: (bytes) => this.#onMessage(bytes),
      onFault: (error) => {
        report({ error: messageOf(error) }, 'cannot discover peers by multicast'); // D3
        this.stop();
      },
    });
  }

  #close(): void {
    this.#channel?.close();
    this.#channel = undefined;
  }

  #say(asks: boolean): void {
    const { clusterId, self } = this.#options;
    const [cluster, peer] = [clusterId(), self()];
    if (cluster === undefined) return;
    const bytes = encodeAnnouncement({ cluster, asks, ...(peer !== undefined && { peer }) });
    if (bytes !== undefined) this.#channel?.send(bytes);
  }

  #onMessage(bytes: Uint8Array): void {
    const { clusterId, self, onFound, clock } = this.#options;
    this.#heard += 1;
    if (this.#heard > discoveryLimits.discoveryHeardMax) return;
    const said = parseAnnouncement(bytes);
    if (said === undefined || said.cluster !== clusterId()) return;
    const own = self();
    if (own !== undefined && said.peer?.id === own.id) return;
    if (said.peer !== undefined) onFound(said.peer);
    const nowMs = clock.monotonicMs();
    if (!said.asks || own === undefined || nowMs - this.#answeredMs < discoveryLimits.discoveryAnswerMs)
      return;
    this.#answeredMs = nowMs; // D1
    this.#say(false);
  }
}
