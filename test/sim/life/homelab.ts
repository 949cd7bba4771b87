// A simulated homelab for generated lives (test/life/): the product's CLI, API, controllers and state, with modelled agents, in virtual time.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { present } from '../../../src/lib/assert.ts';
import { Prng } from '../../../src/lib/prng.ts';
import { supportedLevel } from '../../../src/model/level.ts';
import { parseManifests } from '../../../src/model/manifest/manifest.ts';
import type { HistoryEntry } from '../../../src/model/volumes/history-schema.ts';
import { nodeHttp } from '../../../src/platform/net/node-http.ts';
import type { Row, RowKey } from '../../../src/server/state/row.ts';
import { State } from '../../../src/server/state/state.ts';
import { orion, type Outcome } from '../../cli/terminal.ts';
import { type Data, noData, type Page, type Version, webService } from '../../life/app.ts';
import type { Driver, Homelab } from '../../life/homelab.ts';
import { within } from '../../life/user.ts';
import { hashOfRows, newState, rowsOf } from '../../state/lab.ts';
import { VirtualTime } from '../virtual-time.ts';
import { type DialledPeer, SimAgent } from '../whole/agent.ts';
import { SimProcess } from '../whole/process.ts';
import { AppBox } from './box.ts';
import { Connections } from './connections.ts';
import type { Place, Target } from './disk.ts';
import { push, type Registry } from './engine.ts';
import { type Leader, startLeader } from './leader.ts';
import { apiUrl, Term } from './term.ts';
import { inVirtualTime } from './virtual-globals.ts';
import { AppVolumes } from './volumes.ts';

const electionMs = 1_500;
const joinSeconds = 60;

interface Machine {
  readonly box: AppBox;
  readonly volumes: AppVolumes;
  readonly agent: SimAgent;
}

class SimulatedHomelab implements Homelab {
  readonly machines: readonly string[];
  readonly registry = 'registry.example';
  readonly directory = mkdtempSync(join(tmpdir(), 'orion-life-'));
  readonly share = '/mnt/nas/notes';
  readonly #share: Place = { data: noData };
  readonly #time: VirtualTime;
  /** A story alone decides what happens, so the delays of all lives are drawn from the same seed. */
  readonly #prng = new Prng(1);
  readonly #connections = new Connections();
  readonly #images: Registry = new Map();
  readonly #target: Target = [];
  readonly #byName = new Map<string, Machine>();
  #state = newState();
  #savedState: ReadonlyMap<RowKey, Row> | undefined;
  #term = 0;
  #leader: (Leader & { readonly machine: string; readonly term: Term }) | undefined;

  constructor(time: VirtualTime, machines: number) {
    this.#time = time;
    this.machines = Array.from({ length: machines }, (_, at) => `pi-${at + 1}`);
  }

