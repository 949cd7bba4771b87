// The first frames of a connection: the identities of both sides, and whether each accepts the other.
//   dialer → hello      acceptor → hello (which accepts) or refused      dialer → accept or refused
// H1. A connection carries messages only after both sides have verified the identity of the other.
// H2. The protocol range is read before anything else of a hello: an identity of another version may look different.

import type { PeerIdentity } from '../peer/ports.ts';
import { transportLimits } from './limits.ts';
import { asFields, isCount, isFlag, isText, parseIdentity } from './shapes.ts';

/** The protocol versions that this build supports. Each side announces its range, and the two must overlap. */
export const protocol = { min: 7, max: 7 } as const;

/**
 * `control` is for messages that must never wait behind entries, `data` for everything that may be large, and
 * `snapshot` for whole states, which must not delay entries.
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
  /** Increases with every attempt within a run of the dialer: groups connections, and orders attempts. */
  readonly attempt: number;
  /** The sender has credentials (encryption.ts, N3). */
  readonly canEncrypt: boolean;
  readonly identity: PeerIdentity;
}

export type HandshakeFrame =
  | Hello
  | { readonly kind: 'accept' }
  /** `identity`: that of the refusing side, which has sent no hello if it was dialled. */
  | { readonly kind: 'refused'; readonly reason: string; readonly identity?: PeerIdentity | undefined };

/** A received frame, or a hello of an unsupported protocol. */
export type ParsedHandshake = HandshakeFrame | { readonly kind: 'incompatible'; readonly reason: string };

/** Undefined if it is not a valid handshake frame. */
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
    const reason = `protocols ${min} to ${max} and ${protocol.min} to ${protocol.max} have none in common: upgrade the older peer, through each release in turn`;
    return { kind: 'incompatible', reason };
  }
  const { attempt, canEncrypt } = it;
  const purpose = purposes.find((known) => known === it['purpose']);
  const identity = parseIdentity(it['identity']);
  if (purpose === undefined || !isCount(attempt) || !isFlag(canEncrypt) || identity === undefined)
    return undefined;
  return { kind: 'hello', protocol: { min, max }, purpose, attempt, canEncrypt, identity };
}
