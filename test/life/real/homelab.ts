// A real homelab for generated lives: installed machines with Podman, a registry, and a directory as the target of restic.

import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { present } from '../../../src/lib/assert.ts';
import { messageOf } from '../../../src/lib/errors.ts';
import type { Node } from '../../../src/model/objects.ts';
import type { HistoryEntry } from '../../../src/model/volumes/history-schema.ts';
import type { ClusterView } from '../../../src/protocol/api/api.ts';
import { forwardPort } from '../../apps/forward-port.ts';
import { RealRegistry } from '../../apps/real-registry.ts';
import type { Outcome } from '../../cli/terminal.ts';
import { mainFile } from '../../e2e/program.ts';
import { until } from '../../e2e/until.ts';
import { Hosts } from '../../hosts/hosts.ts';
import { madeDirectory } from '../../made-directory.ts';
import { type Data, type Page, publishedPort, type Version, webService } from '../app.ts';
import type { Driver, Homelab, Shell } from '../homelab.ts';
import { configOf, dataFile, packLayer, parseData } from './image.ts';
import { type Machine, Machines } from './machines.ts';

const requestMs = 8_000;
const commandMs = 180_000;

export const composeProgram = process.env['ORION_TEST_COMPOSE'] ?? '';

/** Presses Ctrl-C after `limitMs`. */
function run([program = '', ...args]: readonly string[], cwd: string, limitMs: number): Promise<Outcome> {
  return new Promise((resolve) => {
    const child = execFile(
      program,
      args,
      { cwd, timeout: limitMs, killSignal: 'SIGINT' },
      (_, stdout, stderr) => resolve({ exitCode: child.exitCode ?? 1, stdout, stderr }),
    );
  });
}

class RealHomelab implements Homelab {
  readonly machines: readonly string[];
  readonly registry: string;
  readonly directory: string;
  /** The machines see the same file system. */
  readonly share: string;
  readonly spared: string | undefined;
  readonly #machines: Machines;
  readonly #registry: RealRegistry;
  readonly #layer: Buffer;
  /** By id. A backup never changes, and restic is slow. */
  readonly #backups = new Map<string, Data>();
  /** By node and id, in the order of their reading. Kept data piles up in a long life, so it is read again in turn. */
  readonly #kept = new Map<string, Data>();

