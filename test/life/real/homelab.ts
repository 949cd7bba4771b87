// A real homelab for generated lives: the site of the journeys, with Podman, a registry, and a directory as the target of restic.

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import type { HistoryEntry } from '../../../src/model/volumes/history-schema.ts';
import { forwardPort } from '../../apps/forward-port.ts';
import { RealRegistry } from '../../apps/real-registry.ts';
import type { Outcome } from '../../cli/terminal.ts';
import { mainFile } from '../../e2e/program.ts';
import { Site } from '../../journeys/site.ts';
import { type Data, dataVolume, type Page, publishedPort, type Version } from '../app.ts';
import type { Driver, Homelab } from '../homelab.ts';
import { configOf, dataFile, packLayer, parseData } from './image.ts';

const requestMs = 8_000;
/** restic may have to read a backup. */
const readMs = 120_000;

class RealHomelab implements Homelab {
  readonly machines: readonly string[];
  readonly registry: string;
  readonly directory: string;
  readonly #site: Site;
  readonly #registry: RealRegistry;
  readonly #layer: Buffer;
  /** By id. A backup never changes, and restic is slow. */
  readonly #backups = new Map<string, Data>();

  constructor(site: Site, registry: RealRegistry) {
    this.machines = site.nodes.map(({ name }) => name);
    this.registry = registry.address;
    this.directory = site.laptop.directory;
    this.#site = site;
    this.#registry = registry;
    this.#layer = packLayer(join(this.directory, 'layer'));
  }

  async prepare(): Promise<void> {
    const site = this.#site;
    for (const box of site.nodes) await forwardPort(box, this.registry);
    site.write('restic-key', 'the-password-of-restic');
    await site.orion('secret', 'set', 'restic-key', '-f', 'restic-key');
    const repository = join(this.directory, 'nas');
    await site.apply('nas', { backupTargets: [{ name: 'nas', repository, password: 'restic-key' }] });
    for (const name of this.machines) await site.orion('node', 'trust', name);
  }

  orion(words: readonly string[], limitMs: number): Promise<Outcome> {
    const { laptop, login } = this.#site;
    const variables = Object.entries({ ...login, HOME: this.directory }).map((pair) => pair.join('='));
    const [program = '', ...args] = [...laptop.prefix, ...variables, process.execPath, mainFile, ...words];
    return new Promise((resolve) => {
      const options = { cwd: this.directory, timeout: limitMs, killSignal: 'SIGINT' } as const;
      const child = execFile(program, args, options, (_, stdout, stderr) =>
        resolve({ exitCode: child.exitCode ?? 1, stdout, stderr }),
      );
    });
  }

  async get<T>(path: string): Promise<T | undefined> {
    const text = await this.#text(path);
    return text === undefined ? undefined : (JSON.parse(text) as T);
  }

  async publish(repository: string, tag: string, version: Version): Promise<void> {
    await this.#registry.push(repository, tag, [this.#layer], configOf(version));
  }

  async page(): Promise<Page | undefined> {
    const text = await this.#ask('page');
    return text?.startsWith('{') === true ? (JSON.parse(text) as Page) : undefined;
  }

  async write(row: number): Promise<boolean> {
    return (await this.#ask(`write?${row}`)) === 'ok\n';
  }

  async read(entry: HistoryEntry | 'live'): Promise<Data | undefined> {
    const id = entry === 'live' ? undefined : entry.id;
    const known = this.#backups.get(id ?? '');
    if (known !== undefined) return known;
    const text = await this.#text(
      `volumes/${dataVolume}/file?path=${dataFile}${id === undefined ? '' : `&at=${id}`}`,
    );
    if (text === undefined) return undefined;
    if (entry !== 'live' && entry.kind === 'backup') this.#backups.set(entry.id, parseData(text));
    return parseData(text);
  }

  pullPlug(machine: string): Promise<void> {
    return this.#site.pullPlug(this.#site.machine(machine));
  }

  async plugIn(machine: string): Promise<void> {
    const box = this.#site.machine(machine);
    await forwardPort(box, this.registry);
    await this.#site.plugIn(box);
  }

  async killLeader(): Promise<void> {
    const { cluster } = this.#site;
    if (!cluster.peers.some(({ running }) => running)) return;
    const leader = await cluster.leader();
    await leader.kill();
    leader.start();
    await cluster.leader();
  }

  async #text(path: string): Promise<string | undefined> {
    const response = await this.#site.api(path, { timeoutMs: readMs }).catch(() => undefined);
    if (response?.status !== 200) process.stdout.write(`(${path}: ${response?.body ?? 'no response'})\n`);
    return response?.status === 200 ? response.body : undefined;
  }

  /** Every node opens the published port. */
  async #ask(path: string): Promise<string | undefined> {
    const { laptop, nodes } = this.#site;
    if (nodes[0] === undefined) return undefined;
    const url = await laptop.reach(`http://${nodes[0].address}:${publishedPort}/cgi-bin/${path}`);
    return fetch(url, { signal: AbortSignal.timeout(requestMs), headers: { connection: 'close' } })
      .then((response) => response.text())
      .catch(() => undefined);
  }
}

/** Call it within a test of vitest. */
export const realHomelab: Driver = async (machines, use) => {
  const site = new Site(machines);
  let registry: RealRegistry | undefined;
  try {
    await site.start({ hasPodman: true });
    registry = await RealRegistry.start(join(site.laptop.directory, 'registry'));
    const homelab = new RealHomelab(site, registry);
    await homelab.prepare();
    await use(homelab);
  } catch (error) {
    process.stderr.write(`${await site.describe()}\n`);
    throw error;
  } finally {
    registry?.close();
    await site.close();
  }
};
