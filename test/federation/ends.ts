// The ends of a link in this process, over a real WebSocket.

import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import type { Duplex } from 'node:stream';
import { onTestFinished } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { type HubCaller, Link, socketOptions } from '../../src/features/federation/link.ts';
import { FakeClock } from '../lib/fake-clock.ts';

export const ann: HubCaller = { name: 'ann', role: 'admin' };

export async function socketPair(): Promise<{ atHub: WebSocket; atMember: WebSocket }> {
  const server = new WebSocketServer({ ...socketOptions, host: '127.0.0.1', port: 0 });
  await once(server, 'listening');
  const atMember = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}`, socketOptions);
  const [accepted] = await Promise.all([once(server, 'connection'), once(atMember, 'open')]);
  const atHub = accepted[0] as WebSocket;
  onTestFinished(() => {
    atHub.terminate();
    atMember.terminate();
    server.close();
  });
  return { atHub, atMember };
}

/** The hub's end of a link whose member hands each connection to `onConnection`. */
export async function linkTo(onConnection: (connection: Duplex, caller: HubCaller) => void): Promise<Link> {
  const { atHub, atMember } = await socketPair();
  const clock = new FakeClock();
  Link.toHub(atMember, clock, { onConnection, onContact: () => {} });
  return Link.toMember(atHub, clock);
}
