// Machines as `orion cluster init` and `join` set them up, with `--foreground`: secure clusters on loopback.

import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request, type RequestOptions } from 'node:https';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { agentArguments, peerArguments, readMachine } from '../../src/cli/install/machine.ts';
import { OrionClient } from '../../src/client/index.ts';
import { present } from '../../src/lib/assert.ts';
import { prioritize } from '../e2e/priority.ts';
import { Program } from '../e2e/program.ts';
import { until } from '../e2e/until.ts';
import type { Build } from './build.ts';

export interface MachineOptions {
  /** Shared by the machines. It is also their user's home. */
  readonly root: string;
  readonly id: string;
  /** HOST:PORT of its API, if it has a peer. */
  readonly address?: string;
  /** Socket of a container engine. */
  readonly engine?: string | undefined;
}

type Unit = 'peer' | 'agent';

export class Machine {
  readonly id: string;
  readonly directory: string;
  readonly api: string;
  readonly #options: MachineOptions;
  readonly #programs = new Map<Unit | 'foreground', Program>();

  constructor(options: MachineOptions) {
    this.#options = options;
    this.id = options.id;
    this.directory = join(options.root, options.id);
    this.api = `https://${options.address}`;
  }

  /** Runs `orion cluster WORDS`, which also starts a machine that exists. Resolves with its output once peer and agent run. */
  start(build: Build, words: readonly string[]): Promise<string> {
    const { address } = this.#options;
    const where = ['--id', this.id, '--data-dir', this.directory];
    if (address !== undefined) where.push('--address', address);
    const args = ['cluster', ...words, '--foreground', ...where];
    return this.#run('foreground', build, args, (output) => output.includes('Ctrl-C'));
  }

  /** Starts only the peer or the agent, as its systemd unit does. Resolves once it has a leader. */
  async startUnit(unit: Unit, build: Build, more: readonly string[] = []): Promise<void> {
    const machine = present(readMachine(this.directory), 'it is an installed machine');
    const args = (unit === 'peer' ? peerArguments : agentArguments)(machine, this.directory);
    await this.#run(unit, build, [...args, ...more], async (output) =>
      unit === 'agent'
        ? output.includes('session opened')
        : (await send(`${this.api}/readyz`, { rejectUnauthorized: false })).status === 200,
    );
  }

  get isRunning(): boolean {
    return [...this.#programs.values()].some(({ running }) => running);
  }

  /** With SIGUSR2, an agent also stops its replicas and leaves the proxy. */
  async stopUnit(unit: Unit, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    await this.#programs.get(unit)?.kill(signal);
  }

  /** Stops peer and agent. Replicas and the proxy keep running. */
  async stop(): Promise<void> {
    await Promise.all([...this.#programs.values()].map((program) => program.kill('SIGTERM')));
  }

  /** The end of the output of each program. */
  logs(): string {
    return [...this.#programs.values()].map((program) => `── ${program.id}\n${program.logTail()}`).join('\n');
  }

  async #run(
    name: Unit | 'foreground',
    { mainFile }: Build,
    args: readonly string[],
    isReady: (output: string) => boolean | Promise<boolean>,
  ): Promise<string> {
    const { root, engine } = this.#options;
    const id = `${this.id}-${name}`;
    const program = new Program({
      id,
      args,
      dataDir: this.directory,
      logFile: join(root, `${id}.out`),
      prefix: engine === undefined ? [] : ['env', `CONTAINER_HOST=unix://${engine}`],
    });
    program.mainFile = mainFile;
    program.env = { HOME: root, XDG_CONFIG_HOME: join(root, '.config') };
    const before = program.log().length;
    this.#programs.set(name, program);
    program.start();
    prioritize(program.pid);
    const output = (): string => program.log().slice(before);
    await eventually(`${id} runs`, () => !program.running || isReady(output()));
    if (!program.running) throw new Error(`${id} did not start: ${output()}`);
    return output();
  }
}

/** Like `until`, but it gives up after a minute, so that a failure does not hold up the checks for long. */
export const eventually: typeof until = (what, probe) => until(what, probe, 60_000);

/** From the output of `init` or `join`. */
export const invitationIn = (output: string): string =>
  present(/orion cluster join (\S+)/.exec(output)?.[1], 'it prints an invitation');

export interface Access {
  readonly peers: readonly string[];
  readonly ca: string;
  readonly token: string;
}

/** With the token that `init` stored. */
export function accessTo(root: string, machines: readonly Machine[]): Access {
  const read = (path: string): unknown => JSON.parse(readFileSync(path, 'utf8'));
  const logins = read(join(root, '.config/orion/credentials.json')) as Record<string, { token: string }>;
  const { token } = present(Object.values(logins)[0], 'there is a login');
  const agent = join(present(machines[0], 'there is a machine').directory, 'agent/credentials.json');
  const { authorities } = read(agent) as { authorities: readonly string[] };
  return { peers: machines.map(({ api }) => api), ca: authorities.join('\n'), token };
}

/** For clients, which wait out restarts. */
export const patience = { timeoutMs: 30_000, deadlineMs: 60_000 };

export const clientFor = (access: Access & { readonly cluster?: string }): OrionClient =>
  new OrionClient({ ...access, ...patience });

/** What `orion ARGS` of a build prints. `root`: the home with the context of `init`. `engine`: a socket. */
export async function orionOf(
  { mainFile, engine }: Build & { readonly engine?: string | undefined },
  root: string,
  ...args: readonly string[]
): Promise<string> {
  const socket = engine && { CONTAINER_HOST: `unix://${engine}`, DOCKER_HOST: `unix://${engine}` };
  const options = { env: { PATH: process.env['PATH'], HOME: root, ...socket }, cwd: root, timeout: 120_000 };
  return (await promisify(execFile)(process.execPath, [mainFile, ...args], options)).stdout;
}

/** With a `body`, the request is a POST. */
export async function send(
  url: string,
  options: RequestOptions,
  body?: string,
): Promise<{
  readonly status: number | undefined;
  readonly body: Buffer;
  readonly cookies: readonly string[];
}> {
  const method = body === undefined ? 'GET' : 'POST';
  const signal = AbortSignal.timeout(patience.timeoutMs);
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(url, { ...options, method, signal, agent: false }, resolve)
      .on('error', reject)
      .end(body);
  });
  return {
    status: response.statusCode,
    body: await buffer(response),
    cookies: response.headers['set-cookie'] ?? [],
  };
}