  /** Its keys and its secret are empty: modelled agents open none. */
  async found(): Promise<void> {
    this.#state.apply({
      index: 1,
      term: 1,
      time: 0,
      payload: { kind: 'genesis', clusterId: 'a'.repeat(32), level: supportedLevel },
    });
    this.#buyMachines();
    const term = await this.#elect();
    const authority = { certificate: '', fingerprint: '', expires: '2040-01-01T00:00:00.000Z' };
    const keys = { domain: '', authority, authorityKey: '', secret: {}, recoveryKey: '' };
    const backupTargets = [{ name: 'nas', repository: 's3:https://nas.example/orion', password: 'key' }];
    const text = JSON.stringify({
      apiVersion: 'orion/v1',
      kind: 'Config',
      metadata: { name: 'nas' },
      spec: { backupTargets },
    });
    const certificate = { key: '', box: '', authority: '', expires: authority.expires };
    const machines = this.#voters.map((name) => Object.assign({ role: 'peer', name } as const, certificate));
    term.apply({ kind: 'security.found', mode: 'locked', ...keys, machines });
    term.apply({
      kind: 'secret.put',
      sealed: { name: 'key', version: 'v1', data: '', key: '', generation: 1 },
      bytes: 1,
    });
    term.apply({ kind: 'manifest.apply', manifests: parseManifests(text, 'json'), prune: false });
    await this.#untilJoined();
    for (const name of this.machines) await this.orion(['node', 'trust', name], 10_000);
  }

  close(): void {
    this.#connections.close();
    process.removeAllListeners('SIGINT');
    rmSync(this.directory, { recursive: true });
  }

  async orion(words: readonly string[], limitMs: number): Promise<Outcome> {
    const pressCtrlC = setTimeout(
      () => process.listenerCount('SIGINT') > 0 && process.emit('SIGINT'),
      limitMs,
    );
    const outcome = await orion(words, { ORION_PEERS: apiUrl, HOME: this.directory });
    clearTimeout(pressCtrlC);
    return outcome;
  }

  async get<T>(path: string): Promise<T | undefined> {
    const request = { path: `/api/${path}`, signal: new AbortController().signal };
    const response = await nodeHttp.text({ target: apiUrl }, request).catch(() => undefined);
    return response?.status === 200 ? (JSON.parse(response.body) as T) : undefined;
  }

  async publish(repository: string, tag: string, version: Version): Promise<void> {
    push(this.#images, `${this.registry}/${repository}`, tag, version);
  }

  async page(): Promise<Page | undefined> {
    return this.#web()?.page;
  }

  async write(row: number): Promise<boolean> {
    const { directory } = this.#web() ?? {};
    if (directory !== undefined) directory.data = { ...directory.data, rows: [...directory.data.rows, row] };
    return directory !== undefined;
  }

  async read(entry: HistoryEntry | 'live', volume: string): Promise<Data | undefined> {
    if (entry === 'live') {
      const owner = this.#state.table('volume').get(volume)?.status.node;
      return this.#reach(owner ?? '')?.disk.directories.get(volume)?.data;
    }
    return entry.kind === 'backup'
      ? this.#target.find(({ snapshot }) => snapshot.snapshot.startsWith(entry.id))?.data
      : this.#reach(entry.node)?.disk.kept.find(({ id }) => id === entry.id)?.data;
  }

  async readShare(): Promise<Data> {
    return this.#share.data;
  }

  async runningOn(): Promise<readonly string[]> {
    return [...this.#byName].flatMap(([name, { box }]) =>
      [...box.programs.values()].some(({ assigned }) => assigned.service === webService) ? name : [],
    );
  }

  async hangAgent(machine: string, meanwhile: () => Promise<void>): Promise<void> {
    const { agent } = present(this.#byName.get(machine), 'a machine has that name');
    agent.cut(['leader']);
    await meanwhile().finally(() => agent.mend());
    const isReady = async (): Promise<boolean> => this.#state.nodes.get(machine)?.status.state === 'ready';
    if (!(await within(joinSeconds, isReady))) throw new Error('the agent has not returned');
  }

  async pullPlug(machine: string): Promise<void> {
    this.#byName.get(machine)?.agent.losePower();
    if (this.#leader?.machine === machine) await this.#replaceLeader('power');
  }

  async plugIn(machine: string): Promise<void> {
    this.#byName.get(machine)?.agent.start();
    if (this.#leader === undefined) await this.#replaceLeader('power');
    await this.#untilJoined();
  }

  killLeader(): Promise<void> {
    return this.#replaceLeader('killed');
  }

  /** As src/server/offline/restore.ts does it. */
  async replaceMachines(): Promise<void> {
    for (const { agent } of this.#byName.values()) agent.losePower();
    await this.#replaceLeader('power');
    const saved = present(this.#savedState, 'the state has a backup');
    const rows = new Map([...saved].filter(([key]) => !/^(changes|change|operation|backup)\//.test(key)));
    const clusterId = String(this.#term).padEnd(32, 'b');
    this.#state = new State({
      applied: this.#state.appliedIndex + 2 ** 32,
      clusterId,
      rows,
      hash: hashOfRows(rows),
    });
    this.#buyMachines();
    const term = await this.#elect();
    for (const { name: node, resourceVersion } of [...this.#state.nodes.values()].map(
      ({ metadata }) => metadata,
    ))
      term.apply({
        kind: 'node.state',
        fence: { term: this.#term },
        node,
        resourceVersion,
        state: 'down',
        reason: 'ClusterRestored',
      });
    await this.#untilJoined();
  }

  get #voters(): readonly string[] {
    return this.machines.slice(0, this.machines.length === 3 ? 3 : 1);
  }

  #reach(name: string): AppVolumes | undefined {
    const machine = this.#byName.get(name);
    return machine?.agent.isDown === false ? machine.volumes : undefined;
  }

  #web(): AppBox['web'] {
    return [...this.#byName.values()].map(({ box }) => box.web).find(Boolean);
  }

  #buyMachines(): void {
    const [time, prng, registry, leader] = [this.#time, this.#prng, this.#images, () => this.#leader];
    const peer: DialledPeer = {
      name: 'leader',
      api: apiUrl,
      isFounder: true,
      get isDown() {
        return leader() === undefined;
      },
      get peer() {
        return leader()?.term;
      },
      get run() {
        return leader();
      },
      enter: (run) => leader()?.process.enter(run),
    };
    const unused = {
      probe: () => Promise.reject(new Error('no machine is probed')),
      links: { isCut: () => false },
      situations: { add: () => {} },
      note: () => {},
    };
    for (const name of this.machines) {
      const box = new AppBox({ name, time, prng, registry, share: this.#share });
      const volumes = new AppVolumes(box, {
        time,
        registry,
        target: this.#target,
        reach: (one) => this.#reach(one),
      });
      const agent = new SimAgent({ ...unused, box, volumes, hasEngine: true, time, prng, peers: [peer] });
      this.#byName.set(name, { box, volumes, agent });
    }
  }

  /** No leader follows while the only voter is off. */
  async #replaceLeader(how: 'killed' | 'power'): Promise<void> {
    this.#leader?.process.end(how);
    this.#leader = undefined;
    this.#connections.leadTo(undefined);
    for (const { agent } of this.#byName.values()) agent.onProcessEnd();
    await sleep(electionMs);
    if (this.#voters.some((name) => this.#reach(name))) await this.#elect();
  }

  async #elect(): Promise<Term> {
    const [state, time, voters] = [this.#state, this.#time, this.#voters];
    const isOn = (name: string): boolean => this.#reach(name) !== undefined;
    const candidates = voters.filter(isOn);
    const machine = present(candidates[this.#term % candidates.length], 'a voter is on');
    this.#term += 1;
    const process = new SimProcess({ time, monotonicStartMs: 0, wallOffsetMs: () => 0 });
    const term = new Term({ state, term: this.#term, process, leader: machine, voters, isOn });
    const leader = await startLeader({
      term,
      process,
      prng: this.#prng,
      onBackup: () => (this.#savedState = rowsOf(state)),
      onError: (error) =>
        time.after(0, () => {
          throw error;
        }),
    });
    this.#connections.leadTo(leader.server);
    this.#leader = { ...leader, machine, term };
    return term;
  }

  async #untilJoined(): Promise<void> {
    const hasJoined = async (): Promise<boolean> =>
      [...this.#byName.values()].every(({ agent }) => agent.isHeard);
    if (!(await within(joinSeconds, hasJoined))) throw new Error('the agents have not joined');
  }
}

export const simulatedHomelab: Driver = async (machines, use) => {
  const time = new VirtualTime();
  const homelab = new SimulatedHomelab(time, machines);
  try {
    await inVirtualTime(time, async () => {
      await homelab.found();
      await use(homelab);
    });
  } finally {
    homelab.close();
  }
};
