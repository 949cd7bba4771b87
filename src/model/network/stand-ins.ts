// The source addresses with which a proxy connects to a replica for a client from the internet. With its own address, that client
// would pass every check for "local addresses".
//
// They are part of the former prefix of 6to4 relays (RFC 7526), which no network uses, and which programs count as public. Python, for
// one, counts the reserved and the documentation ranges as private. A node has them by a local route, so no packet leaves with one.

import { fnv1a } from '../../lib/fnv.ts';

export const standInRange = '192.88.99.128/25';

/** A client always gets the same one, so an app that bans it keeps most other clients. */
export const standInFor = (client: string): string => `192.88.99.${129 + (fnv1a(client) % 126)}`;

export const isStandIn = (address: unknown): address is string =>
  typeof address === 'string' && /^192\.88\.99\.(129|1[3-9]\d|2[0-5]\d)$/.test(address);
