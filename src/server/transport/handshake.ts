// The first frames of a connection: who is there, and whether both sides want to talk.
//   dialer → hello      acceptor → hello (which accepts) or refused      dialer → accept or refused
// H1. A connection carries messages only after both sides have judged the identity of the other.
// H2. The protocol range is read before anything else of a hello: an identity of another version may look different.

import type { PeerIdentity } from '../peer/ports.ts';
import { transportLimits } from './limits.ts';
import { asFields, isCount, isFlag, isText, parseIdentity } from './shapes.ts';

/**
 * Protocol versions that this build speaks. Each side announces its own; a link speaks the highest that both know.
 * 4: the first release, which ends a link over a message that it does not know. 5: alarms of the kinds `outdated` and `archives`; unknown kinds of
 * messages and alarms are ignored. 6: detours. 7: compact Raft messages.
 */
export const protocol = { min: 4, max: 7 } as const;

export const hasDetours = (version: number): boolean => version >= 6;
export const hasCompactMessages = (version: number): boolean => version >= 7;

/** The version that a link speaks with the side that sent `hello`. */
export const commonProtocol = ({ protocol: theirs }: Hello): number => Math.min(theirs.max, protocol.max);

/**
 * `control` is for what must never wait behind entries, `data` for everything that may be large, `snapshot` for whole
 * states, behind which no entry may wait either.
 */
export const purposes = ['control', 'data', 'snapshot'] as const;

export type Purpose = (typeof purposes)[number];

export const queueBytesMax: Readonly<Record<Purpose, number>> = {
  control: transportLimits.controlQueueBytesMax,
  data: transportLimits.dataQueueBytesMax,
  snapshot: transportLimits.snapshotQueueBytesMax,
};

export interface Hello {
  readonly kind: 'hello';
  readonly protocol: { readonly min: number; readonly max: number };
  readonly purpose: Purpose;
  /** Rises with every try within one run of the dialer: pairs two connections, and tells new from old. */
  readonly attempt: number;
  /** The sender has credentials (encryption.ts, N3). */
  readonly canEncrypt: boolean;
  readonly identity: PeerIdentity;
}

export type HandshakeFrame =
  | Hello
  | { readonly kind: 'accept' }
  /** `identity`: of the side that refuses, who said nothing of itself before when it was dialled. */
  | { readonly kind: 'refused'; readonly reason: string; readonly identity?: PeerIdentity | undefined };

/** What arrived: also a hello of a protocol that this build does not speak. */
export type ParsedHandshake = HandshakeFrame | { readonly kind: 'incompatible'; readonly reason: string };

/** Undefined when it is no frame of a handshake. */
export function parseHandshake(value: unknown): ParsedHandshake | undefined {
  const it = asFields(value);
  switch (it?.['kind'] as HandshakeFrame['kind'] | undefined) {
    case 'hello':
      return parseHello(it ?? {});
    case 'accept':
      return { kind: 'accept' };
    case 'refused':
      if (!isText(it?.['reason'])) return undefined;
      return { kind: 'refused', reason: it['reason'], identity: parseIdentity(it['identity']) };
    default:
      return undefined;
  }
}

function parseHello(it: Readonly<Record<string, unknown>>): ParsedHandshake | undefined {
  const { min, max } = asFields(it['protocol']) ?? {};
  if (!isCount(min) || !isCount(max)) return undefined;
  if (min > protocol.max || max < protocol.min) {
    const reason = `protocols ${min} to ${max} and ${protocol.min} to ${protocol.max} have none in common: upgrade the older peer`;
    return { kind: 'incompatible', reason };
  }
  const { attempt, canEncrypt = false } = it; // absent of the first release
  const purpose = purposes.find((known) => known === it['purpose']);
  const identity = parseIdentity(it['identity']);
  if (purpose === undefined || !isCount(attempt) || !isFlag(canEncrypt) || identity === undefined)
    return undefined;
  return { kind: 'hello', protocol: { min, max }, purpose, attempt, canEncrypt, identity };
}
