// Opens sockets to the endpoint of a peer, for all Raft links, probes and agent sessions.

import './address-attempts.ts';
import type { ClientRequest } from 'node:http';
import type { LookupFunction, Socket } from 'node:net';
import { type ClientOptions, WebSocket } from 'ws';
import { addressOfUrl } from '../../lib/address.ts';
import type { ApiEndpoint, RaftEndpoint } from '../../lib/endpoint.ts';
import { connectSecurely } from '../pki/dialling.ts';
import { refusingIntruders } from './private-ports.ts';
import { openTcp } from './sockets.ts';

export const openSocket = ({ target, security }: RaftEndpoint, lookup: LookupFunction): Socket =>
  security === undefined
    ? refusingIntruders(openTcp(target, { lookup }))
    : connectSecurely(security, { ...target, lookup });

export function openWebSocket(
  { target, security }: ApiEndpoint,
  path: string,
  options: ClientOptions & { readonly lookup?: LookupFunction },
): WebSocket {
  const url = target.replace(/^http/, 'ws') + path;
  if (security === undefined) return new WebSocket(url, { ...options, finishRequest });
  const { lookup, handshakeTimeout: timeout } = options; // the socket measures it
  const to = {
    ...addressOfUrl(target),
    ...(lookup !== undefined && { lookup }),
    ...(timeout !== undefined && { timeout }),
  };
  return new WebSocket(url, {
    ...options,
    generateMask,
    createConnection: () => connectSecurely(security, to),
  });
}

/** ws skips a mask of zeros. Masking takes much of the time of a transfer, and protects nothing inside TLS. */
const generateMask = (mask: Buffer): void => void mask.fill(0);

const finishRequest = (request: ClientRequest): void => void request.once('socket', refusingIntruders).end();
