// A secure cluster that a release sets up for its samples (samples/list.ts), with the machines and servers around it.

import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { OrionClient } from '../../src/client/index.ts';
import { present } from '../../src/lib/assert.ts';
import type { TestEngine } from '../agent/containers/engine.ts';
import { type Build, currentBuild, previousRelease, type Release } from './build.ts';
import { home, host } from './home.ts';
import {
  type Access,
  accessTo,
  clientFor,
  eventually,
  invitationIn,
  Machine,
  orionOf,
  send,
} from './installed.ts';
import { Servers } from './servers.ts';

interface RouteRequest {
  readonly path?: string;
  readonly auth?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

const plugin = '\n[[plugin]]\nname = "sink"\ncommand = ["sh", "-c", "cat > /dev/null"]\n';

const exists = ({ directory }: Machine): boolean => existsSync(directory);

export class Site {
  readonly root: string;
  readonly release: Release;
  readonly engine: TestEngine | undefined;
  readonly servers = new Servers();
  readonly first: Machine;
  /** It has only an agent, and is gone before the upgrade. */
  readonly lost: Machine;
  /** The only machine of another cluster. */
  readonly cabin: Machine;
  /** Each has a peer and an agent. They share one proxy. */
  machines: readonly Machine[];
  /** Verify the certificates of routes. A stored cluster has none, since its certificates may have expired. */
  routeAuthorities: string[] | undefined;
  #httpsPort = 443;
  #isMigrated = false;
  #client: OrionClient | undefined;

  constructor(root: string, release: Release, engine?: TestEngine) {
    this.root = root;
    this.release = release;
    this.engine = engine;
    const machine = (number: number): Machine =>
      new Machine({
        root,
        id: `pi-${number}`,
        address: `${host}:${16_059 + number}`,
        engine: engine?.socket,
      });
    this.first = machine(1);
    this.machines = [this.first, machine(2), machine(3)];
    this.lost = new Machine({ root, id: 'pi-4' });
    this.cabin = new Machine({ root: this.path('cabin'), id: 'cabin-1', address: `${host}:16065` });
  }

  /** It is kept in the repository, so its files must be small. It has an engine only while the release writes it. */
  get isStored(): boolean {
    return this.root === home.directory;
  }

  get access(): Access {
    return accessTo(this.root, this.machines);
  }

  /** Of this build. */
  get client(): OrionClient {
    return (this.#client ??= clientFor(this.access));
  }

  /** Installs the machines, and starts their units. The proxy takes the default ports, so this needs a network namespace. */
  async install(build: Build): Promise<void> {
    let output = await this.first.start(build, ['init']);
    this.write('recovery.key', present(/\w{7}(-\w{7}){7}/.exec(output)?.[0], 'it prints a recovery key'));
    for (const machine of this.machines.slice(1))
      output = await machine.start(build, ['join', invitationIn(output)]);
    await eventually('all peers vote', async () => {
      const { peers } = await this.client.cluster();
      return peers.filter(({ voter }) => voter).length === this.machines.length;
    });
    await this.stop();
    for (const { directory } of this.machines) appendFileSync(join(directory, 'cluster.toml'), plugin);
    await this.startPeers(build);
    await this.startAgents(build);
  }

  /** Its data needs a migration. */
  get isOlder(): boolean {
    return this.release !== previousRelease;
  }

  /** Makes the first machine, and that of the other cluster, the only peers of their clusters, with data of this build. */
  async migrate(): Promise<void> {
    for (const { directory } of [this.first, this.cabin].filter(exists))
      await this.orion(currentBuild, 'cluster', 'recover', '--yes', '--data-dir', directory);
    this.#isMigrated = true;
  }

  /** A migration leaves one. */
  get peers(): Site['machines'] {
    return this.#isMigrated ? [this.first] : this.machines;
  }

  /** Starts the peers of the machines that exist. */
  async startPeers(build: Build): Promise<void> {
    await this.servers.start(this.path('git'));
    this.machines = this.machines.filter(exists);
    const all = [...this.peers, this.cabin].filter(exists);
    await Promise.all(all.map((machine) => machine.startUnit('peer', build)));
  }

  /** `more`: further arguments. */
  async startAgents(build: Build, more: readonly string[] = [], httpsPort = 443): Promise<void> {
    this.#httpsPort = httpsPort;
    const args = [...more, '--https-port', `${httpsPort}`];
    await Promise.all(this.machines.map((machine) => machine.startUnit('agent', build, args)));
  }

  /** Replicas and the proxy keep running. */
  async stop(): Promise<void> {
    await Promise.all([...this.machines, this.lost, this.cabin].map((machine) => machine.stop()));
    await this.servers.stop();
  }

  path(name: string): string {
    return join(this.root, name);
  }

  read(name: string): string {
    return readFileSync(this.path(name), 'utf8');
  }

  write(name: string, data: string | Buffer): void {
    mkdirSync(dirname(this.path(name)), { recursive: true });
    writeFileSync(this.path(name), data);
  }

  orion(build: Build, ...args: readonly string[]): Promise<string> {
    return orionOf(build, this.root, ...args);
  }

  /** From the API of one peer. */
  async download({ api }: Machine, path: string): Promise<Buffer> {
    const { ca, token } = this.access;
    const headers = { authorization: `Bearer ${token}` };
    // Of the loopback addresses, its certificate names only 127.0.0.1.
    return (await send(api + path, { ca, headers, checkServerIdentity: () => undefined })).body;
  }

  /** Resolves with the body of the proxy's response. */
  async askRoute(name: string, options: RouteRequest = {}, body?: string): Promise<string> {
    const ca = this.routeAuthorities;
    const tls = { servername: name, ca, rejectUnauthorized: ca !== undefined };
    const all = { ...options, ...tls, headers: { ...options.headers, host: name } };
    return String((await send(`https://127.0.0.1:${this.#httpsPort}/`, all, body)).body);
  }

  /**
   * Resolves with name, pid and restarts of each replica, once all that can run are ready. It leaves out those of the protected app,
   * which may restart in an upgrade on a busy machine (docs/operations/upgrading.md).
   */
  untilReplicas(): Promise<readonly string[]> {
    return eventually('all replicas are ready', async () => {
      const services = (await this.client.listAll('services')).items.filter(
        ({ metadata, spec }) =>
          metadata.name !== 'ledger' && (this.engine !== undefined || spec.image === undefined),
      );
      const replicas = (await this.client.listAll('assignments')).items.filter(({ spec }) =>
        services.some(({ metadata }) => metadata.name === spec.service),
      );
      if (
        replicas.length !== services.reduce((sum, { spec }) => sum + spec.replicas, 0) ||
        replicas.some(({ status }) => status.state !== 'running' || status.ready === false)
      ) {
        throw new Error(JSON.stringify(replicas.map(({ metadata, status }) => [metadata.name, status])));
      }
      return replicas
        .filter(({ spec }) => spec.service !== 'diary-web')
        .map(({ metadata, status }) => `${metadata.name}: pid ${status.pid}, ${status.restarts} restarts`);
    });
  }
}
