// For which node a connection of an agent may speak. In a locked cluster that is the node of its certificate, and no other one.
//
// F1. An agent that a peer connects with the leader (relay.ts) was judged by that peer, which presents its own certificate: the word of
//     a peer counts, that of an agent does not.
// F2. Plain text, where it is taken at all, proves nothing: such an agent may speak for any node.

import type { WebSocketServer } from 'ws';
import { OrionError } from '../../lib/errors.ts';
import { relayedNodeHeader } from '../../model/capabilities.ts';
import { verdictOf } from '../../platform/pki/tls.ts';

type Request = Parameters<WebSocketServer['handleUpgrade']>[0];

/** The node; undefined for any. Throws UNAUTHENTICATED. `isConverting`: agents may still speak plain text with the peer between. */
export function nodeOf({ socket, headers }: Request, isConverting: boolean): string | undefined {
  if (!('encrypted' in socket)) return undefined; // F2
  const verdict = verdictOf(socket);
  if (verdict?.kind === 'trusted') {
    const { role, name } = verdict.identity;
    if (role === 'agent') return name;
    const node = headers[relayedNodeHeader];
    if (typeof node === 'string') return node; // F1
    if (isConverting) return undefined;
  }
  const reason = verdict?.kind === 'refused' ? verdict.reason : 'it presented none';
  throw new OrionError('UNAUTHENTICATED', `An agent needs the certificate of its node: ${reason}.`);
}
