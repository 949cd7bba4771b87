// HTTP requests to an endpoint using only `fetch`, for browsers, which also handle TLS. Node uses node-http.ts.

import { type ApiEndpoint, authorization } from './endpoint.ts';

export interface HttpRequest {
  /** Default `GET`. */
  readonly method?: string;
  /** Path and query. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array<ArrayBuffer>;
  /** Aborts the request, and later the response. */
  readonly signal: AbortSignal;
}

export interface TextResponse {
  readonly status: number;
  readonly body: string;
}

export interface StreamResponse {
  readonly status: number;
  /** Throws if the response is interrupted. */
  readonly body: AsyncIterable<Uint8Array>;
}

/** The HTTP transport. It follows no redirects, and rejects with the connection's error. */
export interface Http {
  /** Buffers the whole response. */
  text(endpoint: ApiEndpoint, request: HttpRequest): Promise<TextResponse>;
  /** Sends a GET and resolves as soon as the headers arrive. */
  stream(endpoint: ApiEndpoint, request: Omit<HttpRequest, 'method' | 'body'>): Promise<StreamResponse>;
}

export const fetchHttp: Http = {
  text: async (endpoint, request) => {
    const response = await open(endpoint, request);
    return { status: response.status, body: await response.text() };
  },
  stream: async (endpoint, request) => {
    const { status, body } = await open(endpoint, request);
    return { status, body: piecesOf(body) };
  },
};

function open(endpoint: ApiEndpoint, { path, ...request }: HttpRequest): Promise<Response> {
  const { target, token } = endpoint;
  const headers = { ...request.headers, ...authorization({ target, token }) };
  return fetch(target + path, { ...request, headers, redirect: 'error' });
}

/** Not every browser iterates over a stream itself. */
async function* piecesOf(body: Response['body']): AsyncGenerator<Uint8Array, void, undefined> {
  if (body === null) return;
  const reader = body.getReader();
  try {
    for (;;) {
      const { done, value } = await reader.read();
      if (done) return;
      yield value;
    }
  } finally {
    reader.cancel().catch(() => undefined); // a failed stream has already thrown to the reader
  }
}

/** `body` to its end as a text. */
export async function textOf(body: AsyncIterable<Uint8Array>): Promise<string> {
  const decoder = new TextDecoder();
  let text = '';
  for await (const chunk of body) text += decoder.decode(chunk, { stream: true });
  return text + decoder.decode();
}
