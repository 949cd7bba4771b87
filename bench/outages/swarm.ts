// Three managers of Docker Swarm. A write creates a config.
// Each daemon has its own mounts, so that it finds no Docker or containerd of this machine and leaves no files there. Its API gives
// root access, and so listens only on a socket in the private directory of the run.

import { writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { present } from '../../src/lib/assert.ts';
import { Connections, type Reply, type Request } from '../../test/chaos/http.ts';
import type { Host } from '../../test/chaos/network/network.ts';
import { until } from '../../test/e2e/until.ts';
import { bodyOf, type Server, ServerProcess, type System } from './system.ts';

const startMs = 120_000;

const isolation = `
for folder in /run /opt /var/lib; do mount -t tmpfs tmpfs $folder; done
mount --bind -o ro /proc/sys/kernel /proc/sys/kernel
exec "$@"`;

class Manager extends Connections implements Server {
  readonly process: ServerProcess;
  readonly #socketFile: string;

  constructor(host: Host, directory: string) {
    super();
    const base = join(directory, host.name);
    this.#socketFile = `${base}.sock`;
    const config = {
      hosts: [`unix://${this.#socketFile}`],
      'data-root': base,
      'deprecated-key-path': `${base}-key.json`,
      'storage-driver': 'vfs',
      bridge: 'none',
      iptables: false,
    };
    writeFileSync(`${base}.json`, JSON.stringify(config));
    const isolated = ['unshare', '--mount', 'sh', '-ec', isolation, 'sh'];
    this.process = new ServerProcess(host, directory, [...isolated, 'dockerd', `--config-file=${base}.json`]);
  }

  override createConnection(): Socket {
    return connect(this.#socketFile);
  }

  write(key: string, timeoutMs: number): Promise<Reply> {
    return this.#ask({
      method: 'POST',
      path: '/configs/create',
      body: { Name: key, Data: btoa(key) },
      timeoutMs,
    });
  }

  async leads(): Promise<boolean> {
    const nodes = await this.get<{ ManagerStatus?: { Leader?: boolean; Addr: string } }[]>('/nodes');
    return nodes.some(({ ManagerStatus: status }) => status?.Leader === true && status.Addr === this.address);
  }

  get address(): string {
    return `${this.process.host.address}:2377`;
  }

  get<T>(path: string): Promise<T> {
    return bodyOf(this.#ask({ path }));
  }

  async enter(how: 'init' | 'join', fields: object = {}): Promise<void> {
    await until('dockerd answers', () => this.get<object>('/version'), startMs);
    const body = { ListenAddr: this.address, AdvertiseAddr: this.address, ...fields };
    await bodyOf(this.#ask({ method: 'POST', path: `/swarm/${how}`, body, timeoutMs: startMs }));
  }

  #ask(request: Request): Promise<Reply> {
    return this.send('http://localhost', request);
  }
}

export const swarm: System = {
  name: 'Swarm',
  async start(hosts, directory) {
    const managers = hosts.map((host) => new Manager(host, directory));
    const first = present(managers[0], 'there are hosts');
    await first.enter('init');
    const { JoinTokens } = await first.get<{ JoinTokens: { Manager: string } }>('/swarm');
    for (const manager of managers.slice(1)) {
      await manager.enter('join', { RemoteAddrs: [first.address], JoinToken: JoinTokens.Manager });
    }
    return managers;
  },
};
