// A replicated store with three servers, as the benchmarks of outages see it, and the process of one server.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import type { Reply } from '../../test/chaos/http.ts';
import type { Host } from '../../test/chaos/network/network.ts';

export interface Server {
  readonly process: ServerProcess;
  /** Writes a new key, with one request. */
  write(key: string, timeoutMs: number): Promise<Reply>;
  /** May throw while the server is not ready. */
  leads(): Promise<boolean>;
}

export interface System {
  readonly name: string;
  /** Starts one server on each host. They end with the network of the hosts. */
  start(hosts: readonly Host[], directory: string): Promise<readonly Server[]>;
}

export const isSuccess = ({ status }: Reply): boolean => status >= 200 && status < 300;

export async function bodyOf<T>(sent: Promise<Reply>): Promise<T> {
  const reply = await sent;
  if (!isSuccess(reply)) throw new Error(`${reply.attempt.url}: ${reply.status} ${reply.text}`);
  return JSON.parse(reply.text || '{}') as T;
}

export class ServerProcess {
  readonly host: Host;
  readonly #command: readonly string[];
  readonly #logFile: string;
  #child: ChildProcess;

  constructor(host: Host, directory: string, command: readonly string[]) {
    this.host = host;
    this.#command = [...host.prefix, ...command];
    this.#logFile = `${directory}/${host.name}.log`;
    this.#child = this.#spawn();
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  async restart(): Promise<void> {
    if (this.#child.kill('SIGKILL')) await once(this.#child, 'exit');
    this.#child = this.#spawn();
  }

  #spawn(): ChildProcess {
    const [program = '', ...args] = this.#command;
    const log = openSync(this.#logFile, 'a');
    const child = spawn(program, args, { stdio: ['ignore', log, log], detached: true });
    closeSync(log);
    return child;
  }
}