  readonly shell: Shell = {
    orion: (name, words, limitMs) => {
      const { prefix, dataDir } = this.#machines.named(name);
      const where = words[0] === 'cluster' ? ['--data-dir', dataDir] : [];
      const command = [...prefix, ...this.#machines.login, process.execPath, mainFile, ...words, ...where];
      return run(command, this.directory, limitMs);
    },
    append: async (name, directory, row) => {
      const script = ['sh', '-ec', `test -e "$0"; echo row ${row} >> "$0"`, join(directory, dataFile)];
      return (
        (await run([...this.#machines.named(name).prefix, ...script], this.directory, commandMs)).exitCode ===
        0
      );
    },
    compose: (name, directory, words) =>
      run([...this.#machines.named(name).prefix, composeProgram, ...words], directory, commandMs),
  };

  constructor(machines: Machines, registry: RealRegistry, spared: string | undefined) {
    this.machines = machines.all.map(({ box }) => box.name);
    this.registry = registry.address;
    this.directory = machines.laptop.directory;
    this.share = madeDirectory(join(this.directory, 'share'));
    this.spared = spared;
    this.#machines = machines;
    this.#registry = registry;
    this.#layer = packLayer(join(this.directory, 'layer'));
  }

  async prepare(): Promise<void> {
    for (const { box } of this.#machines.all) await forwardPort(box, this.registry);
    await this.#joinOthers();
    await this.#type('target', 'add', 'nas', madeDirectory(join(this.directory, 'nas')));
  }

  orion(words: readonly string[], limitMs: number): Promise<Outcome> {
    const { laptop, login } = this.#machines;
    return run([...laptop.prefix, ...login, process.execPath, mainFile, ...words], this.directory, limitMs);
  }

  async get<T>(path: string): Promise<T | undefined> {
    const text = await this.#text(path);
    return text === undefined ? undefined : (JSON.parse(text) as T);
  }

  async publish(repository: string, tag: string, version: Version): Promise<void> {
    await this.#registry.push(repository, tag, [this.#layer], configOf(version));
  }

  async page(machine?: string): Promise<Page | undefined> {
    const text = await this.#ask('page', machine);
    return text?.startsWith('{') === true ? (JSON.parse(text) as Page) : undefined;
  }

  async write(row: number, machine?: string): Promise<boolean> {
    return (await this.#ask(`write?${row}`, machine)) === 'ok\n';
  }

  async read(entry: HistoryEntry | 'live', volume: string): Promise<Data | undefined> {
    const path = `volumes/${volume}/file?path=${dataFile}`;
    if (entry === 'live') {
      this.#kept.delete(this.#kept.keys().next().value ?? '');
      return this.#data(path);
    }
    const [known, key] =
      entry.kind === 'backup' ? [this.#backups, entry.id] : [this.#kept, `${entry.node} ${entry.id}`];
    const data = known.get(key) ?? (await this.#data(`${path}&at=${entry.id}`));
    if (data !== undefined) known.set(key, data);
    return data;
  }

  readShare(): Promise<Data | undefined> {
    return readFile(join(this.share, dataFile), 'utf8').then(parseData, () => undefined);
  }

  async runningOn(): Promise<readonly string[]> {
    return this.#machines.running.filter((one) => one.runs(webService)).map(({ box }) => box.name);
  }

  async hangAgent(name: string, meanwhile: () => Promise<void>): Promise<void> {
    const machine = this.#machines.named(name);
    machine.signalAgent('SIGSTOP');
    await meanwhile().finally(() => machine.signalAgent('SIGCONT'));
    await this.#untilReady();
  }

  pullPlug(name: string): Promise<void> {
    return this.#machines.named(name).pullPlug();
  }

  async plugIn(name: string): Promise<void> {
    const machine = this.#machines.named(name);
    await this.#switchOn(machine);
    if (!(await machine.boot()).includes('has given way')) await this.#untilReady();
  }

  /** The spared machine hands the leadership on first, and gets it back, so that its peer mostly leads. */
  async killLeader(): Promise<void> {
    const { spared } = this;
    if (spared !== undefined) await this.orion(['cluster', 'transfer', this.#unspared], commandMs);
    const { leader = null, term = 0 } = (await this.get<ClusterView>('cluster')) ?? {};
    if (leader === null || leader === spared || !this.#machines.named(leader).isOn) return;
    this.#machines.named(leader).killPeer();
    await until('there is a new leader', async () => {
      const cluster = JSON.parse(await this.#machines.read('cluster')) as ClusterView;
      const isBack = cluster.peers.some(({ id, role }) => id === leader && role !== 'unknown');
      return cluster.term > term && isBack && (await this.get('nodes')) !== undefined;
    });
    if (spared !== undefined) await this.orion(['cluster', 'transfer', spared], commandMs);
  }

  async replaceMachines(): Promise<void> {
    const sheet = await this.#type('cluster', 'recovery-sheet');
    for (const machine of this.#machines.all) await machine.pullPlug();
    for (const machine of this.#machines.all) {
      await machine.removeContainers();
      await this.#switchOn(machine);
    }
    process.stdout.write(await this.#machines.recover(sheet));
    await this.#joinOthers();
  }

  /** The state of the cluster and the end of each log, for the report of a failure. */
  async describe(): Promise<string> {
    const commands = ['cluster status', 'get nodes', 'get assignments', 'get volumes', 'get events'];
    const outputs = commands.map(
      async (line) => `--- orion ${line}\n${await this.#type(...line.split(' ')).catch(messageOf)}`,
    );
    return (await Promise.all(outputs)).join('\n');
  }

  get #unspared(): string {
    const other = this.#machines.running.find(({ box }) => box.name !== this.spared);
    return present(other, 'at most one of three machines is off').box.name;
  }

  /** Throws unless the command succeeds. */
  async #type(...words: readonly string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await this.orion(words, commandMs);
    if (exitCode !== 0) throw new Error(`orion ${words.join(' ')}: ${stderr}${stdout}`);
    return stdout;
  }

  async #switchOn(machine: Machine): Promise<void> {
    await machine.plugIn();
    await forwardPort(machine.box, this.registry);
  }

  async #joinOthers(): Promise<void> {
    await this.#machines.joinOthers(() => this.#type('cluster', 'invite'));
    await this.#untilReady();
    for (const name of this.machines) await this.#type('node', 'trust', name);
  }

  async #untilReady(): Promise<void> {
    await until('all nodes are ready, and the voters vote', async () => {
      const { items } = JSON.parse(await this.#machines.read('nodes')) as { items: Node[] };
      const { quorum, level } = JSON.parse(await this.#machines.read('cluster')) as ClusterView;
      const { length } = this.machines;
      return (
        items.filter(({ status }) => status.state === 'ready').length === length &&
        quorum.voters === (length === 3 ? 3 : 1) &&
        level?.active === level?.supported
      );
    });
  }

  async #data(path: string): Promise<Data | undefined> {
    const text = await this.#text(path);
    return text === undefined ? undefined : parseData(text);
  }

  #text(path: string): Promise<string | undefined> {
    return this.#machines
      .read(path)
      .catch((error: unknown) => void process.stdout.write(`(${path}: ${messageOf(error)})\n`));
  }

  /** Every node opens the published port, except a witness. */
  async #ask(path: string, machine: string | undefined): Promise<string | undefined> {
    const { laptop, running } = this.#machines;
    for (const { box } of machine === undefined ? running.slice(0, 2) : [this.#machines.named(machine)]) {
      const url = await laptop.reach(`http://${box.address}:${publishedPort}/cgi-bin/${path}`);
      const text = await fetch(url, {
        signal: AbortSignal.timeout(requestMs),
        headers: { connection: 'close' },
      })
        .then((response) => response.text())
        .catch(() => undefined);
      if (text !== undefined) return text;
      const node =
        machine === undefined ? await this.get<Node>(`nodes/${box.name}?consistency=stale`) : undefined;
      if (node?.spec.witness !== true) break;
    }
    return undefined;
  }
}

/** Watches the machines while they are in use. No fault strikes the machine `spared`. */
export interface Watcher {
  readonly spared: string;
  during(machines: readonly Machine[], life: () => Promise<void>): Promise<void>;
}

/** Call the driver within a test of vitest. */
export const realHomelab =
  (watcher?: Watcher): Driver =>
  async (count, use) => {
    const names = Array.from({ length: count }, (_, at) => `pi-${at + 1}`);
    const hosts = await Hosts.start([...names, 'laptop'], { ownHostsFiles: true });
    const machines = new Machines(hosts);
    let registry: RealRegistry | undefined;
    let describe = async (): Promise<string> => 'The cluster has not started.';
    try {
      await machines.start();
      registry = await RealRegistry.start(join(machines.laptop.directory, 'registry'));
      const homelab = new RealHomelab(machines, registry, watcher?.spared);
      describe = () => homelab.describe();
      await homelab.prepare();
      await (watcher?.during(machines.all, () => use(homelab)) ?? use(homelab));
    } catch (error) {
      process.stderr.write(`${[await describe(), ...machines.all.map((one) => one.logs())].join('\n')}\n`);
      throw error;
    } finally {
      registry?.close();
      try {
        await machines.close();
      } finally {
        await hosts.close();
      }
    }
  };
