// The servers outside the cluster. Each records its requests. Where it refuses one, it quotes the credentials, as careless servers do.

import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Receipt } from './marks.ts';

/** `stranger` is the server of a developer, to which the cluster must send nothing that a developer may not have. */
export type MockName = 'dns' | 'channel' | 'model' | 'otlp' | 'git' | 'stranger';

export class Mocks {
  readonly receipts: Receipt[] = [];
  readonly #server: Server = createServer((request, response) => {
    let body = '';
    request.setEncoding('latin1').on('data', (chunk: string) => (body += chunk));
    request.on('end', () => {
      const [, who = '', ...path] = (request.url ?? '').split('/');
      this.receipts.push({
        who,
        what: `/${path.join('/')}`,
        text: [request.url, ...request.rawHeaders, body].join(' '),
      });
      respond(request, body, response);
    });
  });

  async listen(): Promise<void> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }

  urlOf(name: MockName): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/${name}`;
  }

  hasGot(name: MockName, text: string): boolean {
    return this.receipts.some((one) => one.who === name && one.text.includes(text));
  }
}

function respond(
  { url = '', headers: { authorization } }: IncomingMessage,
  body: string,
  response: ServerResponse,
): void {
  if (url.startsWith('/model/') && !body.includes('refuse this'))
    return void response.end(
      `data: {"choices":[{"delta":{"content":"An explanation."}}]}\n\ndata: [DONE]\n\n`,
    );
  if (url === '/otlp/v1/logs' || url.startsWith('/channel/accepting')) return void response.end('{}');
  if (authorization === undefined)
    return void response.writeHead(401, { 'www-authenticate': 'Basic realm="mock"' }).end();
  const login = authorization.replace(/^Basic (.*)/, (_all, code: string) =>
    Buffer.from(code, 'base64').toString(),
  );
  const message = `refused ${login} at ${url}`;
  response
    .writeHead(400, { 'content-type': 'text/plain' })
    .end(JSON.stringify({ message, error: { message } }));
}
