// Claims slots on other machines (slot-link.ts).
// Owns: the idle links to those machines.

import { Duplex } from 'node:stream';
import { proxyLimits } from '../../lib/limits.ts';
import type { Backend, Backends } from '../backends.ts';
import { slotsPort } from '../preamble.ts';
import { gatewayLimits } from './limits.ts';
import { SlotLink } from './slot-link.ts';
import type { Claim, Withdraw } from './slots.ts';

interface Idle {
  readonly node: string;
  readonly link: SlotLink;
  readonly timer: NodeJS.Timeout;
}

export class RemoteSlots {
  readonly #backends: Pick<Backends, 'open'>;
  /** The most recently used is last. */
  #idle: Idle[] = [];
  #isClosed = false;

  constructor(backends: Pick<Backends, 'open'>) {
    this.#backends = backends;
  }

  claim(replica: Backend, claim: Claim): Withdraw {
    let isPending = true;
    let release: (() => void) | undefined;
    const withdraw = (): void => {
      if (isPending) release?.();
      isPending = false;
    };
    const refuse = (): void => {
      if (!isPending) return;
      withdraw();
      claim.onRefused();
    };
    const send = (link: SlotLink, onClose: () => void): void => {
      if (!isPending) return this.#keep(replica.node, link);
      const releaseLink = (): void => this.#release(replica.node, link);
      release = releaseLink;
      link.onClose = onClose;
      link.onFrame = (type) => {
        if (type === 'queued') return claim.onQueued();
        if (type !== 'granted') return refuse();
        isPending = false;
        claim.onGranted(connectionOver(link, releaseLink));
      };
      link.send('claim', Buffer.from(JSON.stringify({ replica: replica.id, flow: claim.flow })));
    };
    const dial = (): void =>
      void this.#backends
        .open(replica, slotsPort, claim.flow)
        .then((socket) => send(new SlotLink(socket), refuse), refuse);
    const idle = this.#idle.findLast(({ node }) => node === replica.node);
    if (idle === undefined) dial();
    else send(this.#take(idle), dial); // The other proxy may have just closed it.
    return withdraw;
  }

  /** Open requests continue. */
  close(): void {
    this.#isClosed = true;
    for (const { link } of this.#idle) link.socket.destroy();
  }

  /** Discards the rest of the response before the link is used again. */
  #release(node: string, link: SlotLink): void {
    if (link.socket.destroyed) return;
    const timer = setTimeout(() => link.socket.destroy(), proxyLimits.preambleMs);
    link.onClose = () => clearTimeout(timer);
    link.onFrame = (type) => {
      if (type !== 'released') return;
      clearTimeout(timer);
      this.#keep(node, link);
    };
    link.send('release');
    link.socket.resume();
  }

  #keep(node: string, link: SlotLink): void {
    const destroy = (): void => void link.socket.destroy();
    if (this.#isClosed) return destroy();
    const idle = { node, link, timer: setTimeout(destroy, gatewayLimits.linkIdleMs) };
    link.onFrame = destroy;
    link.onClose = () => this.#take(idle);
    this.#idle.push(idle);
    for (const oldest of this.#idle.slice(0, -gatewayLimits.idleLinksMax)) oldest.link.socket.destroy();
  }

  #take(idle: Idle): SlotLink {
    clearTimeout(idle.timer);
    this.#idle = this.#idle.filter((other) => other !== idle);
    return idle.link;
  }
}

/** The connection to the replica of a granted claim. Destroying it calls `release`. */
function connectionOver(link: SlotLink, release: () => void): Duplex {
  const connection = new Duplex({
    read: () => void link.socket.resume(),
    writev: (chunks, done) =>
      link.send('data', Buffer.concat(chunks.map(({ chunk }) => chunk as Buffer)), done),
    destroy(error, done) {
      release();
      done(error);
    },
  });
  link.onClose = () => connection.destroy(new Error('the connection to its node was lost'));
  link.onFrame = (type, data) => {
    if (type === 'end') connection.push(null);
    else if (type !== 'data') connection.destroy(new Error('it reset the connection'));
    else if (!connection.push(data) && !connection.destroyed) link.socket.pause();
  };
  return connection.on('error', () => undefined);
}
