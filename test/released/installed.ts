// Machines as `orion cluster init` and `join` set them up, with `--foreground`: a secure cluster on loopback.

import { readFileSync } from 'node:fs';
import { get, type RequestOptions } from 'node:https';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { OrionClient } from '../../src/client/index.ts';
import { present } from '../../src/lib/assert.ts';
import { Program } from '../e2e/program.ts';
import { until } from '../e2e/until.ts';
import type { Build } from './build.ts';

export interface MachineOptions {
  /** Shared by the machines. It is also their user's home. */
  readonly root: string;
  readonly id: string;
  /** HOST:PORT of its API. */
  readonly address: string;
  /** Socket of a container engine. */
  readonly engine?: string | undefined;
}

export class Machine {
  readonly id: string;
  readonly directory: string;
  readonly api: string;
  readonly #options: MachineOptions;
  #program: Program | undefined;

  constructor(options: MachineOptions) {
    this.#options = options;
    this.id = options.id;
    this.directory = join(options.root, options.id);
    this.api = `https://${options.address}`;
  }

  /** Runs `orion cluster WORDS`, which also starts a machine that exists. Resolves with its output once peer and agent run. */
  async start({ mainFile }: Build, words: readonly string[]): Promise<string> {
    const { root, id, address, engine } = this.#options;
    const program = new Program({
      id,
      args: [
        'cluster',
        ...words,
        '--foreground',
        '--id',
        id,
        '--address',
        address,
        '--data-dir',
        this.directory,
      ],
      dataDir: this.directory,
      logFile: join(root, `${id}.out`),
      prefix: engine === undefined ? [] : ['env', `CONTAINER_HOST=unix://${engine}`],
    });
    program.mainFile = mainFile;
    program.env = { HOME: root, XDG_CONFIG_HOME: join(root, '.config') };
    const before = program.log().length;
    this.#program = program;
    program.start();
    const output = (): string => program.log().slice(before);
    await until(`${id} runs`, () => !program.running || output().includes('Ctrl-C'));
    if (!program.running) throw new Error(`${id} did not start: ${output()}`);
    return output();
  }

  /** Stops peer and agent. Replicas and the proxy keep running. */
  async stop(): Promise<void> {
    await this.#program?.kill('SIGTERM');
  }
}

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
  const { home } = read(join(root, '.config/orion/credentials.json')) as { home: { token: string } };
  const agent = join(present(machines[0], 'there is a machine').directory, 'agent/credentials.json');
  const { authorities } = read(agent) as { authorities: readonly string[] };
  return { peers: machines.map(({ api }) => api), ca: authorities.join('\n'), token: home.token };
}

/** Patient, since it waits out restarts. */
export const clientFor = (access: Access): OrionClient =>
  new OrionClient({ ...access, timeoutMs: 30_000, deadlineMs: 120_000 });

export function download(url: string, options: RequestOptions): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    get(url, { ...options, agent: false }, (response) => resolve(buffer(response))).on('error', reject);
  });
}
