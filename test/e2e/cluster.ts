// A real cluster for end-to-end tests and benchmarks: built peers and agents as processes, in a temporary folder.
// Owns: the folder, the processes, and the services that the agents leave behind; `stop` ends all of them.
//
// E1. Nothing sleeps: every wait is on a condition, and a wait that fails shows the end of every log.
// E2. Only processes that this cluster (or its agents) started are ever signalled.

import { mkdtempSync, mkdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { present } from '../../src/lib/assert.ts';
import type { Security } from '../../src/lib/endpoint.ts';
import { messageOf } from '../../src/lib/errors.ts';
import type { Assignment, Node, OrionObject, Service } from '../../src/model/objects.ts';
import type { Health } from '../../src/model/services/health.ts';
import type { ClusterView } from '../../src/server/peer/control-plane.ts';
import { makeAgent } from './agent.ts';
import { request, type Answer } from './http.ts';
import { killHard, killProxy, pidsWritingBelow, removeTestDirectory } from './leftovers.ts';
import { configFileOf, configOf, makePeer, type Peer } from './peer.ts';
import { freePorts } from './ports.ts';
import { raisePriority } from './priority.ts';
import { mainFile, type Program } from './program.ts';
import { until } from './until.ts';

export interface ClusterOptions {
  /** Default 3. */
  readonly peers?: number;
  /** Loopback addresses of the peers. Default: 127.0.0.1 for all. */
  readonly hosts?: readonly string[];
  /** Default 1. */
  readonly agents?: number;
  /** Further arguments of `orion agent start`. */
  readonly agentArgs?: readonly string[];
  /** The `orion` that its peers and agents run. Default: the one built from this repository. */
  readonly mainFile?: string;
  /** Further tables of cluster.toml. */
  readonly moreConfig?: string;
  /** Called before anything is written to the directories of its members. */
  readonly prepare?: (cluster: Cluster) => void;
}

/** A service's manifest entry that runs `script` (an ES module given as text) under node. */
export interface ScriptService {
  readonly name: string;
  readonly script: string;
  readonly replicas?: number;
  readonly ports?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  readonly files?: readonly { readonly setting?: string; readonly secret?: string; readonly path: string }[];
  readonly health?: Health;
  /** Further fields of the manifest. */
  readonly more?: object;
}

interface List<T> {
  readonly items: readonly T[];
  readonly resourceVersion: string;
}

export class Cluster {
  /** Its temporary folder: cluster.toml, one folder a member, `logs/`. */
  readonly directory: string;
  readonly configFile: string;
  readonly peers: Peer[];
  readonly agents: Program[] = [];
  /** Of a locked cluster (locked.ts). */
  security: Security | undefined;
  /** Called by `stop` once every process has ended, before the folder is removed. */
  readonly closers: (() => void)[] = [];
  /** Asked first: a peer without a majority takes seconds to refuse. */
  #answeredLast: Peer | undefined;

  /** Of members that were made elsewhere; `folder` and its `cluster.toml` are there. */
  constructor(directory: string, peers: Peer[]) {
    this.directory = directory;
    this.configFile = join(directory, 'cluster.toml');
    this.peers = peers;
  }

  /** Starts everything and resolves once every peer and every node is ready. */
  static async start(options: ClusterOptions = {}): Promise<Cluster> {
    const cluster = await Cluster.create(options);
    try {
      await cluster.startAll();
      return cluster;
    } catch (error) {
      await cluster.stop();
      throw error;
    }
  }

  /** What {@link create} wrote, started; resolves once every peer and every node is ready. */
  async startAll(): Promise<void> {
    for (const peer of this.peers) peer.start();
    for (const agent of this.agents) agent.start();
    await this.ready();
  }

  /** Writes the folder and the configuration; nothing runs yet. */
  static async create(options: ClusterOptions = {}): Promise<Cluster> {
    const directory = mkdtempSync(join(tmpdir(), 'orion-e2e-'));
    mkdirSync(join(directory, 'logs'));
    const count = options.peers ?? 3;
    const ports = await freePorts(count * 2);
    const peers = Array.from({ length: count }, (_, i) =>
      makePeer({
        directory,
        id: `peer-${i + 1}`,
        ports: [ports[i * 2], ports[i * 2 + 1]],
        join: [],
        host: options.hosts?.[i] ?? '127.0.0.1',
      }),
    );
    const cluster = new Cluster(directory, peers);
    writeFileSync(cluster.configFile, configOf(peers) + (options.moreConfig ?? ''));
    for (let i = 0; i < (options.agents ?? 1); i += 1) cluster.addAgent({}, options.agentArgs);
    for (const program of [...peers, ...cluster.agents]) program.mainFile = options.mainFile ?? mainFile;
    options.prepare?.(cluster);
    return cluster;
  }

  /** One more agent, `node-N`, with `labels`; not started. */
  addAgent(labels: Readonly<Record<string, string>> = {}, more: readonly string[] = []): Program {
    const id = `node-${this.agents.length + 1}`;
    const agent = makeAgent({ directory: this.directory, id, peers: this.peerUrls(), labels, more });
    this.agents.push(agent);
    return agent;
  }

  /** One more peer, with an empty disk, that joins; not started, and not added to the cluster. */
  async addPeer(): Promise<Peer> {
    const id = `peer-${this.peers.length + 1}`;
    const peer = makePeer({
      directory: this.directory,
      id,
      ports: await freePorts(2),
      join: this.peerUrls(),
    });
    this.peers.push(peer);
    writeFileSync(configFileOf(this.directory, id), configOf(this.peers));
    return peer;
  }

  peerUrls(): string[] {
    return this.peers.map((peer) => peer.api);
  }

  /** Resolves once every running peer is ready and the node of every running agent is. */
  async ready(): Promise<void> {
    for (const peer of this.peers.filter((peer) => peer.running)) {
      await this.until(`${peer.id} is ready`, async () => {
        const answer = await this.#ask(peer, '/ready');
        if (answer.status === 200) return true;
        throw new Error(JSON.stringify(answer.body));
      });
    }
    for (const agent of this.agents.filter((agent) => agent.running)) {
      await this.until(`${agent.id} is a ready node`, async () => {
        const { body } = await this.get<Node>(`/api/nodes/${agent.id}`);
        if (body.status.state === 'ready') return true;
        throw new Error(`its state is ${body.status.state}`);
      });
    }
  }

  /** Waits for the highest feature level. A cluster of the previous release gets it once all its programs are replaced. */
  async atHighestLevel(): Promise<void> {
    await this.until('the highest level is active', async () => {
      const { level } = (await this.get<ClusterView>('/api/cluster')).body;
      return level !== undefined && level.active === level.supported;
    });
    const current = new Set(
      this.agents.filter((one) => one.running && one.mainFile === mainFile).map(({ id }) => id),
    );
    await this.until('the agents have registered at that level', async () =>
      (await this.list<Node>('nodes'))
        .filter(({ metadata, status }) => current.has(metadata.name) && status.state === 'ready')
        .every(({ status }) => status.git !== undefined),
    );
  }

  /** As {@link until}, with the end of every log in the error. */
  async until<T>(
    what: string,
    probe: () => Promise<T | undefined | false> | T | undefined | false,
    timeoutMs?: number,
  ): Promise<T> {
    try {
      return await until(what, probe, timeoutMs);
    } catch (error) {
      throw new Error(`${messageOf(error)}\n${this.logs()}`, { cause: error });
    }
  }

  /** The running peer that a majority of peers names as leader of the newest term. */
  async leader(): Promise<Peer> {
    return this.until('a leader is known to a majority', async () => {
      const views = await Promise.all(this.#running().map((peer) => this.clusterView(peer)));
      const term = Math.max(...views.map((view) => view.term));
      const votes = views.filter((view) => view.term === term && view.leader !== null);
      const named = this.peers.find((peer) => peer.running && peer.id === votes[0]?.leader);
      if (named !== undefined && votes.length * 2 > this.peers.length) return named;
      throw new Error(
        views.map((view) => `${view.self}: term ${view.term}, leader ${view.leader}`).join('; '),
      );
    });
  }

  async followers(): Promise<Peer[]> {
    const leader = await this.leader();
    return this.#running().filter((peer) => peer !== leader);
  }

  async clusterView(peer: Peer): Promise<ClusterView> {
    return (await this.#ask<ClusterView>(peer, '/api/cluster')).body;
  }

  /** GET from the first running peer that answers 200; throws with the last answer when none does. */
  async get<T>(path: string): Promise<Answer<T>> {
    let last = 'no peer runs';
    const isFirst = (peer: Peer): number => Number(peer === this.#answeredLast);
    for (const peer of this.#running().toSorted((a, b) => isFirst(b) - isFirst(a))) {
      try {
        const answer = await this.#ask<T>(peer, path);
        this.#answeredLast = answer.status === 200 ? peer : undefined;
        if (answer.status === 200) return answer;
        last = `${peer.id} answered ${answer.status} ${JSON.stringify(answer.body)}`;
      } catch (error) {
        last = `${peer.id}: ${messageOf(error)}`;
      }
    }
    throw new Error(`GET ${path}: ${last}`);
  }

  async list<T extends OrionObject>(resource: string): Promise<readonly T[]> {
    return (await this.get<List<T>>(`/api/${resource}`)).body.items;
  }

  /** Assignments of `service` that were last reported running, by replica index. */
  async running(service: string): Promise<readonly Assignment[]> {
    const all = await this.list<Assignment>('assignments');
    return all
      .filter((one) => one.spec.service === service && one.status.state === 'running')
      .sort((a, b) => a.spec.index - b.spec.index);
  }

  /** Waits until exactly `replicas` of `service` run and its status says the same. */
  async untilRuns(service: string, replicas: number, timeoutMs?: number): Promise<readonly Assignment[]> {
    return this.until(
      `${service} runs ${replicas} times`,
      async () => {
        const running = await this.running(service);
        const { status } = (await this.get<Service>(`/api/services/${service}`)).body;
        if (running.length === replicas && status.ready === replicas) return running;
        throw new Error(`${running.length} run; status ${JSON.stringify(status)}`);
      },
      timeoutMs,
    );
  }

  /** A manifest, as JSON text, of services that run the given scripts from files in this cluster's folder. */
  manifest(owner: string, services: readonly ScriptService[]): object {
    return {
      apiVersion: 'orion/v1',
      kind: 'Config',
      metadata: { name: owner },
      spec: { services: services.map((service) => this.#scriptService(service)) },
    };
  }

  #scriptService(service: ScriptService): object {
    const path = join(this.directory, 'services', service.name);
    mkdirSync(path, { recursive: true });
    writeFileSync(join(path, 'main.mjs'), service.script);
    return {
      name: service.name,
      path,
      runtime: 'node',
      entry: 'main.mjs',
      replicas: service.replicas ?? 1,
      ports: (service.ports ?? []).map((name) => ({ name })),
      env: service.env ?? {},
      files: service.files ?? [],
      ...(service.health !== undefined && { health: service.health }),
      ...service.more,
    };
  }

  /** Pids of service processes that agents of this cluster (or the one given) started and that live. */
  servicePids(agent?: Program): number[] {
    return (agent === undefined ? this.agents : [agent]).flatMap((one) => pidsWritingBelow(one.dataDir));
  }

  /** The end of every member's log, for an error message. */
  logs(): string {
    const members: readonly Program[] = [...this.peers, ...this.agents];
    return members.map((one) => `--- ${one.id}\n${one.logTail()}`).join('\n');
  }

  /** Kills every process of this cluster, services included, and removes its folder. */
  async stop(): Promise<void> {
    await Promise.all(this.agents.map((agent) => agent.kill()));
    await Promise.all(this.peers.map((peer) => peer.kill()));
    await until('no service is left', () => {
      const pids = this.servicePids();
      for (const pid of pids) killHard(pid);
      return pids.length === 0;
    });
    for (const { dataDir } of this.agents) killProxy(dataDir);
    for (const close of this.closers.splice(0)) close();
    await removeTestDirectory(this.directory);
  }

  /** The peer called `id`. */
  peer(id: string): Peer {
    return present(
      this.peers.find((peer) => peer.id === id),
      `${id} is a peer of this cluster`,
    );
  }

  async #ask<T>(peer: Peer, path: string): Promise<Answer<T>> {
    const answer = await request<T>(`${peer.api}${path}`, { security: this.security });
    // Not before it responds: its start would take the CPU from the leaders of other clusters.
    if (peer.running) raisePriority(peer.pid);
    return answer;
  }

  #running(): readonly Peer[] {
    return this.peers.filter((peer) => peer.running);
  }
}
