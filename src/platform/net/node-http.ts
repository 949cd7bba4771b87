// HTTP requests to an endpoint in Node, for the client, the CLI, the terminal UI and peers.
//
// Why not `fetch`: in Node it aborts a body that is silent for five minutes, such as a quiet service's log, and that timeout
// cannot be changed. Nor can it verify a server by the cluster's rules. It is also slow to load, and takes more CPU time.

import { Agent, ClientRequest, type RequestOptions } from 'node:http';
import { request as requestHttps } from 'node:https';
import type { LookupFunction } from 'node:net';
import { addressOfUrl } from '../../lib/address.ts';
import { type ApiEndpoint, authorization, type Security } from '../../lib/endpoint.ts';
import type { Http, HttpRequest, StreamResponse, TextResponse } from '../../lib/http.ts';
import { connectSecurely } from '../pki/dialling.ts';

export interface NodeStreamResponse extends StreamResponse {
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
}

interface NodeRequest extends HttpRequest {
  /** Default: `dns.lookup`. */
  readonly lookup?: LookupFunction;
}

interface NodeHttp extends Http {
  text(endpoint: ApiEndpoint, request: NodeRequest): Promise<TextResponse>;
  stream(endpoint: ApiEndpoint, request: NodeRequest): Promise<NodeStreamResponse>;
}

export const nodeHttp: NodeHttp = {
  text: requestText,
  stream: (endpoint, request) =>
    new Promise((resolve, reject) => {
      // A dedicated connection, so that no other request queues behind the stream.
      const agent = endpoint.security === undefined ? false : new SecureAgent(endpoint.security, {});
      send(endpoint, request, { agent, signal: request.signal })
        .on('error', reject)
        .on('response', (body) => resolve({ status: body.statusCode ?? 0, headers: body.headers, body }));
    }),
};

const utf8 = new TextDecoder();

/** Plain listeners cost much less than the option `signal` and an iterator over the response. */
function requestText(endpoint: ApiEndpoint, request: NodeRequest): Promise<TextResponse> {
  return new Promise((resolve, reject) => {
    const { signal } = request;
    signal.throwIfAborted();
    const sent = send(endpoint, request, { agent: sharedAgentOf(endpoint) });
    const abort = (): void => fail(signal.reason as Error);
    const fail = (error: Error): void => {
      signal.removeEventListener('abort', abort);
      reject(error);
      sent.destroy();
    };
    signal.addEventListener('abort', abort);
    sent.on('error', fail).on('response', (response) => {
      const chunks: Buffer[] = [];
      response.on('error', fail).on('data', (chunk: Buffer) => chunks.push(chunk));
      response.on('end', () => {
        signal.removeEventListener('abort', abort);
        resolve({ status: response.statusCode ?? 0, body: utf8.decode(Buffer.concat(chunks)) });
      });
    });
  });
}

function send(
  endpoint: ApiEndpoint,
  { method = 'GET', path, headers, body, lookup }: NodeRequest,
  { agent, signal }: Pick<RequestOptions, 'agent' | 'signal'>,
): ClientRequest {
  const url = new URL(endpoint.target + path);
  const { host, port } = addressOfUrl(endpoint.target);
  if (host === '') throw new Error('the URL must start with http:// or https://'); // Node would call localhost
  const options: RequestOptions = {
    method,
    host,
    port,
    lookup,
    path: url.pathname + url.search,
    headers: { ...headers, ...authorization(endpoint) },
    signal,
    agent,
  };
  // Not `http.request`: VS Code patches it to replace the agent, which would send the token without TLS.
  return (usesSystemTrust(endpoint) ? requestHttps(options) : new ClientRequest(options)).end(body);
}

const usesSystemTrust = ({ security, target }: ApiEndpoint): boolean =>
  security === undefined && new URL(target).protocol === 'https:';

/** The idle timeout is shorter than the peer's. */
const pooling = { keepAlive: true, timeout: 30_000 };

/** An agent whose connections authenticate the peer. */
class SecureAgent extends Agent {
  readonly #security: Security;

  constructor(security: Security, options: ConstructorParameters<typeof Agent>[0]) {
    super(options);
    this.#security = security;
  }

  override createConnection({ host, port, lookup }: RequestOptions): ReturnType<typeof connectSecurely> {
    return connectSecurely(this.#security, { host: host ?? 'localhost', port: Number(port), lookup });
  }
}

/** One per `Security`, so that new credentials get new connections. */
const agents = new WeakMap<Security, Agent>();
const plainAgent = new Agent(pooling);

/** Undefined: the default agent of `node:https`. */
function sharedAgentOf(endpoint: ApiEndpoint): Agent | undefined {
  const { security } = endpoint;
  if (security === undefined) return usesSystemTrust(endpoint) ? undefined : plainAgent;
  if (!agents.has(security)) agents.set(security, new SecureAgent(security, pooling));
  return agents.get(security);
}
