// The servers that the samples use: git, and a receiver of alerts and telemetry. A stored cluster has their addresses, so these are fixed.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { host } from './home.ts';
import { eventually } from './installed.ts';

const ports = { receiver: 16_070, git: 16_071 };

export const receiverUrl = `http://${host}:${ports.receiver}`;
export const gitUrl = `git://${host}:${ports.git}`;

export class Servers {
  readonly #bodies = new Map<string, readonly string[]>();
  readonly #closers: (() => Promise<unknown>)[] = [];

  /** `repositories`: the directory that git serves. */
  async start(repositories: string): Promise<void> {
    const receiver = createServer((request, response) => {
      const keep = (body: Buffer): void => {
        const { url = '', headers } = request;
        const text = String(headers['content-encoding'] === 'gzip' ? gunzipSync(body) : body);
        this.#bodies.set(url, [...this.bodiesAt(url), text]);
        response.end('{}');
      };
      buffer(request).then(keep, () => response.destroy());
    });
    await once(receiver.listen(ports.receiver, host), 'listening');
    this.#closers.push(() => {
      receiver.close().closeAllConnections();
      return once(receiver, 'close');
    });

    mkdirSync(repositories, { recursive: true });
    // `git daemon` would run it as a child, which outlives a kill.
    const program = join(execFileSync('git', ['--exec-path'], { encoding: 'utf8' }).trim(), 'git-daemon');
    const where = [`--listen=${host}`, `--port=${ports.git}`, `--base-path=${repositories}`];
    const daemon = spawn(program, [...where, '--reuseaddr', '--export-all'], { stdio: 'ignore' });
    const exited = once(daemon, 'exit');
    this.#closers.push(() => {
      daemon.kill();
      return exited;
    });
    await eventually('git listens', () => {
      const socket = connect(ports.git, host);
      return once(socket, 'connect').finally(() => socket.destroy());
    });
  }

  /** Of the requests that the receiver got. */
  bodiesAt(path: string): readonly string[] {
    return this.#bodies.get(path) ?? [];
  }

  forget(path: string): void {
    this.#bodies.delete(path);
  }

  async stop(): Promise<void> {
    await Promise.all(this.#closers.splice(0).map((close) => close()));
  }
}
