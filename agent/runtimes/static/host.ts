// Starts a host, the process that serves many static sites (host-main.ts), and hands sites to it.
//
// A host outlives the agent, but only the agent that started it adds sites. So it needs no address, and new replicas always run
// the agent's own build.

import { type ChildProcess, spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { helperPath } from '../../../src/platform/helper-programs.ts';
import { commandAs, type SystemUser } from '../../users/users.ts';
import type { ServedSite } from './site-server.ts';

/** Each is sent once for each site. */
export type FromHost = 'received' | 'ended';

/** Responses are streamed, so Node needs little memory. */
export const siteNode: readonly string[] = [process.execPath, '--max-semi-space-size=1'];

/** A host that does not confirm a site in this time is killed, which restarts its replicas. */
const confirmMs = 30_000;

export class Host {
  readonly #child: ChildProcess;
  /** Oldest first. */
  readonly #unconfirmed: { readonly channel: Socket; readonly timer: NodeJS.Timeout }[] = [];
  #sites = 0;

  constructor(user: SystemUser | undefined) {
    const [file = '', ...args] = commandAs(user, [...siteNode, helperPath('staticHost')]);
    this.#child = spawn(file, args, {
      cwd: '/',
      env: {},
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
      detached: true,
    });
    this.#child.on('message', (message) => this.#onMessage(message as FromHost));
    this.#child.on('error', () => this.#failUnconfirmed()).on('exit', () => this.#failUnconfirmed());
    this.#child.unref();
    this.#child.channel?.unref();
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  get acceptsSites(): boolean {
    return this.#child.connected && this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** Takes ownership of `channel`, the socket to the replica's placeholder. */
  add(site: ServedSite, channel: Socket): void {
    this.#child.send(site, channel, { keepOpen: true });
    this.#sites += 1;
    const timer = setTimeout(() => this.#child.kill('SIGKILL'), confirmMs).unref();
    this.#unconfirmed.push({ channel, timer });
  }

  #onMessage(message: FromHost): void {
    if (message === 'received') return this.#closeOldest();
    this.#sites -= 1;
    if (this.#sites === 0 && this.#child.connected) this.#child.disconnect();
  }

  /** Closes the agent's copy of a channel. */
  #closeOldest(): void {
    const oldest = this.#unconfirmed.shift();
    clearTimeout(oldest?.timer);
    oldest?.channel.destroy();
  }

  #failUnconfirmed(): void {
    while (this.#unconfirmed.length > 0) this.#closeOldest();
  }
}
