// Opens WebSockets with the ticket of the session.

import { memberPrefix } from '../../src/client/member.ts';
import { ticketProtocol } from '../../src/model/security/sessions.ts';
import { member } from '../federation/member.ts';
import { client, ticket } from './session.ts';
import { originOf } from './transport.ts';

/** A WebSocket to a peer that is up. */
export async function openSocket(to: string): Promise<WebSocket> {
  await client.cluster();
  const [peer = location.origin] = client.peers;
  const current = ticket();
  // The peer repeats the first subprotocol in its answer.
  const protocols = current === undefined ? [] : ['orion', ticketProtocol + current];
  return new WebSocket(originOf(peer).replace('http', 'ws') + memberPrefix(member) + to, protocols);
}
