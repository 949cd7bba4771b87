// Machines that a user has set up with `orion cluster init` and `join`, each with Podman, and a laptop on their network.
// Unlike the peers of the journeys, which are set up by hand, they can take over and recover from a sheet.

import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { checkServerIdentity } from 'node:tls';
import { present } from '../../../src/lib/assert.ts';
import { readOr } from '../../../src/platform/process/proc-files.ts';
import { TestEngine } from '../../agent/containers/engine.ts';
import { killHard } from '../../e2e/leftovers.ts';
import { Program } from '../../e2e/program.ts';
import { until } from '../../e2e/until.ts';
import type { Box } from '../../hosts/box.ts';
import type { Hosts } from '../../hosts/hosts.ts';
import { tokenIn } from '../user.ts';

/** restic may have to read a backup. */
const requestMs = 120_000;
/** A recovery restores the volumes first. */
const startMs = 600_000;
const logTailChars = 6_000;

export class Machine {
  readonly box: Box;
  readonly engine: TestEngine;
  isOn = true;
  #disks = 0;
  #program: Program | undefined;

  private constructor(box: Box, engine: TestEngine) {
    this.box = box;
    this.engine = engine;
  }

  static async start(box: Box): Promise<Machine> {
    // The sockets, locks and secret files of a machine disappear with it.
    for (const path of ['/run', '/dev/shm']) box.inside.do('mount', '-t', 'tmpfs', 'tmpfs', path);
    return new Machine(box, await TestEngine.start(box.prefix));
  }

  get dataDir(): string {
    return join(this.box.directory, `disk-${this.#disks}`);
  }

  /** Runs the command behind it as root on this machine. */
  get prefix(): readonly string[] {
    const engine = ['CONTAINER_HOST', 'DOCKER_HOST'].map((name) => `${name}=unix://${this.engine.socket}`);
    return [...this.box.prefix, 'ORION_NAMES=', ...engine];
  }

  /** Runs `orion cluster WORDS` in a terminal, on an empty disk. Resolves with its output once peer and agent run. */
  install(...words: readonly string[]): Promise<string> {
    this.#disks += 1;
    const { box, dataDir, prefix } = this;
    const where = ['--foreground', '--id', box.name, '--address', box.address, '--data-dir', dataDir];
    const args = ['cluster', ...words, ...where];
    this.#program = new Program({ id: box.name, args, dataDir, logFile: `${dataDir}.log`, prefix });
    return this.boot();
  }

  /** The command that has installed it also starts it again. */
  async boot(): Promise<string> {
    const program = present(this.#program, 'orion is installed');
    const before = program.log().length;
    const output = (): string => program.log().slice(before);
    program.start();
    await until(`${program.id} has started`, () => !program.running || output().includes('Ctrl-C'), startMs);
    if (!program.running) throw new Error(`${program.id} has not started: ${output()}`);
    this.isOn = true;
    return output();
  }

  /** Its files stay. */
  async pullPlug(): Promise<void> {
    this.isOn = false;
    // Containers have network namespaces of their own, so the crash of the machine's does not end them.
    const containers = this.engine.podman('ps', '--format', '{{.Pid}}').match(/[1-9]\d*/g) ?? [];
    await this.box.crash();
    for (const pid of containers) killHard(Number(pid));
    await this.#program?.exited;
  }

  /** Podman learns only from a failed removal that a power cut has ended a container. */
  async removeContainers(): Promise<void> {
    await until('the containers are removed', () =>
      this.engine.podman('rm', '--all', '--force', '--time', '0'),
    );
  }

  /** Starts everything but orion. */
  async plugIn(): Promise<void> {
    await this.engine.restart();
    this.box.boot();
  }

  /** Its terminal starts it again. */
  killPeer(): void {
    const isPeer = (pid: number): boolean => readOr(`/proc/${pid}/cmdline`).includes('\0peer\0start\0');
    for (const pid of this.box.pids().filter(isPeer)) killHard(pid);
  }

  signalAgent(signal: NodeJS.Signals): void {
    const isAgent = (pid: number): boolean => readOr(`/proc/${pid}/cmdline`).includes('\0agent\0start\0');
    process.kill(present(this.box.pids().find(isAgent), 'its agent runs'), signal);
  }

  /** Whether its engine runs a container of the service. */
  runs(service: string): boolean {
    return this.engine.podman('ps', '--format', '{{.Names}}').includes(service);
  }

  logs(): string {
    return [`${this.dataDir}.log`, ...['peer', 'agent'].map((id) => join(this.dataDir, `logs/${id}.log`))]
      .map((file) => `--- ${file}\n${readOr(file).slice(-logTailChars)}`)
      .join('\n');
  }

  async close(): Promise<void> {
    await this.#program?.kill('SIGTERM');
    if (!this.isOn) await this.removeContainers();
    await this.engine.remove();
  }
}

export class Machines {
  readonly all: Machine[] = [];
  readonly laptop: Box;
  readonly #hosts: Hosts;
  #token = '';
  #authorities: readonly string[] = [];
  #recoveryKey = '';

