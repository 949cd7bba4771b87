// HTTP requests to an endpoint, with nothing but `fetch`: every request of the client in a browser begins here.
// Encryption is the browser's. What Node does otherwise is in node-http.ts.

import { type ApiEndpoint, authorization } from './endpoint.ts';

export interface HttpRequest {
  /** Default `GET`. */
  readonly method?: string;
  /** Path and query. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array<ArrayBuffer>;
  /** Ends the request, and later the answer. */
  readonly signal: AbortSignal;
}

interface TextResponse {
  readonly status: number;
  readonly body: string;
}

export interface StreamResponse {
  readonly status: number;
  /** Throws when the answer breaks off. */
  readonly body: AsyncIterable<Uint8Array>;
}

/** How requests are sent. No redirect is followed. Both reject with what the connection has to say. */
export interface Http {
  /** The whole answer. */
  text(endpoint: ApiEndpoint, request: HttpRequest): Promise<TextResponse>;
  /** The answer to a GET as soon as its head is there. */
  stream(endpoint: ApiEndpoint, request: Omit<HttpRequest, 'method' | 'body'>): Promise<StreamResponse>;
}

export const fetchHttp: Http = {
  text: async (endpoint, request) => {
    const answer = await open(endpoint, request);
    return { status: answer.status, body: await answer.text() };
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
    reader.cancel().catch(() => undefined); // of a stream that broke off: the reader knows already
  }
}

/** `body` to its end as a text. */
export async function textOf(body: AsyncIterable<Uint8Array>): Promise<string> {
  const decoder = new TextDecoder();
  let text = '';
  for await (const chunk of body) text += decoder.decode(chunk, { stream: true });
  return text + decoder.decode();
}
