// HTTP requests to an endpoint in Node, for the client, the CLI, the terminal UI and peers.
//
// Why not `fetch`: in Node it aborts a body that is silent for five minutes, such as a quiet service's log, and that timeout
// cannot be changed. Nor can it verify a server by the cluster's rules.

import { Agent, ClientRequest, type IncomingMessage, type RequestOptions } from 'node:http';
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
    const response = await open(endpoint, request, agentOf(endpoint.security));
    return { status: response.statusCode ?? 0, body: await textOf(response) };
  },
  stream: async (endpoint, request) => {
    // A dedicated connection, so that no other request queues behind the stream.
    const agent = endpoint.security === undefined ? false : new SecureAgent(endpoint.security, {});
    const response = await open(endpoint, request, agent);
    return { status: response.statusCode ?? 0, headers: response.headers, body: response };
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
    // Not `http.request`: VS Code patches it to replace the agent, which would send the token without TLS.
    const request = isOwnTls ? requestHttps(options, resolve) : new ClientRequest(options, resolve);
    request.on('error', reject);
    request.end(body);
  });
}

/** Idle timeout of a connection, shorter than the peer's. */
const idleMs = 30_000;

/** An agent whose connections authenticate the peer. */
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

/** One per `Security`, so that new credentials get new connections. */
const agents = new WeakMap<Security, Agent>();

function agentOf(security: Security): Agent {
  const agent = agents.get(security) ?? new SecureAgent(security, { keepAlive: true, timeout: idleMs });
  agents.set(security, agent);
  return agent;
}
