// Leads all HTTP requests of this process to a server in memory. The client and the server still use their whole HTTP stacks.

import { Agent, type Server } from 'node:http';
import { Duplex } from 'node:stream';
import { replace } from './virtual-globals.ts';

/** One end of a connection, with as much of a socket as Node's HTTP uses. */
class MemorySocket extends Duplex {
  readonly remoteAddress = '127.0.0.1';
  other: MemorySocket | undefined;

  readonly setTimeout = (): this => this;
  readonly setNoDelay = (): this => this;
  readonly setKeepAlive = (): this => this;
  readonly ref = (): this => this;
  readonly unref = (): this => this;

  override _read(): void {}

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    process.nextTick(() => (this.other?.push(chunk), done()));
  }

  override _final(done: () => void): void {
    this.other?.push(null);
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    const { other } = this;
    setImmediate(() => other?.destroy());
    done(error);
  }
}

export class Connections {
  /** Undefined: connections are refused. */
  #server: Server | undefined;
  readonly #open = new Set<MemorySocket>();
  readonly #restore = replace(Agent.prototype, 'createConnection', () => this.#connect());

  /** Breaks the connections to the former server. */
  leadTo(server: Server | undefined): void {
    for (const socket of this.#open) socket.destroy();
    this.#server = server;
  }

  close(): void {
    this.leadTo(undefined);
    this.#restore();
  }

  #connect(): MemorySocket {
    const [near, far] = [new MemorySocket(), new MemorySocket()];
    if (this.#server === undefined) {
      const refusal = Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' });
      setImmediate(() => near.destroy(refusal));
      return near;
    }
    [near.other, far.other] = [far, near];
    this.#open.add(near.once('close', () => this.#open.delete(near)));
    this.#server.emit('connection', far);
    return near;
  }
}
