// Who is at the other end of a TLS connection. Each is judged once, after its handshake, on both sides (trust.ts).

import type { TLSSocket } from 'node:tls';
import { presentedBy } from './presented.ts';
import type { Judgement, Presented } from './trust.ts';

const judgements = new WeakMap<object, Judgement>();

/** Undefined for plain text, and for a side that presented no certificate. */
export const judgementOf = (socket: object): Judgement | undefined => judgements.get(socket);

/** After the handshake, which proved that the other side has the key of its certificate. */
export function judgeWith(judge: (presented: Presented) => Judgement, socket: TLSSocket): void {
  const presented = presentedBy(socket);
  if (presented !== undefined) judgements.set(socket, judge(presented));
}
