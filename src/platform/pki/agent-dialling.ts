// The calling side of TLS from an agent's machine to another agent or a peer, with the credentials of the agent or its proxy.

import '../net/address-attempts.ts';
import { connect, createSecureContext, type SecureContext, type TLSSocket } from 'node:tls';
import type { Address } from '../../lib/address.ts';
import type { Credentials } from './credentials.ts';
import { presentedBy } from './presented.ts';
import { validateWith, verdictOf } from './tls.ts';
import { Trust } from './trust.ts';

type NodeRole = 'agent' | 'proxy';

/** Whose certificate a proxy may have. One that a release up to 0.3.0 has started borrows its agent's until it has its own. */
export const proxyRoles: readonly NodeRole[] = ['proxy', 'agent'];

export interface DiallingSecurity {
  readonly context: SecureContext;
  /** Why the other side does not have a certificate of one of `nodes` with one of `roles`, or undefined. */
  readonly refusalOf: (
    socket: TLSSocket,
    nodes: readonly string[],
    roles: readonly NodeRole[],
  ) => string | undefined;
  /** Why the other side is not a peer of the cluster, or undefined. */
  readonly refusalOfPeer: (socket: TLSSocket) => string | undefined;
}

/** Returns the socket while it still connects. The caller must verify it with `refusalOf` before it sends anything. */
export const openUnverified = ({ context }: DiallingSecurity, address: Address): TLSSocket =>
  connect({ ...address, secureContext: context, rejectUnauthorized: false });

export function diallingWith({ certificates, privateKey, authorities }: Credentials): DiallingSecurity {
  const trust = new Trust(authorities);
  return {
    context: createSecureContext({ minVersion: 'TLSv1.3', cert: certificates.join('\n'), key: privateKey }),
    refusalOfPeer: (socket) => {
      const presented = presentedBy(socket);
      return presented === undefined ? 'it has no certificate' : trust.refusalOfPeer(presented);
    },
    refusalOf: (socket, nodes, roles) => {
      validateWith((presented) => trust.verify(presented), socket);
      const verdict = verdictOf(socket);
      if (verdict === undefined) return 'it has no certificate';
      if (verdict.kind === 'refused') return verdict.reason;
      const { role, name } = verdict.identity;
      return roles.some((one) => one === role) && nodes.includes(name)
        ? undefined
        : `it has the certificate of ${role} ${name}`;
    },
  };
}
