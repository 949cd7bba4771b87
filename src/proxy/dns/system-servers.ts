// The machine's DNS servers, from /etc/resolv.conf.
//
// If that names systemd-resolved, its upstream servers are used instead: it may forward to this server, which would be a loop.

import { readFileSync, statSync } from 'node:fs';
import { isIP } from 'node:net';

export interface ServerAddress {
  readonly host: string;
  readonly port: number;
}

/** As many as the C library uses. */
const serversMax = 3;

const resolvedHost = '127.0.0.53';

interface SystemServersOptions {
  /** This server's own address, which may be listed there, too. */
  readonly except: string;
  readonly path?: string;
  /** Where systemd-resolved lists its servers. */
  readonly resolvedPath?: string;
}

export class SystemServers {
  readonly #system: ServerFile;
  readonly #resolved: ServerFile;
  readonly #except: string;

  constructor({
    except,
    path = '/etc/resolv.conf',
    resolvedPath = '/run/systemd/resolve/resolv.conf',
  }: SystemServersOptions) {
    this.#system = new ServerFile(path);
    this.#resolved = new ServerFile(resolvedPath);
    this.#except = except;
  }

  get current(): readonly ServerAddress[] {
    // Without any, the C library uses localhost.
    const system = this.#system.hosts.length === 0 ? ['127.0.0.1'] : this.#system.hosts;
    const hosts = system.flatMap((host) =>
      host === resolvedHost && this.#resolved.hosts.length > 0 ? this.#resolved.hosts : [host],
    );
    return hosts
      .filter((host) => host !== this.#except)
      .slice(0, serversMax)
      .map((host) => ({ host, port: 53 }));
  }
}

class ServerFile {
  readonly #path: string;
  #seen = '';
  #hosts: readonly string[] = [];

  constructor(path: string) {
    this.#path = path;
  }

  /** Read again when it has changed. */
  get hosts(): readonly string[] {
    const { ino, size, mtimeMs } = statSync(this.#path, { throwIfNoEntry: false }) ?? {};
    const seen = `${ino} ${size} ${mtimeMs}`;
    if (seen !== this.#seen) {
      this.#hosts = ino === undefined ? [] : hostsIn(readFileSync(this.#path, 'utf8'));
      this.#seen = seen;
    }
    return this.#hosts;
  }
}

const hostsIn = (text: string): readonly string[] =>
  text.split('\n').flatMap((line) => {
    const [, host = ''] = /^\s*nameserver\s+(\S+)/.exec(line) ?? [];
    return isIP(host) === 0 ? [] : [host];
  });
