// Forwards requests that need the agents to the leader, which holds their sessions. A request is forwarded at most
// once.

import type { FastifyReply, FastifyRequest } from 'fastify';
import type { IncomingMessage } from 'node:http';
import type { ApiEndpoint } from '../../lib/endpoint.ts';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { nodeHttp, type NodeStreamResponse } from '../../platform/net/node-http.ts';
import { callerHeaders } from './callers.ts';
import type { ApiContext } from './context.ts';
import { ReplyStream } from './reply-stream.ts';
import type { BodyText } from './request.ts';

/** Names the peer that forwarded a request. The receiver serves or rejects it, but never forwards it again. */
export const forwardedHeader = 'x-orion-forwarded';

/** Request headers that shape the response, and carry no credentials. */
export const negotiationHeaders = ['accept', 'accept-encoding', 'x-prometheus-scrape-timeout-seconds'];

const responseHeaders = [
  'content-type',
  'content-encoding',
  'content-security-policy',
  'x-content-type-options',
  'retry-after',
  'etag',
  'x-orion-index',
  'x-orion-leader',
  'x-orion-last-contact-ms',
];

/** Throws NO_LEADER if there is none, or if the request was forwarded already. */
export function findLeader(
  { controlPlane, securityToPeers }: ApiContext,
  { headers }: IncomingMessage,
): ApiEndpoint {
  const target = controlPlane.leaderApi();
  if (target === undefined || headers[forwardedHeader] !== undefined)
    throw new OrionError('NO_LEADER', 'No leader is available to reach the agents; retry.');
  return { target, security: securityToPeers() };
}

/** Relays the leader's response, which must begin within `timeoutMs`. */
export async function passOn(
  context: ApiContext,
  request: FastifyRequest,
  reply: FastifyReply,
  timeoutMs: number,
): Promise<FastifyReply> {
  const leader = findLeader(context, request.raw);
  const gone = new AbortController();
  const stream = new ReplyStream(request, reply, context.clients);
  const response = await leaderResponse(leader, request, gone, timeoutMs);
  const ofFile = 'content-disposition' in response.headers ? ['content-disposition', 'content-length'] : [];
  stream.start(response.status, pickHeaders(response.headers, [...responseHeaders, ...ofFile]), () =>
    gone.abort(),
  );
  copyBody(response, stream).catch((error: unknown) => {
    if (gone.signal.aborted) return; // its reader has left
    context.log({ error: messageOf(error) }, 'stream from the leader failed');
    stream.end(new OrionError('NO_LEADER', 'Lost the connection to the leader.', { cause: error }));
  });
  return reply;
}

async function leaderResponse(
  leader: ApiEndpoint,
  request: FastifyRequest,
  gone: AbortController,
  timeoutMs: number,
): Promise<NodeStreamResponse> {
  const { method, url: path } = request;
  const body = (request.body as BodyText | undefined | null)?.text;
  const headers = {
    accept: '*/*',
    ...pickHeaders(request.headers, negotiationHeaders),
    ...(method !== 'GET' &&
      pickHeaders(request.headers, [
        'content-type',
        'idempotency-key',
        'if-match',
        'orion-time-zone',
        'user-agent',
      ])),
    [forwardedHeader]: '1',
    ...callerHeaders(request.raw),
  };
  const timer = setTimeout(() => gone.abort(), timeoutMs);
  try {
    return await nodeHttp.stream(leader, {
      method: method === 'HEAD' ? 'GET' : method,
      path,
      headers,
      ...(body !== undefined && { body }),
      signal: gone.signal,
    });
  } catch (error) {
    throw new OrionError('NO_LEADER', 'The leader did not respond; retry.', { cause: error });
  } finally {
    clearTimeout(timer);
  }
}

export function pickHeaders(
  headers: NodeStreamResponse['headers'],
  names: readonly string[],
): Record<string, string> {
  const passed: Record<string, string> = {};
  for (const name of names) {
    const value = headers[name];
    if (typeof value === 'string') passed[name] = value;
  }
  return passed;
}

async function copyBody({ body }: NodeStreamResponse, stream: ReplyStream): Promise<void> {
  for await (const chunk of body) await stream.write(chunk);
  stream.end();
}
