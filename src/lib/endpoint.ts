// A server to connect to: a peer's API by URL, or its Raft listener by address.
//
// Every connection of the client, CLI, terminal UI, agents and peers is opened from an endpoint, in one of three modules: http.ts
// (`fetch`), node-http.ts (requests in Node) and peer-sockets.ts (Raft links, probes, agents' WebSockets).

import type { Address } from './address.ts';

/** How both sides authenticate. A process's credentials implement this (src/platform/pki/credentials.ts). */
export interface Security {
  /** Trusted CA certificates, each as PEM or as its SHA-256 in hex. */
  readonly authorities: readonly string[];
  /** The chain that this side presents, as PEM, leaf first. */
  readonly certificates?: readonly string[];
  readonly privateKey?: string;
}

interface Endpoint<Target extends string | Address> {
  readonly target: Target;
  /** Forces TLS, whatever the URL's scheme. Absent: plain text, or the system's trust store for `https:`. */
  readonly security?: Security | undefined;
}

/** `target`: a URL as `http://pi-1:6060`, without a slash at its end. */
export interface ApiEndpoint extends Endpoint<string> {
  /** Sent only over encrypted connections. */
  readonly token?: string | undefined;
}

export type RaftEndpoint = Endpoint<Address>;

/** The Authorization header, if the token may be sent. */
export function authorization({ target, security, token }: ApiEndpoint): { readonly authorization?: string } {
  const isEncrypted = security !== undefined || target.startsWith('https:');
  return token === undefined || !isEncrypted ? {} : { authorization: `Bearer ${token}` };
}
