// Serves this machine's slots to the gateways of other machines (slot-link.ts).

import type { Duplex } from 'node:stream';
import { deferWriteErrors } from '../early-response.ts';
import { relayedFlow } from '../flow.ts';
import { decodeJson } from './fields.ts';
import { SlotLink } from './slot-link.ts';
import type { Slots } from './slots.ts';

export class SlotServer {
  readonly #slots: Slots;
  readonly #idle = new Set<SlotLink>();
  #isClosed = false;

  constructor(slots: Slots) {
    this.#slots = slots;
  }

  /** Takes a connection that the relay has authenticated. */
  take(socket: Duplex): void {
    this.#awaitClaim(new SlotLink(socket));
  }

  /** Open requests continue. */
  close(): void {
    this.#isClosed = true;
    for (const { socket } of this.#idle) socket.destroy();
  }

  #awaitClaim(link: SlotLink): void {
    this.#idle.add(link);
    link.onClose = () => this.#idle.delete(link);
    link.onFrame = (type, data) => (type === 'claim' ? this.#serve(link, data) : link.socket.destroy());
    if (this.#isClosed) link.socket.destroy();
  }

  #serve(link: SlotLink, claim: Buffer): void {
    this.#idle.delete(link);
    const { replica, flow } = (decodeJson(claim) ?? {}) as Readonly<Record<string, unknown>>;
    if (typeof replica !== 'string') return void link.socket.destroy();
    let connection: Duplex | undefined;
    const withdraw = this.#slots.claim(replica, {
      flow: relayedFlow(flow),
      onQueued: () => link.send('queued'),
      onRefused: () => link.send('failed'),
      onGranted: (granted) => {
        connection = granted;
        link.send('granted');
        passResponse(granted, link, () => connection === granted);
      },
    });
    const release = (): void => {
      withdraw();
      connection?.destroy();
      connection = undefined;
    };
    link.onClose = release;
    link.onFrame = (type, data) => {
      if (type === 'release') {
        release();
        link.send('released');
        this.#awaitClaim(link);
      } else if (type !== 'data') link.socket.destroy();
      else if (connection?.writable === true && !connection.write(data)) link.socket.pause();
    };
  }
}

/** After the release, the link may carry another client's request, so late events must not reach it. */
function passResponse(connection: Duplex, link: SlotLink, isCurrent: () => boolean): void {
  deferWriteErrors(connection);
  connection.on('data', (data: Buffer) => {
    if (!isCurrent()) return;
    connection.pause();
    link.send('data', data, () => connection.resume());
  });
  connection.on('drain', () => link.socket.resume());
  connection.once('end', () => connection.destroy());
  connection.once('close', () => {
    link.socket.resume();
    if (isCurrent()) link.send(connection.readableEnded ? 'end' : 'failed');
  });
}
