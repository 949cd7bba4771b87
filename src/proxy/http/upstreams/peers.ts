// The peers, as the target of routes with `dashboard: true`, and of the API port at the shared address.
//
// P1. Requests stay with one peer while no other is healthier, so that a page does not alternate between states of different age.
//     The first choice is this machine's peer, which a pulled plug elsewhere does not affect.
// P2. Peers are checked only while clients are connected, and once afterwards, because connections may be short.
// P3. A peer that lost power closes nothing. Its connections are closed here once another peer is ready, so that safe requests are
//     repeated and clients resume their watches.
// P4. Failures are reported as the API does: 503 if no peer got a write, 504 if one may have applied it.

import type { Socket } from 'node:net';
import { addressOfUrl } from '../../../lib/address.ts';
import { machineAddresses } from '../../../platform/discovery/machine-addresses.ts';
import type { DiallingSecurity } from '../../../platform/pki/agent-dialling.ts';
import { changesNothing } from '../../../protocol/api/deadlines.ts';
import { errorMeanings } from '../../../protocol/api/error-meanings.ts';
import type { Backend, Wanted } from '../../backends.ts';
import type { NetworkTable } from '../../table.ts';
import type { Exchange } from '../exchange.ts';
import { httpLimits } from '../limits.ts';
import { type Refusal, refuse } from '../pages.ts';
import { healths, type Layer, PeerLink } from './peer-link.ts';
import { backendOf, type Upstream } from './upstream.ts';

export class Peers implements Upstream {
  readonly title = 'The control plane';
  /** The preferred one first. */
  #links: PeerLink[] = [];
  #timer: NodeJS.Timeout | undefined;

  constructor(table: NetworkTable, security: () => DiallingSecurity | undefined, layer: Layer = 'http') {
    const update = (): void => {
      const { urls = [] } = table.get('api', 'peers') ?? {};
      for (const link of this.#links) if (!urls.includes(link.url)) disconnect(link);
      this.#links = urls
        .toSorted((a, b) => Number(isLocal(b)) - Number(isLocal(a)))
        .map((url) => this.#linkTo(url) ?? new PeerLink(url, security, layer));
    };
    update();
    table.onChange((changed) => {
      if (changed.includes('api/peers')) update();
    });
  }

  choose({ except }: Pick<Wanted, 'except'>): Backend | undefined {
    this.#links.sort((a, b) => healths.indexOf(a.health) - healths.indexOf(b.health)); // P1: the sort is stable
    const link = this.#links.find(({ url }) => except?.has(url) !== true);
    return link && backendOf(link.url);
  }

  async open({ id }: Backend): Promise<Socket> {
    const socket = await this.#linkTo(id)?.open();
    if (socket === undefined) throw new Error('the peer was removed');
    this.#timer ??= setInterval(() => this.#check(), httpLimits.peerCheckMs).unref();
    return socket;
  }

  /** Responds as the API does: 503 if no peer got a write, 504 if one may have applied it (P4). */
  refuse(exchange: Exchange, refusal: Refusal): void {
    const isOfApi = exchange.target.startsWith('/api/') && refusal.status >= 500;
    if (!isOfApi || exchange.isClosed || exchange.status !== 0) return refuse(exchange, refusal);
    const code =
      exchange.replica === undefined || changesNothing(exchange.method, exchange.target)
        ? 'NO_LEADER'
        : 'OUTCOME_UNKNOWN';
    const { status, title } = errorMeanings[code];
    const problem = JSON.stringify({ title, status, code, detail: refusal.text });
    exchange.reply(status, ['Content-Type', 'application/problem+json'], problem);
  }

  #check(): void {
    for (const link of this.#links) void link.check().then(() => this.#leaveIfSilent(link));
    if (this.#links.some(({ sockets }) => sockets.size > 0)) return;
    clearInterval(this.#timer); // P2
    this.#timer = undefined;
  }

  /** Closes the connections to a silent peer once another one is ready (P3). */
  #leaveIfSilent(link: PeerLink): void {
    if (link.health === 'silent' && this.#links.some(({ health }) => health === 'ready')) disconnect(link);
  }

  #linkTo(url: string): PeerLink | undefined {
    return this.#links.find((link) => link.url === url);
  }
}

const isLocal = (url: string): boolean => machineAddresses().includes(addressOfUrl(url).host);

function disconnect({ sockets }: PeerLink): void {
  for (const socket of sockets) socket.destroy(new Error('the peer is gone'));
}
