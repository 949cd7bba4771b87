// TLS connections to peers. A peer is verified by its certificate, not by its address, which may change.
//
// D1. Nothing is sent before the server is verified: earlier writes are buffered, and dropped if verification fails.

import '../net/address-attempts.ts';
import {
  connect,
  createSecureContext,
  type ConnectionOptions,
  type SecureContext,
  type TLSSocket,
} from 'node:tls';
import type { Security } from '../../lib/endpoint.ts';
import { verdictOf, validateWith } from './tls.ts';
import { fingerprintOf, type Verdict, type Presented, Trust } from './trust.ts';

const contexts = new WeakMap<Security, SecureContext>();

/** Destroys the socket with the reason if the server is not a peer of the cluster. */
export function connectSecurely(
  security: Security,
  to: Pick<ConnectionOptions, 'host' | 'port' | 'lookup' | 'timeout'>,
): TLSSocket {
  const { host, port, lookup, timeout } = to;
  const socket = connect({
    host,
    port,
    ...(lookup !== undefined && { lookup }),
    ...(timeout !== undefined && { timeout }),
    secureContext: contextOf(security),
    rejectUnauthorized: false, // verified below
  });
  socket.once('secureConnect', () => {
    validateWith((presented) => verify(security, presented), socket);
    const verdict = verdictOf(socket);
    if (verdict?.kind === 'trusted' && verdict.identity.role === 'peer') return;
    const reason = verdict?.kind === 'refused' ? verdict.reason : 'its certificate is not that of a peer';
    socket.destroy(new Error(reason)); // D1
  });
  return socket;
}

function contextOf(security: Security): SecureContext {
  let context = contexts.get(security);
  if (context === undefined) {
    const { certificates, privateKey } = security;
    context = createSecureContext({
      minVersion: 'TLSv1.3',
      ca: [], // Otherwise Node parses all public root certificates, which `verify` never uses.
      ...(certificates !== undefined && { cert: certificates.join('\n'), key: privateKey }),
    });
    contexts.set(security, context);
  }
  return context;
}

function verify({ authorities }: Security, presented: Presented): Verdict {
  const named = presented.authorities.filter((one) => authorities.includes(fingerprintOf(one)));
  const known = authorities.filter((one) => one.includes('BEGIN CERTIFICATE'));
  return new Trust([...known, ...named.map(String)]).verify(presented);
}
