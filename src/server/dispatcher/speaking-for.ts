// Which node an agent's connection may act for. In a secure cluster that is only the node of its certificate.
// F1. A relayed agent (relay.ts) was authenticated by the relaying peer, which presents its own certificate.
//     A peer's claim about the node is trusted; an agent's is not.
// F2. Plain text, where it is accepted at all, proves nothing: such an agent may act for any node.

import type { WebSocketServer } from 'ws';
import { OrionError } from '../../lib/errors.ts';
import { relayedNodeHeader } from '../../model/capabilities.ts';
import { verdictOf } from '../../platform/pki/tls.ts';

type Request = Parameters<WebSocketServer['handleUpgrade']>[0];

/**
 * The node, or undefined for any. Throws UNAUTHENTICATED. `isConverting`: agents may still use plain text to
 * the relaying peer.
 */
export function nodeOf({ socket, headers }: Request, isConverting: boolean): string | undefined {
  if (!('encrypted' in socket)) return undefined; // F2
  const verdict = verdictOf(socket);
  if (verdict?.kind === 'trusted') {
    const { role, name } = verdict.identity;
    if (role === 'agent') return name;
    if (role !== 'peer')
      throw new OrionError('UNAUTHENTICATED', 'The certificate of a proxy opens no session.');
    const node = headers[relayedNodeHeader];
    if (typeof node === 'string') return node; // F1
    if (isConverting) return undefined;
  }
  const reason = verdict?.kind === 'refused' ? verdict.reason : 'it presented none';
  throw new OrionError('UNAUTHENTICATED', `An agent needs the certificate of its node: ${reason}.`);
}