  /** `hosts` has a box `laptop`, and own hosts files. */
  constructor(hosts: Hosts) {
    this.#hosts = hosts;
    this.laptop = hosts.box('laptop');
  }

  /** Call `close` even if it fails. */
  async start(): Promise<void> {
    for (const box of this.#hosts.boxes) if (box !== this.laptop) this.all.push(await Machine.start(box));
    const output = await this.#first.install('init');
    this.#recoveryKey = present(/on paper:\s+(.+)/.exec(output)?.[1], 'it prints the recovery key');
    const read = (...path: string[]): unknown => JSON.parse(readFileSync(join(...path), 'utf8'));
    const { box, dataDir } = this.#first;
    const logins = read(box.directory, '.config/orion/credentials.json') as Record<string, { token: string }>;
    this.#token = present(Object.values(logins)[0], 'there is a login').token;
    this.#authorities = (read(dataDir, 'agent/credentials.json') as { authorities: string[] }).authorities;
  }

  /** The first machine recovers from `sheet`. All machines must be new. */
  async recover(sheet: string): Promise<string> {
    const { directory } = this.#first.box;
    const [sheetFile, keyFile] = [join(directory, 'sheet.txt'), join(directory, 'recovery.key')];
    writeFileSync(sheetFile, sheet);
    writeFileSync(keyFile, this.#recoveryKey);
    return this.#first.install('init', '--restore', sheetFile, '--key', keyFile);
  }

  /** `invite` runs `orion cluster invite`. */
  async joinOthers(invite: () => Promise<string>): Promise<void> {
    for (const machine of this.all.slice(1)) await machine.install('join', tokenIn(await invite()));
  }

  get #first(): Machine {
    return present(this.all[0], 'there is a machine');
  }

  /** Those that have power. */
  get running(): readonly Machine[] {
    return this.all.filter(({ isOn }) => isOn);
  }

  named(name: string): Machine {
    return present(
      this.all.find(({ box }) => box.name === name),
      'a machine has that name',
    );
  }

  /** The variables with which a command finds the cluster. */
  get login(): readonly string[] {
    const peers = this.all.map(({ box }) => `https://${box.address}:6060`);
    return [`ORION_PEERS=${peers.join(',')}`, `ORION_TOKEN=${this.#token}`];
  }

  /** Reads a path below `/api/` from the first machine that has power. Throws unless the status is 200. */
  async read(path: string): Promise<string> {
    const address = this.running[0]?.box.address;
    if (address === undefined) throw new Error('no machine has power');
    const outgoing = request(await this.laptop.reach(`https://${address}:6060/api/${path}`), {
      headers: { host: `${address}:6060`, authorization: `Bearer ${this.#token}` },
      agent: false,
      ca: [...this.#authorities],
      servername: '',
      checkServerIdentity: (_, certificate) => checkServerIdentity(address, certificate),
      signal: AbortSignal.timeout(requestMs),
    });
    const [response] = (await once(outgoing.end(), 'response')) as [IncomingMessage];
    const body = await text(response);
    if (response.statusCode !== 200) throw new Error(body);
    return body;
  }

  async close(): Promise<void> {
    await Promise.all(this.all.map((machine) => machine.close()));
  }
}
