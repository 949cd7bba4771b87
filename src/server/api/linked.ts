// Connections that a hub opens through its link to this cluster (src/features/federation/). They pass through the same parser,
// limits, routes and audit as all others.
//
// N1. The connection determines the caller. Credentials in its requests are ignored.
// N2. The entry of the route must say `linked`, even that of a public one. The router chooses the entry, so no spelling of a path matters.

import type { IncomingMessage, Server } from 'node:http';
import type { Duplex } from 'node:stream';
import { OrionError } from '../../lib/errors.ts';
import type { Role } from '../../model/security/roles.ts';
import { admitAs } from './callers.ts';
import type { Guard } from './spec/route.ts';

export interface LinkedCaller {
  /** In place of an IP address, for limits and the audit. */
  readonly address: string;
  readonly name: string;
  readonly role: Role;
}

export type ServeLinked = (connection: Duplex, caller: LinkedCaller) => void;

const callers = new WeakMap<object, LinkedCaller>();

export const isLinked = (socket: object): boolean => callers.has(socket);

/** Call it before api-listener.ts puts TLS in front of `server`: the link is already encrypted. */
export function createLinkedListener(server: Server): ServeLinked {
  const listeners = server.listeners('connection');
  return (connection, caller) => {
    callers.set(Object.assign(connection, { remoteAddress: caller.address }), caller);
    for (const listener of listeners) Reflect.apply(listener, server, [connection]);
  };
}

export const notLinked = (): OrionError =>
  new OrionError(
    'FORBIDDEN',
    'A link carries no administration, tokens, keys, backups or volume exports. Log in to that cluster itself for this request.',
  );

/** Returns false for a request that did not come through a link. Throws FORBIDDEN. */
export function admitLinked(request: IncomingMessage, { access, linked }: Guard): boolean {
  const caller = callers.get(request.socket);
  if (caller === undefined) return false;
  if (linked !== true) throw notLinked(); // N2
  admitAs(request, { kind: 'hub', name: caller.name, role: caller.role }, access); // N1
  return true;
}
