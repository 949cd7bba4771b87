// The parts of a request and of its reply that most of the API uses. Fastify's objects have them, and so do those of the
// direct path (direct/), so that one handler serves both.

import type { FastifyRequest } from 'fastify';

export type RequestHead = Pick<FastifyRequest['raw'], 'method' | 'url' | 'headers' | 'socket'>;

export interface ApiRequest {
  readonly raw: RequestHead;
  readonly method: string;
  readonly url: string;
  readonly headers: RequestHead['headers'];
  readonly ip: string;
  readonly body: unknown;
}

export interface ApiReply {
  readonly request: ApiRequest;
  code(status: number): unknown;
  header(name: string, value: string | number): unknown;
  send(text?: string): unknown;
}

/** Of a route whose path ends with the name of an object. */
export interface ObjectRoute {
  readonly method: 'GET' | 'PUT';
  readonly url: `/api/${string}/:name`;
  readonly handler: (
    request: ApiRequest & { readonly params: { readonly name: string } },
    reply: ApiReply,
  ) => Promise<unknown>;
}
