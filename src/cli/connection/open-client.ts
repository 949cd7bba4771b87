// Creates every client that the CLI and the terminal UI use.

import type { LookupFunction } from 'node:net';
import type { ConnectionOptions } from '../../client/connection.ts';
import { OrionClient } from '../../client/index.ts';
import type { Http } from '../../lib/http.ts';
import { nodeHttp } from '../../platform/net/node-http.ts';
import { Turns } from './turns.ts';

/** Loaded on demand, because most contexts have only IP addresses. */
const lookup: LookupFunction = (host, options, callback) =>
  void import('../../platform/resolver/getent.ts').then(
    ({ getentResolver }) => getentResolver.lookup(host, options, callback),
    (error: Error) => callback(error, ''),
  );

const reads = new Turns();

const http: Http = {
  text(endpoint, request) {
    const send = (): ReturnType<Http['text']> => nodeHttp.text(endpoint, { ...request, lookup });
    return request.method === 'GET' && endpoint.security !== undefined ? reads.take(send) : send();
  },
  stream: (endpoint, request) => nodeHttp.stream(endpoint, { ...request, lookup }),
};

/** `peers`: URLs of their APIs. `options`: how long they may take, and the user's credentials (credentials.ts). */
export const openClient = (
  peers: readonly string[],
  options: Omit<ConnectionOptions, 'peers'> = {},
): OrionClient => new OrionClient({ ...options, peers }, http);
