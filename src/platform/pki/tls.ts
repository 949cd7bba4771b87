// The verified identity of a TLS connection's other end. Both sides verify it once, after the handshake (trust.ts).

import type { TLSSocket } from 'node:tls';
import { presentedBy } from './presented.ts';
import type { Verdict, Presented } from './trust.ts';

const verdicts = new WeakMap<object, Verdict>();

/** Undefined for plain text, and for a side that presented no certificate. */
export const verdictOf = (socket: object): Verdict | undefined => verdicts.get(socket);

/** After the handshake, which proved that the other side has the key of its certificate. */
export function validateWith(verify: (presented: Presented) => Verdict, socket: TLSSocket): void {
  const presented = presentedBy(socket);
  if (presented !== undefined) verdicts.set(socket, verify(presented));
}
