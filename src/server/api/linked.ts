// Connections that a hub opens through its link to this cluster (src/features/federation/). They pass through the same parser,
// limits, routes and audit as all others.
//
// N1. The connection determines the caller. Credentials in its requests are ignored.
// N2. The link must allow the route, even a public one.

import type { IncomingMessage, Server } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Access, Role } from '../../model/security/roles.ts';
import { admitAs } from './callers.ts';

export interface LinkedCaller {
  /** In place of an IP address, for limits and the audit. */
  readonly address: string;
  readonly name: string;
  readonly role: Role;
  /** `route`: a pattern such as `/api/services/:name`. Throws FORBIDDEN. */
  readonly assertRoute: (method: string, route: string) => void;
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

/** Returns false for a request that did not come through a link. Throws FORBIDDEN. */
export function admitLinked(
  request: IncomingMessage,
  method: string,
  route: string,
  access: Access,
): boolean {
  const caller = callers.get(request.socket);
  if (caller === undefined) return false;
  caller.assertRoute(method, route); // N2
  admitAs(request, { kind: 'hub', name: caller.name, role: caller.role }, access); // N1
  return true;
}
