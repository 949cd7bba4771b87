// Containers of this agent at the engine: how they are made, started and removed (C1, C2, C4 and C5 of container-runtime.ts).

import * as fs from 'node:fs';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { hash128, randomHex } from '../../src/lib/hash.ts';
import type { Assigned } from '../../src/protocol/agent.ts';
import { inputOf } from '../attempt.ts';
import { variablesOf } from '../process.ts';
import { assignmentVariable, bootId, identify, markOf, readMark } from '../process-table.ts';
import type { BesideOptions, Handle, RuntimeOptions } from '../runtime.ts';
import { bodyOf, hasOwnNetwork, innerPorts, labelNames, type Ulimit } from './container-body.ts';
import { writeContainerFiles } from './container-files.ts';
import type { ContainerRun } from './container-run.ts';
import { type Engine, EngineError, EngineGone, isStatus } from './engine.ts';
import type { ImageFacts, Images } from './images.ts';
import type { ContainerState } from './live-container.ts';
import { LogPositionFile } from './log-position.ts';
import { memoryKills } from './memory-kills.ts';
import { callWithSecrets } from './secret-call.ts';

/** C4: above all that Linux gives. */
const endedPid = 2 ** 22;
/** How long an engine may take to say that it is there, in milliseconds. */
const probeMs = 10_000;
const retryMs = 1_000;
/** How late an engine may learn of the end of a container, and how often it is asked meanwhile, in milliseconds. */
const lateMs = 5_000;
const lookMs = 50;

interface Made {
  readonly Id: string;
}

interface Listed {
  readonly Id: string;
  readonly Labels: Readonly<Record<string, string>>;
}

export class Containers {
  readonly #engine: Engine;
  readonly #images: Images;
  readonly #options: RuntimeOptions;
  /** Of this agent's process: commands end with it. */
  readonly #id = randomHex(8);
  #isPodman = false;
  #isPruned = false;

  constructor(engine: Engine, images: Images, options: RuntimeOptions) {
    this.#engine = engine;
    this.#images = images;
    this.#options = options;
  }

  /** Whether an engine answers. */
  async findEngine(): Promise<boolean> {
    try {
      await this.#learnEngine();
    } catch {
      return false;
    }
    if (!this.#isPruned) void this.#prune().catch(() => {}); // It is asked again.
    return true;
  }

  async #learnEngine(): Promise<void> {
    const answer = await this.#engine.open({ path: '/_ping', timeoutMs: probeMs });
    answer.resume();
    this.#isPodman = answer.headers['libpod-api-version'] !== undefined;
  }

