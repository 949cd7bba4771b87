// A server that this program connects to: a peer's API by its URL, a peer's raft listener by its address.
//
// Each connection that the client, the command line, the terminal screen, agents and peers open begins with an endpoint, in
// one of three modules: http.ts (requests with `fetch`), node-http.ts (requests in Node) and sockets.ts (raft links, probes,
// agents' WebSockets).

import type { Address } from './address.ts';

/** How both sides prove who they are. The credentials of a process are such a value (src/platform/pki/credentials.ts). */
export interface Security {
  /** Whose peers are believed: certificates of authorities, each as PEM or by its SHA-256 in hex. */
  readonly authorities: readonly string[];
  /** What this side presents: PEM, its own certificate first. Absent: nothing. */
  readonly certificates?: readonly string[];
  readonly privateKey?: string;
}

interface Endpoint<Target extends string | Address> {
  readonly target: Target;
  /** The connection is encrypted, whatever the URL begins with. Absent: plain text, or for `https:` what the system trusts. */
  readonly security?: Security | undefined;
}

/** `target`: a URL as `http://pi-1:6060`, without a slash at its end. */
export interface ApiEndpoint extends Endpoint<string> {
  /** Says who asks, to servers that are reached over an encrypted connection. */
  readonly token?: string | undefined;
}

export type RaftEndpoint = Endpoint<Address>;

/** Headers that say who asks. */
export function authorization({ target, security, token }: ApiEndpoint): { readonly authorization?: string } {
  const isEncrypted = security !== undefined || target.startsWith('https:');
  return token === undefined || !isEncrypted ? {} : { authorization: `Bearer ${token}` };
}
