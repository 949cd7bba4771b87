// The calling side of TLS between the machines of two agents, with their credentials.

import { createSecureContext, type SecureContext, type TLSSocket } from 'node:tls';
import type { Credentials } from './credentials.ts';
import { presentedBy } from './presented.ts';
import { Trust } from './trust.ts';

export interface DiallingSecurity {
  readonly context: SecureContext;
  /** Why the other side does not have the certificate of one of `nodes`, or undefined. */
  readonly refusalOf: (socket: TLSSocket, nodes: readonly string[]) => string | undefined;
}

export function diallingWith({ certificates, privateKey, authorities }: Credentials): DiallingSecurity {
  const trust = new Trust(authorities);
  return {
    context: createSecureContext({ minVersion: 'TLSv1.3', cert: certificates.join('\n'), key: privateKey }),
    refusalOf: (socket, nodes) => {
      const presented = presentedBy(socket);
      if (presented === undefined) return 'it has no certificate';
      const verdict = trust.verify(presented);
      if (verdict.kind === 'refused') return verdict.reason;
      const { role, name } = verdict.identity;
      return role === 'agent' && nodes.includes(name)
        ? undefined
        : `it has the certificate of ${role} ${name}`;
    },
  };
}
