// HTTP over kept connections, without retries: each request becomes one attempt in the history, with an honest outcome.

import http from 'node:http';
import { connect, type Socket } from 'node:net';
import { messageOf } from '../../src/lib/errors.ts';
import { textOf } from '../../src/lib/http.ts';
import { connectSecurely } from '../../src/platform/pki/dialling.ts';
import { type Attempt, nowMs, type Outcome } from './history.ts';

/** Longer than the API may take. */
const defaultTimeoutMs = 2_500;

/** For a locked cluster. */
export interface Access {
  readonly token: string;
  readonly authorities: readonly string[];
}

export interface Request {
  readonly method?: 'GET' | 'PUT' | 'POST' | 'DELETE';
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: object;
  readonly timeoutMs?: number;
}

export interface Reply {
  readonly attempt: Attempt;
  /** 0 without an answer; `text` is then the error. */
  readonly status: number;
  readonly text: string;
  /** From the ETag. */
  readonly version: number | undefined;
}

class NotSent extends Error {}

export class Connections extends http.Agent {
  access: Access | undefined;

  constructor() {
    super({ keepAlive: true, timeout: 2_000 }); // closes idle connections before a server does
  }

  /** Peers accept `localhost` under any name and address. */
  get headers(): Record<string, string> {
    return { host: 'localhost', ...(this.access && { authorization: `Bearer ${this.access.token}` }) };
  }

  override createConnection({ host, port }: http.RequestOptions): Socket {
    const target = { host: String(host), port: Number(port) };
    return (this.access === undefined ? connect(target) : connectSecurely(this.access, target)).setNoDelay();
  }

  /** Never throws. */
  async send(url: string, request: Request): Promise<Reply> {
    const beginMs = nowMs();
    const ended = (outcome: Outcome): Attempt => ({ url, beginMs, endMs: nowMs(), outcome });
    try {
      const response = await this.open(url, request);
      const text = await textOf(response);
      const { statusCode: status = 0, headers } = response;
      const version = headers.etag === undefined ? undefined : Number(headers.etag.replaceAll('"', ''));
      return {
        attempt: ended(status === 503 ? 'refused' : status === 504 ? 'unknown' : 'ok'),
        status,
        text,
        version,
      };
    } catch (error) {
      const attempt = ended(error instanceof NotSent ? 'refused' : 'unknown');
      return { attempt, status: 0, text: messageOf(error), version: undefined };
    }
  }

  open(
    url: string,
    { method, path, headers, body, timeoutMs = defaultTimeoutMs }: Request,
  ): Promise<http.IncomingMessage> {
    return new Promise((resolve, reject) => {
      const request = http.request(url + path, {
        method,
        agent: this,
        headers: { ...this.headers, ...(body && { 'content-type': 'application/json' }), ...headers },
      });
      const timer = setTimeout(() => request.destroy(new Error(`no response in ${timeoutMs} ms`)), timeoutMs);
      let hasConnected = request.reusedSocket;
      request.on('socket', (socket) => {
        if (socket.connecting) socket.once('connect', () => (hasConnected = true));
        else hasConnected = true;
      });
      request.on('response', resolve);
      request.on('error', (error) => reject(hasConnected ? error : new NotSent(error.message)));
      request.on('close', () => clearTimeout(timer));
      request.end(body && JSON.stringify(body));
    });
  }
}
