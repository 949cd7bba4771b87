// Seeded events over services of all runtimes, on real processes: what runs afterwards is exactly what is asked for.

import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { sourceLimits } from '../../agent/sources/limits.ts';
import { present } from '../../src/lib/assert.ts';
import { messageOf } from '../../src/lib/errors.ts';
import { Prng } from '../../src/lib/prng.ts';
import type { Assignment, Event, Node, Service } from '../../src/model/objects.ts';
import { conditionOf } from '../../src/model/services/progress.ts';
import type { TestEngine } from '../agent/containers/engine.ts';
import { makeAgent } from '../e2e/agent.ts';
import { Cluster } from '../e2e/cluster.ts';
import { request } from '../e2e/http.ts';
import { canMountTmpfs, fillUp, mountTmpfs } from '../e2e/mounts.ts';
import { mainFile, type Program } from '../e2e/program.ts';
import { type Copy, copiesOf, doubled } from './copies.ts';
import { Fleet } from './fleet.ts';

/** Events at once; then everything settles. */
const roundEvents = 10;
const replicasMax = 3;
const diskMegabytes = 512;
/** Between two looks for doubled replicas, in milliseconds. */
const lookMs = 200;

export interface EventsReport {
  readonly events: Readonly<Record<string, number>>;
  readonly runtimes: readonly string[];
  readonly looks: number;
  /** Of the agent that lives through all events, after each round. */
  readonly footprints: readonly Footprint[];
  /** Empty when all is well. */
  readonly failures: readonly string[];
}

interface Footprint {
  readonly megabytes: number;
  readonly files: number;
}

const run = promisify(execFile);

export async function runEvents(options: {
  readonly events: number;
  readonly seed: number;
  /** Undefined: without containers. */
  readonly engine: TestEngine | undefined;
  readonly onRound: (events: number) => void;
}): Promise<EventsReport> {
  const cluster = await Cluster.create({ peers: 3, agents: 0 });
  const prefix =
    options.engine === undefined ? [] : ['env', `CONTAINER_HOST=unix://${options.engine.socket}`];
  for (const id of ['node-1', 'node-2']) {
    const agent = makeAgent({ directory: cluster.directory, id, peers: cluster.peerUrls(), prefix });
    mkdirSync(agent.dataDir, { recursive: true, mode: 0o700 });
    if (canMountTmpfs) cluster.closers.push(mountTmpfs(agent.dataDir, diskMegabytes));
    cluster.agents.push(agent);
  }
  try {
    await cluster.startAll();
    await cluster.atHighestLevel();
    return await new World(cluster, options).run();
  } finally {
    await cluster.stop();
  }
}

class World {
  readonly #cluster: Cluster;
  readonly #options: Parameters<typeof runEvents>[0];
  readonly #prng: Prng;
  readonly #failures: string[] = [];
  readonly #counts: Record<string, number> = {};
  /** Copies that ran at once since the fleet last settled, by their description. */
  readonly #overlaps = new Map<string, readonly Copy[]>();
  #fleet: Fleet | undefined;
  #agentIds: ReadonlySet<string> = new Set();
  #looks = 0;

