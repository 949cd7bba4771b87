// The servers that the samples use: git, a registry, and a receiver of alerts and telemetry. A stored cluster has their addresses, so these are fixed.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { Registry } from '../agent/containers/registry.ts';
import { host } from './home.ts';
import { eventually } from './installed.ts';

const ports = { receiver: 16_070, git: 16_071, registry: 16_072 };

export const receiverUrl = `http://${host}:${ports.receiver}`;
export const gitUrl = `git://${host}:${ports.git}`;
export const registryImage = `127.0.0.1:${ports.registry}/public/tool:1`;

export class Servers {
  readonly #bodies = new Map<string, readonly string[]>();
  readonly #closers: (() => Promise<unknown>)[] = [];
  #registry: Registry | undefined;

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

  /** Gives `registryImage` the files of `tar`. Earlier images stay, under their digests. */
  async publish(tar: string): Promise<void> {
    if (this.#registry !== undefined) return this.#registry.moveTag(tar);
    this.#registry = await Registry.open(tar, {}, ports.registry);
    this.#registry.asksForLogin = false;
  }

  /** Of the requests that the receiver got. */
  bodiesAt(path: string): readonly string[] {
    return this.#bodies.get(path) ?? [];
  }

  forget(path: string): void {
    this.#bodies.delete(path);
  }

  async stop(): Promise<void> {
    this.#registry?.close();
    this.#registry = undefined;
    await Promise.all(this.#closers.splice(0).map((close) => close()));
  }
}
