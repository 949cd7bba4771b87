// An HttpFront with services of the test behind it, all on loopback.

import http, { type IncomingMessage } from 'node:http';
import net, { type AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import type { NetworkRowOf, NetworkRows } from '../../../src/model/network/network-rows.ts';
import type { RouteSpec } from '../../../src/model/network/route-schema.ts';
import type { Backend, Backends, Wanted } from '../../../src/proxy/backends.ts';
import { openPooled } from '../../../src/proxy/connect.ts';
import { HttpFront } from '../../../src/proxy/http/front.ts';
import type { Answered } from '../../../src/proxy/observer.ts';
import { NetworkTable } from '../../../src/proxy/table.ts';
import { tcpPorts } from '../../../src/proxy/tcp-ports.ts';
import { freePorts } from '../../e2e/ports.ts';

/** Takes replicas in turn, and remembers how their requests ended. */
class TestBackends implements Backends {
  readonly isOffered = (): boolean => true;
  readonly shouldLeave = (): boolean => false;
  readonly onSuspicion = (): void => {};
  readonly replicas = new Map<string, Backend & { readonly port: number }>();
  readonly outcomes: string[] = [];
  opened = 0;
  /** Names of the ports to which connections were opened. */
  readonly asked = new Set<string | undefined>();
  /** Id of the replica that is tried first. */
  favourite: string | undefined;
  #turn = 0;

  choose({ service, preferred, except }: Wanted): Backend | undefined {
    const fit = [...this.replicas.values()].filter(
      (one) => one.service === service && except?.has(one.id) !== true,
    );
    this.#turn += 1;
    return fit.find(({ id }) => id === (preferred ?? this.favourite)) ?? fit[this.#turn % fit.length];
  }

  async open({ id }: Backend, name: string | undefined): Promise<net.Socket> {
    this.asked.add(name);
    const port = this.replicas.get(id)?.port ?? 0;
    const socket = await openPooled({ port, host: '127.0.0.1' });
    this.opened += 1;
    return socket;
  }

  begin({ id }: Backend): (outcome: 'served' | 'failed') => void {
    return (outcome) => void this.outcomes.push(`${id} ${outcome}`);
  }
}

export class Rig {
  readonly table = new NetworkTable();
  readonly backends = new TestBackends();
  readonly answered: Answered[] = [];
  /** Connections of clients that are open now, by service. */
  readonly connections: Record<string, number> = {};
  readonly front: HttpFront;
  readonly #secrets = new Map<string, string>();
  readonly #secretListeners = new Set<() => void>();
  #version = 0;
  #rows: NetworkRows = {};
  http = 0;
  https = 0;

  constructor() {
    this.front = new HttpFront({
      table: this.table,
      backends: this.backends,
      secrets: {
        get: (name) => {
          const value = this.#secrets.get(name);
          return value === undefined ? undefined : Buffer.from(value);
        },
        onChange: (listener) => {
          this.#secretListeners.add(listener);
          return () => this.#secretListeners.delete(listener);
        },
      },
      observer: {
        answered: (one) => void this.answered.push(one),
        opened: (service) => {
          this.connections[service] = (this.connections[service] ?? 0) + 1;
          return () => void (this.connections[service] = (this.connections[service] ?? 0) - 1);
        },
      },
      ports: tcpPorts(() => {}),
      log: () => {},
    });
  }

  async listen(): Promise<this> {
    const [httpPort = 0, httpsPort = 0] = await freePorts(2);
    [this.http, this.https] = [httpPort, httpsPort];
    this.front.listen({ http: httpPort, https: httpsPort, isExposed: false });
    onTestFinished(() => this.front.close());
    return this;
  }

  set(rows: NetworkRows): void {
    this.#version += 1;
    this.#rows = { ...this.#rows, ...rows };
    this.table.update('node', {
      version: { epoch: 0, term: 1, version: this.#version },
      complete: true,
      rows: this.#rows,
    });
  }

  /** A route for every host, without TLS, unless `spec` says otherwise. */
  route(spec: Partial<RouteSpec>, name = `route-${this.#version}`): void {
    this.set({ [`route/${name}`]: { path: '/', tls: 'off', ...spec } satisfies NetworkRowOf['route'] });
  }

  setSecret(name: string, value: string): void {
    this.#secrets.set(name, value);
    for (const listener of this.#secretListeners) listener();
  }

  /** A replica at `port`, which may be closed. */
  add(service: string, port: number): string {
    const index = this.backends.replicas.size;
    const id = `${service}-${index}`;
    this.backends.replicas.set(id, { id, service, index, revision: 1, node: 'node', port });
    return id;
  }

  /** Starts a replica that answers with `listener`. */
  async serve(
    service: string,
    listener: (request: IncomingMessage, response: http.ServerResponse) => unknown,
  ): Promise<http.Server> {
    const server = http.createServer((request, response) => void listener(request, response));
    this.add(service, await listening(server));
    return server;
  }

  /** A replica that says what it likes. */
  async serveRaw(service: string, listener: (socket: net.Socket) => void): Promise<void> {
    this.add(service, await listening(net.createServer(listener)));
  }

  /** A port that is published for `service`. */
  async publish(service: string, host?: string): Promise<number> {
    return listening(
      net.createServer({ allowHalfOpen: true }, (socket) =>
        this.front.take(socket, { service, port: 'http' }),
      ),
      host,
    );
  }

  ask(path: string, options: AskOptions = {}): Promise<Answer> {
    return ask(this.http, path, options);
  }
}

export const startRig = (): Promise<Rig> => new Rig().listen();

export async function listening(server: net.Server, host = '127.0.0.1'): Promise<number> {
  await new Promise<void>((resolve) => {
    server.listen({ port: 0, host }, resolve);
  });
  onTestFinished(() => void server.close());
  if (server instanceof http.Server) onTestFinished(() => server.closeAllConnections());
  return (server.address() as AddressInfo).port;
}

/** Responds with the request's headers and URL, for {@link echoed}. */
export const echo = ({ headers, url }: IncomingMessage, response: http.ServerResponse): void =>
  void response.end(JSON.stringify({ ...headers, url }));

export const echoed = async (answer: Promise<Answer>): Promise<unknown> => JSON.parse((await answer).body);

export interface AskOptions extends http.RequestOptions {
  readonly body?: string | Buffer;
}

export interface Answer {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: string;
}

export async function ask(
  port: number,
  path: string,
  { body, ...options }: AskOptions = {},
): Promise<Answer> {
  const request = http.request({ host: '127.0.0.1', port, path, agent: false, ...options });
  const response = new Promise<IncomingMessage>((resolve, reject) => {
    request.once('response', resolve);
    request.once('error', reject);
  });
  request.end(body);
  const answer = await response;
  return { status: answer.statusCode ?? 0, headers: answer.headers, body: await text(answer) };
}

/** Sends `bytes` as they are and nothing more, and resolves with all that comes until the other side ends. */
export async function exchangeRaw(port: number, bytes: string): Promise<string> {
  const socket = net.connect({ port, host: '127.0.0.1', allowHalfOpen: true });
  socket.end(bytes, 'latin1');
  const all = await text(socket);
  socket.destroy();
  return all;
}
