// An API on a real socket, and clients that send it raw text. Both end with the test.

import { connect, type AddressInfo, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';
import type { LogSource } from '../../src/protocol/agent/logs.ts';
import type { Api } from '../../src/server/api/api.ts';
import { type ServingLimits, servingLimits } from '../../src/server/api/limits.ts';
import { FakeControlPlane } from './fake-control-plane.ts';
import { serviceRow } from './fake-rows.ts';
import { buildTestApi, type TestApiOptions } from './rig.ts';

export interface Served {
  readonly api: Api;
  readonly peer: FakeControlPlane;
  readonly port: number;
  /** Streams of logs that were opened and not closed. */
  readonly logs: { open: number };
}

export async function serve(
  bounds: Partial<ServingLimits> = {},
  more: Partial<TestApiOptions> = {},
): Promise<Served> {
  const peer = new FakeControlPlane();
  peer.write({ after: serviceRow('hello', 1) });
  const logs = { open: 0 };
  const source: LogSource = {
    open: () => {
      logs.open += 1;
      return () => (logs.open -= 1);
    },
  };
  const api = buildTestApi({
    controlPlane: peer,
    logs: source,
    bounds: { ...servingLimits, ...bounds },
    ...more,
  });
  await api.app.listen({ port: 0, host: '127.0.0.1' });
  onTestFinished(() => api.app.close());
  return { api, peer, port: (api.app.server.address() as AddressInfo).port, logs };
}

/** A connection, and all that it heard. */
export class Client {
  readonly socket: Socket;
  heard = '';
  ended = false;
  #wake: () => void = () => undefined;

  constructor(port: number, from = '127.0.0.1') {
    this.socket = connect({ port, host: '127.0.0.1', localAddress: from });
    this.socket.on('data', (data: Buffer) => this.#note(() => (this.heard += data.toString())));
    this.socket.on('close', () => this.#note(() => (this.ended = true)));
    this.socket.on('error', () => undefined);
    onTestFinished(() => void this.socket.destroy());
  }

  #note(what: () => void): void {
    what();
    this.#wake();
  }

  async until(condition: () => boolean): Promise<void> {
    while (!condition()) await new Promise<void>((resolve) => (this.#wake = resolve));
  }

  send(text: string): this {
    this.socket.write(text);
    return this;
  }

  get(path: string): this {
    return this.send(`GET ${path} HTTP/1.1\r\nhost: localhost\r\n\r\n`);
  }

  /** The next whole answer: its status, and the code of a problem. */
  async answer(): Promise<{ status: number; head: string; body: string; code: string | undefined }> {
    await this.until(() => this.ended || this.#length() !== undefined);
    const length = this.#length() ?? this.heard.length;
    const [head = '', body = ''] = this.heard.slice(0, length).split('\r\n\r\n');
    this.heard = this.heard.slice(length);
    const { code } = (body === '' ? {} : JSON.parse(body)) as { code?: string };
    return { status: Number(head.split(' ')[1]), head: head.toLowerCase(), body, code };
  }

  /** Of the first answer that was heard whole. */
  #length(): number | undefined {
    const end = this.heard.indexOf('\r\n\r\n');
    if (end < 0) return undefined;
    const body = Number(/content-length: (\d+)/i.exec(this.heard.slice(0, end))?.[1] ?? 0);
    return this.heard.length < end + 4 + body ? undefined : end + 4 + body;
  }
}