  /** Makes a container and starts it. `begin` notes what the next agent has to know, before it starts. Throws why it cannot run. */
  async run(
    assigned: Assigned,
    ports: Readonly<Record<string, number>>,
    begin: (run: ContainerRun) => void,
  ): Promise<ContainerRun> {
    const { assignmentId, workload } = assigned;
    const { image = '', mounts = [] } = workload;
    await this.#learnEngine();
    await this.remove(this.#nameOf(assigned, assignmentId)); // C1
    const facts = await this.#images.find(image);
    if (facts === undefined) throw new Error(`this node does not have the image ${image}`);
    for (const { source } of mounts) {
      if (!fs.existsSync(source))
        throw new Error(`the folder ${source} of its mounts does not exist on this node`);
    }
    const container = await this.#make(assigned, ports, facts);
    const run = { format: 1, boot: bootId, container, memoryKills: memoryKills() } as const;
    begin(run);
    new LogPositionFile(this.positionFileOf(assignmentId)).begin();
    fs.closeSync(fs.openSync(this.#options.logFileOf(assignmentId), 'a', 0o600));
    try {
      await this.#start(container, inputOf(workload));
      const logPath = await this.#logPathOf(container);
      const process = await this.#identify(assigned, container);
      const started = { ...run, process, ...(logPath !== undefined && { logPath }) };
      begin(started);
      return started;
    } catch (error) {
      await this.remove(container).catch(() => {}); // Otherwise the next start does it (C1).
      throw explain(error, assigned, facts);
    }
  }

  async #start(container: string, input: Buffer | undefined): Promise<void> {
    const stream =
      input && (await this.#engine.upgrade({ path: `/containers/${container}/attach?stream=1&stdin=1` }));
    stream?.on('error', () => {}).resume(); // The program need not read its input.
    stream?.write(input); // Before the start: an agent that dies after it has passed on as much as the socket holds.
    try {
      await this.#engine.ask({ method: 'POST', path: `/containers/${container}/start` });
    } finally {
      stream?.end();
    }
  }

  /** The process of a container that was made; undefined if it has never run, and it cannot any more. */
  async handleOf(assigned: Assigned, container: string): Promise<Handle | undefined> {
    try {
      const { State } = await this.#stateOf(container);
      if (State.Status !== 'created') return await this.#identify(assigned, container);
      // Not by force: if its start is still under way, the engine refuses.
      await this.#engine.ask({ method: 'DELETE', path: `/containers/${container}?v=1` });
      return undefined;
    } catch (error) {
      return isStatus(error, 404) ? undefined : endedHandle(container);
    }
  }

  /** Asks the engine again while it does not answer and `isAlive` says so. */
  async signal(container: string, signal: NodeJS.Signals, isAlive: () => boolean): Promise<void> {
    while (isAlive()) {
      try {
        await this.#engine.ask({ method: 'POST', path: `/containers/${container}/kill?signal=${signal}` });
        return;
      } catch (error) {
        if (!(error instanceof EngineGone)) return; // It has ended.
        await sleep(retryMs, undefined, { ref: false });
      }
    }
  }

  /** By id or name; one that is not there is fine. */
  async remove(container: string): Promise<void> {
    try {
      await this.#engine.ask({ method: 'DELETE', path: `/containers/${container}?force=1&v=1` });
    } catch (error) {
      if (!isStatus(error, 404)) throw error;
    }
  }

  positionFileOf(assignmentId: string): string {
    return `${this.#options.runFileOf(assignmentId)}.logs`;
  }

  removeFiles(assignmentId: string): void {
    fs.rmSync(this.#folderOf(assignmentId), { recursive: true, force: true });
    fs.rmSync(this.positionFileOf(assignmentId), { force: true });
  }

  #folderOf(assignmentId: string): string {
    return `${this.#options.runFileOf(assignmentId)}.files`;
  }

  #nameOf({ service, index }: Assigned, place: string): string {
    return `orion-${service.replace('/', '-')}-${index}-${hash128(`${this.#options.agentId} ${place}`).slice(0, 12)}`;
  }

  async #make(
    assigned: Assigned,
    ports: Readonly<Record<string, number>>,
    facts: ImageFacts,
  ): Promise<string> {
    const { agentId, nodeId, machine } = this.#options;
    const { workload } = assigned;
    const { urls: _urls, ...apart } = assigned;
    // Addresses on loopback lead nowhere from a network of its own.
    const told = hasOwnNetwork(workload) ? apart : assigned;
    const inner = innerPorts(workload, ports);
    const variables = variablesOf({ assigned: told, ports: inner, agentId, nodeId, machine }, {});
    return this.#create({ assigned, ports, facts, variables, place: assigned.assignmentId });
  }

  /**
   * Makes a container for a command of a hook, on the network of the machine. `extra`: variables beside those of the service. Answers its
   * id, and how to remove all of it.
   */
  async makeCommand(
    { assigned, ports, argv }: BesideOptions,
    extra: Readonly<Record<string, string>>,
  ): Promise<{ readonly container: string; readonly remove: () => Promise<void> }> {
    const { agentId, nodeId, secrets, machine } = this.#options;
    await this.#learnEngine();
    const facts = (await this.#images.find(assigned.workload.image ?? '')) ?? {};
    const known = assigned.workload.ports.filter(({ name }) => ports[name] !== undefined); // It may have none yet.
    const asked = { ...assigned, workload: { ...assigned.workload, ports: known } };
    const own = variablesOf({ assigned: asked, ports, agentId, nodeId, machine }, {});
    const { [assignmentVariable]: _assignment, ...variables } = own;
    const workload = { ...assigned.workload, command: [...argv], args: [], ports: [] };
    const place = `${assigned.assignmentId}-${randomHex(4)}`;
    const removeFiles = (): void => {
      this.removeFiles(place);
      fs.rmSync(secrets.filesOf(place), { recursive: true, force: true });
    };
    try {
      const container = await this.#create({
        assigned: { ...assigned, workload },
        ports: {},
        facts,
        variables: { ...variables, ...extra },
        place,
        command: this.#id,
      });
      const remove = (): Promise<void> => this.remove(container).finally(removeFiles);
      return { container, remove };
    } catch (error) {
      removeFiles();
      throw error;
    }
  }

  /** `place`: names the container, and the folders of its files. Answers its id. */
  async #create(options: {
    readonly assigned: Assigned;
    readonly ports: Readonly<Record<string, number>>;
    readonly facts: ImageFacts;
    readonly variables: Readonly<Record<string, string>>;
    readonly place: string;
    /** See `labelNames`. */
    readonly command?: string;
  }): Promise<string> {
    const { assigned, ports, facts, variables, place, command } = options;
    const { agentId, secrets } = this.#options;
    const { workload } = assigned;
    const files = writeContainerFiles(assigned, {
      folder: this.#folderOf(place),
      secretFolder: secrets.filesOf(place),
      workingFolder: workload.path === '/' ? (facts.Config?.WorkingDir ?? '/') : workload.path,
    });
    const ulimits = this.#ulimitsOf(place);
    const body = bodyOf({ assigned, ports, variables, agentId, ulimits, files: files.mounted, command });
    const path = `/containers/create?name=${this.#nameOf(assigned, place)}`;
    const opening = secrets.writeRequest(assigned);
    if (opening === undefined) {
      return (await this.#engine.ask<Made>({ method: 'POST', path, body })).Id;
    }
    const { socket } = this.#engine;
    const call = { kind: 'create', socket, opening, path, body, files: files.secrets } as const;
    return (JSON.parse(await text(await callWithSecrets(call))) as Made).Id;
  }

  /** B2 of container-body.ts. */
  #ulimitsOf(assignmentId: string): readonly Ulimit[] {
    const mark = markOf(this.#options.agentId, assignmentId);
    const marking = { Name: 'locks', Soft: mark, Hard: mark };
    return this.#isPodman ? [marking, ...ownUlimits()] : [marking];
  }

  /** See log-entries.ts. */
  async #logPathOf(container: string): Promise<string | undefined> {
    const { LogPath = '' } = this.#isPodman ? await this.#stateOf(container) : {};
    try {
      fs.accessSync(LogPath, fs.constants.R_OK);
      return LogPath;
    } catch {
      return undefined;
    }
  }

  #stateOf(container: string): Promise<ContainerState> {
    return this.#engine.ask<ContainerState>({ path: `/containers/${container}/json` });
  }

  async #identify({ assignmentId }: Assigned, container: string): Promise<Handle> {
    const mark = String(markOf(this.#options.agentId, assignmentId));
    const endMs = performance.now() + lateMs;
    for (;;) {
      const { Pid, Running } = (await this.#stateOf(container)).State;
      if (!Running || Pid === 0) return endedHandle(container);
      const handle = identify(Pid);
      if (handle !== undefined && readMark(Pid) === mark) return handle;
      if (performance.now() > endMs) {
        throw new Error(
          'the container engine runs its containers elsewhere: orion needs one on the machine of the agent',
        );
      }
      await sleep(lookMs); // It may have ended, and the engine does not know yet.
    }
  }

  /** C5. */
  async #prune(): Promise<void> {
    const { agentId, runFileOf } = this.#options;
    const filters = encodeURIComponent(JSON.stringify({ label: [`${labelNames.agent}=${agentId}`] }));
    const all = await this.#engine.ask<readonly Listed[]>({
      path: `/containers/json?all=1&filters=${filters}`,
    });
    for (const { Id, Labels } of all) {
      if (Labels[labelNames.agent] !== agentId) continue;
      const { [labelNames.command]: command, [labelNames.assignment]: assignmentId = '' } = Labels;
      const isNeeded = command === undefined ? fs.existsSync(runFileOf(assignmentId)) : command === this.#id;
      if (!isNeeded) await this.remove(Id);
    }
    this.#isPruned = true;
  }
}

