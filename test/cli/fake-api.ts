// A peer's API with canned answers, over a real socket; remembers what it was asked.

import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import type { ErrorCode } from '../../src/lib/errors.ts';
import { kinds } from '../../src/model/kinds.ts';
import { supportedLevel } from '../../src/model/level.ts';
import type { Problem } from '../../src/protocol/api/api.ts';

export interface Asked {
  readonly method: string;
  readonly url: string;
  readonly body: string;
}

export interface Canned {
  readonly status?: number;
  /** Sent as JSON; a string as it is. */
  readonly body?: unknown;
}

export class FakeApi {
  readonly url: string;
  readonly asked: Asked[] = [];
  readonly #server: Server;

  private constructor(server: Server) {
    this.#server = server;
    this.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  /** Answers `METHOD /path` from `answers`, anything else as an empty cluster would, until the test ends. */
  static async start(answers: Readonly<Record<string, Canned>>): Promise<FakeApi> {
    const server = createServer();
    await new Promise<void>((resolve) => {
      server.listen(0, '127.0.0.1', resolve);
    });
    const api = new FakeApi(server);
    onTestFinished(() => api.#stop());
    server.on('request', (request, response) => {
      void text(request).then((body) => {
        const { method = '' } = request;
        const url = (request.url ?? '').replace(/[?&]limit=500$/, ''); // a list is read in pages
        const isProbe = method === 'GET' && url === '/api/cluster';
        // The client's own question whether somebody is there is not what a test asks about.
        if (!isProbe) api.asked.push({ method, url, body });
        const given = answers[`${method} ${url}`] ?? defaults[`${method} ${url}`];
        const canned = isProbe ? probed(given) : (given ?? fallbackFor(`${method} ${url}`));
        const status = canned.status ?? 200;
        response.statusCode = status;
        response.setHeader(
          'content-type',
          status < 400 ? 'application/json; charset=utf-8' : 'application/problem+json',
        );
        response.end(typeof canned.body === 'string' ? canned.body : JSON.stringify(canned.body));
      });
    });
    return api;
  }

  #stop(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }
}

/** A list is empty, and everything else is missing. */
const fallbackFor = (request: string): Canned =>
  Object.values(kinds).some(({ plural }) => request.split('?')[0] === `GET /api/${plural}`)
    ? { body: { items: [], resourceVersion: '7' } }
    : problem(404, 'NOT_FOUND', `no ${request.split(' ')[1]} here`);

const defaults: Readonly<Record<string, Canned>> = {
  'GET /api/security': { body: { mode: 'open' } },
  'GET /api/whoami': { body: { role: 'admin' } },
  'GET /api/isolation': { body: { isStrict: false, notices: [] } },
  'GET /api/apps': { body: { items: [] } },
};

const level = { active: supportedLevel, supported: supportedLevel };

/** What the client has to be told of a cluster, with what a test says of it. */
const probed = (given: Canned | undefined): Canned => ({
  ...given,
  body: { clusterId: 'c', appliedIndex: 7, peers: [], level, ...(given?.body as object | undefined) },
});

/** An answer as src/server/api gives errors. */
export function problem(
  status: number,
  code: ErrorCode,
  detail: string,
  more: Partial<Problem> = {},
): Canned {
  return {
    status,
    body: { type: 'about:blank', title: code, status, detail, code, help: 'Try this.', ...more },
  };
}
