// HTTP requests to an endpoint in Node, for the client, the CLI, the terminal UI and peers.

import { lookup as systemLookup } from 'node:dns';
import { Agent, type RequestOptions as AgentRequest } from 'node:http';
import type { LookupFunction } from 'node:net';
import { type ApiEndpoint, authorization, type Security } from '../../lib/endpoint.ts';
import type { Http, HttpRequest, StreamResponse, TextResponse } from '../../lib/http.ts';
import { connectSecurely } from '../pki/dialling.ts';
import { type Destination, request, type RequestOptions, requestStream } from './request.ts';

export interface NodeStreamResponse extends StreamResponse {
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
}

interface NodeRequest extends HttpRequest {
  /** The default is `dns.lookup`. */
  readonly lookup?: LookupFunction;
}

interface NodeHttp extends Http {
  text(endpoint: ApiEndpoint, request: NodeRequest): Promise<TextResponse>;
  stream(endpoint: ApiEndpoint, request: NodeRequest): Promise<NodeStreamResponse>;
}

export const nodeHttp: NodeHttp = {
  text: async (endpoint, asked) => {
    const { status, text } = await request(...translate(endpoint, asked, sharedAgentOf(endpoint)));
    return { status, body: text };
  },
  stream: async (endpoint, asked) => {
    // The stream has a connection of its own, so that no other request queues behind it.
    const agent = endpoint.security && new SecureAgent(endpoint.security, {});
    return requestStream(...translate(endpoint, asked, agent));
  },
};

function translate(
  endpoint: ApiEndpoint,
  { method, path, headers, body, signal, lookup = systemLookup }: NodeRequest,
  agent: Agent | 'shared' | undefined,
): [Destination, RequestOptions] {
  // The parts are parsed separately, so that no path can change the host.
  const { protocol, host } = new URL(endpoint.target);
  const { pathname, search } = new URL(endpoint.target + path);
  return [
    { url: `${protocol}//${host}${pathname}${search}`, lookup, agent },
    // Lists, logs and backups are as large as the cluster makes them.
    { method, headers: { ...headers, ...authorization(endpoint) }, body, signal, bytesMax: Infinity },
  ];
}

/** The idle timeout is shorter than the peer's. */
const pooling = { keepAlive: true, timeout: 30_000 };

/** An agent whose connections authenticate the peer. */
class SecureAgent extends Agent {
  readonly #security: Security;

  constructor(security: Security, options: ConstructorParameters<typeof Agent>[0]) {
    super(options);
    this.#security = security;
  }

  override createConnection({ host, port, lookup }: AgentRequest): ReturnType<typeof connectSecurely> {
    return connectSecurely(this.#security, { host: host ?? 'localhost', port: Number(port), lookup });
  }
}

/** One per `Security`, so that new credentials get new connections. */
const agents = new WeakMap<Security, Agent>();
const plainAgent = new Agent(pooling);

function sharedAgentOf({ security, target }: ApiEndpoint): Agent | 'shared' | undefined {
  if (security === undefined) return new URL(target).protocol === 'https:' ? 'shared' : plainAgent;
  if (!agents.has(security)) agents.set(security, new SecureAgent(security, pooling));
  return agents.get(security);
}