  /** Drawn by weight. */
  readonly #events: readonly (readonly [weight: number, name: string, event: () => Promise<void>])[] = [
    [30, 'replica killed', () => this.#killReplica()],
    [15, 'service stopped', () => this.#post('stop')],
    [20, 'service started', () => this.#post('start')],
    [10, 'service scaled', () => this.#scale()],
    [10, 'new version deployed', () => this.#deploy()],
    [6, 'agent killed', () => this.#killAgent()],
    [4, 'leader killed', () => this.#killLeader()],
    [3, 'broken upload', () => this.#uploadBroken()],
  ];

  constructor(cluster: Cluster, options: Parameters<typeof runEvents>[0]) {
    this.#cluster = cluster;
    this.#options = options;
    this.#prng = new Prng(options.seed);
  }

  get fleet(): Fleet {
    return present(this.#fleet, 'the services are written');
  }

  /** No event kills this agent: a leak would not show in a process that is replaced every few seconds. */
  get #survivor(): Program {
    return present(this.#cluster.agents[0], 'there are two agents');
  }

  get #victim(): Program {
    return present(this.#cluster.agents[1], 'there are two agents');
  }

  async run(): Promise<EventsReport> {
    const cluster = this.#cluster;
    const nodes = await cluster.until('each node reports all its runtimes', async () => {
      const all = await cluster.list<Node>('nodes');
      return all.every(({ status }) => status.runtimeVersions !== undefined) && all;
    });
    const runtimes = new Set<string>(nodes.flatMap(({ status }) => status.runtimes));
    const directory = join(cluster.directory, 'fleet');
    mkdirSync(directory);
    this.#fleet = new Fleet(directory, runtimes);
    this.#agentIds = new Set(cluster.agents.map(agentIdOf));
    await this.#orion('apply', '-f', this.fleet.manifestFile, '--wait', '--timeout', '5m');
    const timer = setInterval(() => this.#look(), lookMs);
    try {
      const footprints: Footprint[] = [];
      for (let done = 0; done < this.#options.events;) {
        const count = Math.min(roundEvents, this.#options.events - done);
        await this.#round(count);
        done += count;
        footprints.push(footprintOf(this.#survivor));
        this.#options.onRound(done);
      }
      await this.#rebootAlone(cluster.agents);
      await this.#settle();
      await this.#removeAll();
      await this.#judgeOverlaps();
      return {
        events: this.#counts,
        runtimes: [...runtimes],
        looks: this.#looks,
        footprints,
        failures: this.#failures,
      };
    } finally {
      clearInterval(timer);
    }
  }

  /** Events at once, on a full disk now and then; afterwards everything is as asked for. */
  async #round(count: number): Promise<void> {
    const isDiskFull = canMountTmpfs && this.#prng.chance(0.05);
    const release = isDiskFull ? this.#cluster.agents.map(({ dataDir }) => fillUp(dataDir, 0)) : [];
    if (isDiskFull) this.#count('disk full');
    const killsBefore = this.#counts['agent killed'];
    await Promise.all(Array.from({ length: count }, () => this.#draw()));
    for (const free of release) free();
    // An agent refuses to start on a full disk, and systemd starts it again.
    if (isDiskFull && this.#counts['agent killed'] !== killsBefore) {
      await this.#victim.kill();
      this.#victim.start();
    }
    if (this.#prng.chance(0.04)) await this.#rebootAlone([this.#victim]);
    await this.#settle();
  }

  async #draw(): Promise<void> {
    const total = this.#events.reduce((sum, [weight]) => sum + weight, 0);
    let left = this.#prng.int({ from: 0, to: total });
    const [, name, event] = present(
      this.#events.find(([weight]) => (left -= weight) < 0),
      'the weights add up',
    );
    this.#count(name);
    try {
      await event();
    } catch (error) {
      this.#failures.push(`${name}: ${messageOf(error)}`);
    }
  }

  #service(): string {
    const { names } = this.fleet;
    return present(names[this.#prng.int({ from: 0, to: names.length })], 'a service was drawn');
  }

  async #killReplica(): Promise<void> {
    const copies = copiesOf(this.#agentIds);
    const victim = copies[this.#prng.int({ from: 0, to: Math.max(1, copies.length) })];
    if (victim !== undefined) signal(victim.pid);
  }

  /** A write through any peer, again until one takes it. */
  async #write(method: string, path: string, body?: object): Promise<void> {
    await this.#cluster.until(`${method} ${path} is taken`, async () => {
      const peer = this.#cluster.peers.find(({ running }) => running);
      const answer = await request(`${peer?.api}${path}`, { method, ...(body !== undefined && { body }) });
      if (answer.status < 300) return true;
      throw new Error(JSON.stringify(answer.body));
    });
  }

  #post(action: 'stop' | 'start'): Promise<void> {
    return this.#write('POST', `/api/services/${this.#service()}/${action}`);
  }

  #scale(): Promise<void> {
    const replicas = this.#prng.int({ from: 1, to: replicasMax + 1 });
    return this.#write('POST', `/api/services/${this.#service()}/scale`, { replicas });
  }

  async #deploy(): Promise<void> {
    this.fleet.change(this.#service());
    await this.#orion('apply', '-f', this.fleet.manifestFile, '--no-wait');
  }

  async #killAgent(): Promise<void> {
    const agent = this.#victim;
    if (!agent.running) return;
    await agent.kill();
    if (!agent.running) agent.start();
  }

  async #killLeader(): Promise<void> {
    const leader = await this.#cluster.leader();
    await leader.kill();
    if (!leader.running) leader.start();
  }

  async #uploadBroken(): Promise<void> {
    const digest = `sha256:${createHash('sha256').update(String(this.#prng.next())).digest('hex')}`;
    const peer = present(
      this.#cluster.peers.find(({ running }) => running),
      'a peer runs',
    );
    const response = await fetch(`${peer.api}/api/archives/${digest}/content?offset=0&bytes=5`, {
      method: 'PUT',
      headers: { 'content-type': 'application/octet-stream' },
      body: 'other',
    }).catch(() => undefined); // The peer may be killed meanwhile.
    if (response?.ok === true) throw new Error('a peer took an archive whose digest is another one');
  }

  /** The power is back, and no peer answers: each node runs what it ran, and nothing twice. */
  async #rebootAlone(agents: readonly Program[]): Promise<void> {
    await this.#settle();
    this.#count('reboot without peers');
    const before = idsOf(copiesOf(this.#agentIds));
    await Promise.all(this.#cluster.peers.map((peer) => peer.kill()));
    await Promise.all(agents.map((agent) => agent.kill()));
    for (const { pid } of copiesOf(new Set(agents.map(agentIdOf)))) signal(pid);
    for (const agent of agents) agent.start();
    await this.#cluster.until('all replicas run again without a peer', () => {
      const now = idsOf(copiesOf(this.#agentIds));
      if (now.join() === before.join()) return true;
      throw new Error(`${now.length} of ${before.length} run`);
    });
    for (const peer of this.#cluster.peers) peer.start();
  }

  /** Resolves once exactly what is asked for runs, by the cluster's word and by the machine's. */
  async #settle(): Promise<void> {
    const cluster = this.#cluster;
    await cluster.ready();
    const retried = new Set<string>();
    await cluster.until(
      'exactly what is asked for runs',
      async () => {
        const services = await cluster.list<Service>('services');
        await this.#retryFailedRollouts(services, retried);
        const wanted = services.flatMap(({ metadata, spec }) =>
          spec.stopped === true
            ? []
            : Array.from({ length: spec.replicas }, (_, index) => `${metadata.name}-${index}`),
        );
        const now = copiesOf(this.#agentIds).map(({ replica }) => replica);
        const unready = services.filter(({ status }) => status.ready !== status.desired);
        const isSame = now.toSorted().join() === wanted.toSorted().join();
        if (isSame && unready.length === 0) return true;
        const missing = wanted.filter((one) => !now.includes(one));
        const excess = now.filter((one, at) => !wanted.includes(one) || now.indexOf(one) !== at);
        const names = unready.map(({ metadata }) => metadata.name);
        const reports = (await cluster.list<Assignment>('assignments'))
          .filter(({ spec }) => names.includes(spec.service))
          .map(
            ({ metadata, spec, status }) => `\n${metadata.name} on ${spec.node}: ${JSON.stringify(status)}`,
          );
        throw new Error(
          `missing: ${missing.join(' ')}; too many: ${excess.join(' ')}; not ready: ${names.join(' ')}${reports.join('')}`,
        );
      },
      300_000,
    );
    await this.#judgeOverlaps();
  }

  /**
   * Kills and a full disk can fail a rollout. The last good version then has to serve, and a user tries again. The events are over, so
   * one retry must do.
   */
  async #retryFailedRollouts(services: readonly Service[], retried: Set<string>): Promise<void> {
    for (const service of services) {
      const [{ name }, { failure } = {}] = [service.metadata, service.status.fallback];
      const serves = conditionOf(service, 'Available')?.status === 'True';
      if (failure === undefined || !serves || retried.has(name)) continue;
      retried.add(name);
      this.#count(`rollout failed: ${failure.message.split('\n')[0]}`);
      await this.#write('POST', `/api/services/${name}/restart`);
    }
  }

  #look(): void {
    const copies = copiesOf(this.#agentIds);
    const sole = copies.filter(({ replica }) =>
      this.fleet.isSole(replica.slice(0, replica.lastIndexOf('-'))),
    );
    const found = [
      ...doubled(copies, ({ assignment }) => assignment),
      ...doubled(sole, ({ replica }) => replica),
    ];
    this.#looks += 1;
    for (const all of found) {
      this.#overlaps.set(all.map(({ pid, assignment }) => `${pid} of ${assignment}`).join(', '), all);
    }
  }

  /** An agent that needs over 10 s to restart loses its replicas, which run on beside their replacements. Nothing else may. */
  async #judgeOverlaps(): Promise<void> {
    for (const [description, copies] of this.#overlaps) {
      this.#overlaps.delete(description);
      const ids = new Set(idsOf(copies));
      const events = (await this.#cluster.list<Event>('events')).filter(
        ({ spec: { regarding } }) => ids.has(regarding.name) || regarding.kind === 'Node',
      );
      if (ids.size === copies.length && ids.size - lostIn(events).size <= 1) {
        this.#count('overlap with a lost replica');
      } else {
        const history = events
          .map(({ spec, status }) => `${status.lastSeen} ${spec.regarding.name} ${spec.reason}`)
          .join(', ');
        this.#failures.push(`twice at once: ${description}; events: ${history}`);
      }
    }
  }

  #count(name: string): void {
    this.#counts[name] = (this.#counts[name] ?? 0) + 1;
  }

  async #removeAll(): Promise<void> {
    for (const name of this.fleet.names) await this.#write('DELETE', `/api/services/${name}`);
    await this.#cluster.until('nothing of the services is left', () => {
      const left = copiesOf(this.#agentIds).map(({ replica }) => replica);
      const records = this.#cluster.agents.flatMap(({ dataDir }) => readdirSync(join(dataDir, 'replicas')));
      const containers = this.#options.engine?.podman('ps', '--all', '--quiet').split('\n').filter(Boolean);
      const all = [...left, ...records, ...(containers ?? [])];
      if (all.length === 0) return true;
      throw new Error(all.join(' '));
    });
    // Agents prune versions every few minutes, and when they start.
    for (const agent of this.#cluster.agents) {
      await agent.kill();
      agent.start();
    }
    await this.#cluster.until('no surplus directory is left', () => {
      const directories = this.#cluster.agents.flatMap(surplusSourcesOf);
      if (directories.length === 0) return true;
      throw new Error(directories.join(' '));
    });
  }

  async #orion(...args: readonly string[]): Promise<void> {
    const peers = this.#cluster.peerUrls().join(',');
    await run(process.execPath, [mainFile, ...args, '--peers', peers], { timeout: 600_000 });
  }
}

const idsOf = (copies: readonly Copy[]): readonly string[] =>
  copies.map(({ assignment }) => assignment).toSorted();

/** The assignments that were given up with their node. One that was already stopping is reported as stopped at that moment. */
function lostIn(events: readonly Event[]): ReadonlySet<string> {
  const downs = new Set(
    events.filter(({ spec }) => spec.reason === 'NodeDown').map(({ status }) => status.lastSeen),
  );
  const lost = events.filter(
    ({ spec, status }) => spec.reason === 'Lost' || (spec.reason === 'Stopped' && downs.has(status.lastSeen)),
  );
  return new Set(lost.map(({ spec }) => spec.regarding.name));
}

function signal(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch {
    // It has ended by itself.
  }
}

function agentIdOf({ dataDir }: Program): string {
  const { agentId } = JSON.parse(readFileSync(join(dataDir, 'identity.json'), 'utf8')) as {
    readonly agentId: string;
  };
  return agentId;
}

/** An agent keeps a limited number of complete versions for `undo`, and no other folders. */
function surplusSourcesOf({ dataDir }: Program): readonly string[] {
  const entries = readdirSync(join(dataDir, 'sources'), { withFileTypes: true });
  const directories = entries.filter((entry) => entry.isDirectory()).map(({ name }) => name);
  if (directories.length > sourceLimits.keptMax) return directories;
  return directories.filter((directory) => !entries.some(({ name }) => name === `${directory}.json`));
}

function footprintOf({ pid }: Program): Footprint {
  const [, kilobytes = '0'] = /^VmRSS:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? [];
  const files = existsSync(`/proc/${pid}/fd`) ? readdirSync(`/proc/${pid}/fd`).length : 0;
  return { megabytes: Math.round(Number(kilobytes) / 1_024), files };
}
