// One API request by a machine that joins or renews its certificate. It cannot use the normal connections, because it has no
// valid certificate.
//
// Q1. Nothing is sent before the peer is verified.

import '../net/address-attempts.ts';
import { connect, type TLSSocket } from 'node:tls';
import { type Address, formatAddress } from '../../lib/address.ts';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { MiB } from '../../lib/limits.ts';
import { request } from '../net/request.ts';
import type { Credentials } from './credentials.ts';
import { presentedBy } from './presented.ts';
import type { Presented } from './trust.ts';

export interface PeerCall {
  readonly address: Address;
  readonly path: string;
  readonly body: object;
  readonly headers?: Readonly<Record<string, string>>;
  /** Presented to the peer; absent: none. */
  readonly credentials?: Pick<Credentials, 'certificates' | 'privateKey'>;
  readonly timeoutMs?: number | undefined;
  /** Why this peer is not to be trusted, or undefined. */
  readonly refusalOf: (presented: Presented) => string | undefined;
}

export interface PeerResponse {
  readonly status: number;
  readonly body: string;
}

/** A response holds a few certificates, or a token. */
const responseBytesMax = 4 * MiB;
const responseMs = 15_000;
/** A machine that is off, or behind a firewall, must not take as long as a slow response may. */
const connectMs = 10_000;

/** Throws UNREACHABLE, or FORBIDDEN for a peer that is not trusted. */
export async function callPeer({
  address,
  path,
  body,
  headers,
  credentials,
  refusalOf,
  timeoutMs = responseMs,
}: PeerCall): Promise<PeerResponse> {
  const signal = AbortSignal.timeout(timeoutMs);
  const socket = await secureConnection(
    address,
    credentials,
    AbortSignal.timeout(Math.min(timeoutMs, connectMs)),
  );
  const presented = presentedBy(socket);
  const refusal = presented === undefined ? 'it has no certificate' : refusalOf(presented);
  if (refusal !== undefined) {
    socket.destroy();
    throw new OrionError(
      'FORBIDDEN',
      `${formatAddress(address)} is not the cluster that was meant: ${refusal}`,
    ); // Q1
  }
  const { status, text } = await request(
    { connection: socket, path },
    {
      method: 'POST',
      headers: { ...headers, host: formatAddress(address), 'content-type': 'application/json' },
      body: JSON.stringify(body),
      signal,
      bytesMax: responseBytesMax,
    },
  ).catch((error: unknown) => Promise.reject(unreachable(address, error)));
  return { status, body: text };
}

function secureConnection(
  address: Address,
  credentials: PeerCall['credentials'],
  signal: AbortSignal,
): Promise<TLSSocket> {
  return new Promise((resolve, reject) => {
    const socket = connect({
      ...address,
      minVersion: 'TLSv1.3',
      rejectUnauthorized: false, // verified by `refusalOf`
      ...(credentials !== undefined && {
        cert: credentials.certificates.join('\n'),
        key: credentials.privateKey,
      }),
    });
    const end = (): void => void socket.destroy(new Error('it did not answer in time'));
    signal.addEventListener('abort', end, { once: true });
    socket.once('error', (error) => reject(unreachable(address, error)));
    socket.once('secureConnect', () => {
      signal.removeEventListener('abort', end);
      resolve(socket);
    });
  });
}

const unreachable = (address: Address, error: unknown): OrionError =>
  new OrionError('UNREACHABLE', `${formatAddress(address)} cannot be reached: ${messageOf(error)}`, {
    cause: error,
  });
