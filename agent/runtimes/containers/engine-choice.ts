// Chooses the container engine of this agent, and explains why an installed one is unusable.
//
// G1. The agent keeps to the engine that has its containers, images and volumes, also while that one is down and another one is up. It
//     records the engine before it creates a container. Released agents recorded nothing: their engine is the one with their containers.
// G2. It gives that engine up if the environment names another one, or if it was uninstalled and holds no volume of a replica.
// G3. Podman has no daemon, and distributions leave its socket unit disabled. A root agent starts it.
//
// Rootless Podman is unusable because its API ignores the resource limit by which the agent recognises a container.

import * as fs from 'node:fs';
import { basename, delimiter, dirname, join } from 'node:path';
import { isErrno, messageOf } from '../../../src/lib/errors.ts';
import { podmanSocket } from '../../../src/platform/engine/engine-socket.ts';
import { Engine } from '../../../src/platform/engine/engine.ts';
import { quickTool, tryRun } from '../../../src/platform/process/run.ts';
import { engineRecordSchema } from '../../../src/protocol/agent/agent-directory.ts';
import { readWhole, writeWhole } from '../../files.ts';
import { listContainers } from './container-list.ts';

/** How long an engine or systemd may take to respond, in milliseconds. */
const probeMs = 10_000;

export interface EngineChoiceOptions {
  /** The agent's directory. */
  readonly directory: string;
  readonly agentId: string;
  /** Paths at which an engine may listen, in order of preference. */
  readonly sockets: () => readonly string[];
  /** Whether the engine holds a volume of a replica (G2). */
  readonly hasVolumes: () => boolean;
}

export type EngineState =
  | { readonly kind: 'usable' }
  | { readonly kind: 'absent' }
  /** `problem` includes a hint. */
  | { readonly kind: 'unusable'; readonly problem: string };

const recordIn = (directory: string): string => join(directory, 'engine.json');

/** G1: the socket of the engine that has the containers of the agent with this directory. Throws CONFIG_INVALID. */
export const recordedEngine = (directory: string): string | undefined =>
  readWhole(recordIn(directory), engineRecordSchema)?.socket;

export class EngineChoice {
  readonly #options: EngineChoiceOptions;
  readonly #path: string;
  /** Engines that had none of its containers. */
  readonly #searched = new Set<string>();
  #recorded: string | undefined;
  /** The engine that responded to the last probe. */
  #responding: string | undefined;

  /** Throws CONFIG_INVALID if the record is damaged. */
  constructor(options: EngineChoiceOptions) {
    this.#options = options;
    this.#path = recordIn(options.directory);
    this.#recorded = recordedEngine(options.directory);
  }

  get socket(): string | undefined {
    return this.#kept ?? this.#responding ?? this.#candidates.find((path) => fs.existsSync(path));
  }

  /** Records the engine durably (G1). */
  keep(socket: string): void {
    if (socket === this.#recorded) return;
    writeWhole(this.#path, { format: 1, socket });
    this.#recorded = socket;
  }

  async probe(): Promise<EngineState> {
    const kept = this.#kept;
    const candidates = kept === undefined ? this.#candidates : [kept];
    const sockets = candidates.filter((path) => isInstalled(path) || candidates.length === 1);
    const problems = await Promise.all(sockets.map(problemOf));
    const responding = sockets.filter((_, at) => problems[at] === undefined);
    if (responding.length === 0 && sockets.includes(realPath(podmanSocket)) && (await startPodman())) {
      if ((await problemOf(podmanSocket)) === undefined) responding.push(realPath(podmanSocket));
    }
    if (kept === undefined) await this.#keepHolder(responding);
    [this.#responding] = responding;
    if (responding.length > 0) return { kind: 'usable' };
    if (sockets.length === 0) return { kind: 'absent' };
    return { kind: 'unusable', problem: problems.join('; ') };
  }

  get #candidates(): readonly string[] {
    return [...new Set(this.#options.sockets().map(realPath))];
  }

  /** The recorded engine, unless the agent has given it up (G2). */
  get #kept(): string | undefined {
    const socket = this.#recorded;
    if (socket === undefined || !this.#candidates.includes(socket)) return undefined;
    return isInstalled(socket) || this.#options.hasVolumes() ? socket : undefined;
  }

  /** Records the first of these engines that has containers of this agent (G1). */
  async #keepHolder(sockets: readonly string[]): Promise<void> {
    for (const socket of sockets.filter((one) => !this.#searched.has(one))) {
      const containers = await listContainers(new Engine(() => socket), this.#options.agentId);
      if (containers.length > 0) return this.keep(socket);
      this.#searched.add(socket);
    }
  }
}

/** The package podman-docker links Docker's socket to Podman's, until the real Docker replaces the link. */
function realPath(path: string): string {
  try {
    return fs.realpathSync.native(path);
  } catch {
    return path === dirname(path) ? path : join(realPath(dirname(path)), basename(path));
  }
}

const nameOf = (socket: string): 'Podman' | 'Docker' => (socket.includes('podman') ? 'Podman' : 'Docker');

/** Rootless sockets count only if they exist: the program is installed for all users. */
function isInstalled(socket: string): boolean {
  if (fs.existsSync(socket)) return true;
  if (socket === realPath(podmanSocket)) return hasProgram('podman');
  return socket === realPath('/var/run/docker.sock') && hasProgram('dockerd');
}

const hasProgram = (name: string): boolean =>
  [...(process.env['PATH'] ?? '').split(delimiter), '/usr/sbin'].some((directory) =>
    fs.existsSync(join(directory, name)),
  );

/** Undefined if the engine responds. */
async function problemOf(socket: string): Promise<string | undefined> {
  try {
    (await new Engine(() => socket).open({ path: '/_ping', timeoutMs: probeMs })).resume();
    return undefined;
  } catch (error) {
    const cause = error instanceof Error ? error.cause : undefined;
    const name = nameOf(socket);
    if (isErrno(cause, 'EACCES', 'EPERM')) {
      return `the agent's user may not use ${name} at ${socket}: run the agent as root (\`sudo orion upgrade\` converts an installed machine)`;
    }
    if (!isErrno(cause, 'ENOENT', 'ECONNREFUSED')) return messageOf(error);
    const unit = name === 'Podman' ? 'podman.socket' : 'docker';
    return `${name} does not listen at ${socket}: start it, such as with \`sudo systemctl enable --now ${unit}\``;
  }
}

/** Starts Podman's socket unit, and returns whether that worked (G3). */
async function startPodman(): Promise<boolean> {
  if (process.getuid?.() !== 0 || !fs.existsSync('/run/systemd/system')) return false;
  const { error } = await tryRun(['systemctl', 'start', 'podman.socket'], {
    ...quickTool,
    timeoutMs: probeMs,
  });
  return error === undefined;
}