/** C4. */
const endedHandle = (container: string): Handle => ({ pid: endedPid, startTime: container, bootId });

/** Podman lowers its own limit of processes to this. */
const podmanProcessesMax = 32_768;

function ownUlimits(): readonly Ulimit[] {
  const own = fs.readFileSync('/proc/self/limits', 'latin1');
  const limitOf = (Name: string, title: string, most: number): Ulimit => {
    const hard = new RegExp(`^${title} +\\S+ +(\\d+)`, 'm').exec(own)?.[1];
    const limit = Math.min(most, Number(hard ?? most));
    return { Name, Soft: limit, Hard: limit };
  };
  return [
    limitOf('nofile', 'Max open files', 2 ** 20),
    limitOf('nproc', 'Max processes', podmanProcessesMax),
  ];
}

/** From the words of an engine that cannot start a container to the program that is missing. */
function explain(error: unknown, { workload }: Assigned, { Config }: ImageFacts): unknown {
  if (!(error instanceof EngineError)) return error;
  const { command, args, image } = workload;
  const [program] = command ?? [
    ...(Config?.Entrypoint ?? []),
    ...(args.length > 0 ? args : (Config?.Cmd ?? [])),
  ];
  if (/not found|no such file|command that was not found/i.test(error.message) && program !== undefined) {
    return new Error(`the program ${program} was not found in the image ${image}`);
  }
  if (/permission denied/i.test(error.message) && /exec/.test(error.message)) {
    return new Error(`the program ${program} may not be executed in the image ${image}`);
  }
  return new Error(`the container engine cannot start it: ${error.message}`);
}
