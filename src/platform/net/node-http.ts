// HTTP requests to an endpoint in Node: every request of the client, the command line, the terminal screen and peers begins here.
//
// Why streams do not use `fetch`: in Node it ends a body that says nothing for five minutes, as the log of a quiet service
// does, and offers no way to ask for another bound. Nor does it judge a server as a cluster does.

import { Agent, type IncomingMessage, request as requestHttp, type RequestOptions } from 'node:http';
import { request as requestHttps } from 'node:https';
import { addressOfUrl } from '../../lib/address.ts';
import { type ApiEndpoint, authorization, type Security } from '../../lib/endpoint.ts';
import { fetchHttp, type Http, type HttpRequest, type StreamResponse, textOf } from '../../lib/http.ts';
import { connectSecurely } from '../pki/dialling.ts';

export interface NodeStreamResponse extends StreamResponse {
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
}

interface NodeHttp extends Http {
  stream(endpoint: ApiEndpoint, request: HttpRequest): Promise<NodeStreamResponse>;
}

export const nodeHttp: NodeHttp = {
  text: async (endpoint, request) => {
    if (endpoint.security === undefined) return fetchHttp.text(endpoint, request);
    const answer = await open(endpoint, request, agentOf(endpoint.security));
    return { status: answer.statusCode ?? 0, body: await textOf(answer) };
  },
  stream: async (endpoint, request) => {
    // A connection of its own: nobody else waits behind it.
    const agent = endpoint.security === undefined ? false : new SecureAgent(endpoint.security, {});
    const answer = await open(endpoint, request, agent);
    return { status: answer.statusCode ?? 0, headers: answer.headers, body: answer };
  },
};

function open(
  endpoint: ApiEndpoint,
  { method = 'GET', path, headers, body, signal }: HttpRequest,
  agent: Agent | false,
): Promise<IncomingMessage> {
  const url = new URL(endpoint.target + path);
  const isOwnTls = endpoint.security === undefined && url.protocol === 'https:';
  const options: RequestOptions = {
    method,
    ...addressOfUrl(endpoint.target),
    path: url.pathname + url.search,
    headers: { ...headers, ...authorization(endpoint) },
    signal,
    agent,
  };
  return new Promise((resolve, reject) => {
    const request = (isOwnTls ? requestHttps : requestHttp)(options, resolve);
    request.on('error', reject);
    request.end(body);
  });
}

/** Until a connection that nobody uses is closed, in milliseconds: before the peer does. */
const idleMs = 30_000;

/** Its connections lead to peers that prove who they are. */
class SecureAgent extends Agent {
  readonly #security: Security;

  constructor(security: Security, options: ConstructorParameters<typeof Agent>[0]) {
    super(options);
    this.#security = security;
  }

  override createConnection({ host, port }: RequestOptions): ReturnType<typeof connectSecurely> {
    return connectSecurely(this.#security, { host: host ?? 'localhost', port: Number(port) });
  }
}

/** One for each: new credentials begin with new connections. */
const agents = new WeakMap<Security, Agent>();

function agentOf(security: Security): Agent {
  const agent = agents.get(security) ?? new SecureAgent(security, { keepAlive: true, timeout: idleMs });
  agents.set(security, agent);
  return agent;
}
