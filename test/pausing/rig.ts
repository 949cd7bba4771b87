// An agent whose replicas count in files of the volume `db`, on a kernel that offers it one way to freeze them.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { Status } from '../../agent/replicas/status.ts';
import { readOr, readStat } from '../../agent/runtimes/process/process-table.ts';
import { present } from '../../src/lib/assert.ts';
import type { Workload } from '../../src/model/objects.ts';
import { namesIn } from '../../src/platform/fs/directories.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { assigned, script, temporaryDirectory } from '../agent/rig.ts';
import { until } from '../e2e/until.ts';
import { builtFile } from '../lib/built.ts';
import type { Calls } from './agent-main.ts';

export interface Mechanism {
  readonly name: 'cgroup v1' | 'cgroup v2' | 'signals';
  /** A command that runs the agent in a mount namespace without the better ones. */
  readonly prefix: readonly string[];
}

const without = (types: string): readonly string[] => [
  'unshare',
  '--mount',
  '--propagation=slave',
  'sh',
  '-c',
  `umount --lazy --all --types ${types} && exec "$@"`,
  'sh',
];

/** Those of this machine, the one that an agent prefers first. */
export function mechanisms(): readonly Mechanism[] {
  if (process.getuid?.() !== 0) return [{ name: 'signals', prefix: [] }];
  const mounts = readOr('/proc/self/mounts');
  return [
    ...(/ cgroup \S*freezer/.test(mounts) ? [{ name: 'cgroup v1', prefix: [] } as const] : []),
    ...(mounts.includes(' cgroup2 ') ? [{ name: 'cgroup v2', prefix: without('cgroup') } as const] : []),
    { name: 'signals', prefix: without('cgroup,cgroup2') },
  ];
}

/** A shell command that appends to the file `name` for ever. */
export const counting = (name: string): string =>
  `while :; do echo >> "$ORION_VOLUME_DB/${name}"; sleep 0.01; done`;

export const shell = (source: string): string[] => ['/bin/sh', '-c', source];

export function replica(id: string, source: string, workload: Partial<Workload> = {}): Assigned {
  const own = script('', { command: shell(source), volumes: [{ volume: 'db' }], ...workload });
  const volumes = own.volumes?.map(({ volume }) => ({ name: volume, uid: `uid-${volume}`, epoch: 1 }));
  return { ...assigned(id, own), service: id, ...(volumes !== undefined && { volumes }) };
}

export class PauseRig {
  readonly directory = temporaryDirectory();
  readonly #mechanism: Mechanism;
  #agent: ChildProcess | undefined;

  /** `afterStop` waits for writers that are still stopping, before the directory is removed. */
  constructor(mechanism: Mechanism, afterStop?: () => Promise<unknown>) {
    this.#mechanism = mechanism;
    onTestFinished(async () => {
      if (this.#agent === undefined) await this.start();
      this.agent.kill('SIGCONT');
      await this.call('stop');
      try {
        await afterStop?.();
      } finally {
        await this.kill();
      }
    });
  }

  get agent(): ChildProcess {
    return present(this.#agent, 'the agent runs');
  }

  async start(): Promise<this> {
    const main = builtFile(join(import.meta.dirname, 'agent-main.ts'));
    const [program, ...args] = [...this.#mechanism.prefix, process.execPath, main, this.directory];
    this.#agent = spawn(program, args, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
    await once(this.#agent, 'message');
    return this;
  }

  async kill(): Promise<void> {
    if (this.#agent?.kill('SIGKILL') === true) await once(this.#agent, 'exit');
    this.#agent = undefined;
  }

  /** One at a time. */
  async call<Name extends keyof Calls>(
    name: Name,
    ...args: Parameters<Calls[Name]>
  ): Promise<Awaited<ReturnType<Calls[Name]>>> {
    this.agent.send({ name, args });
    const [{ result, error }] = (await once(this.agent, 'message')) as [{ result: never; error?: string }];
    if (error !== undefined) throw new Error(error);
    return result;
  }

  status(id: string, holds: (status: Status) => boolean): Promise<Status> {
    return until(`${id} has the expected status`, async () =>
      (await this.call('statuses')).find((status) => status.assignmentId === id && holds(status)),
    );
  }

  /** Resolves with the pid of the first one, once all run. */
  async run(...set: readonly Assigned[]): Promise<number> {
    await this.call('assign', set);
    const pids = [];
    for (const { assignmentId } of set) pids.push((await this.status(assignmentId, isRunning)).pid);
    return present(pids[0], 'it has a process');
  }

  pathOf(name: string, volume = 'db'): string {
    return join(this.directory, 'volumes', volume, 'data', name);
  }

  countOf(name: string, volume?: string): number {
    return fs.statSync(this.pathOf(name, volume), { throwIfNoEntry: false })?.size ?? 0;
  }

  async untilCounts(name: string, more = 1, volume?: string): Promise<void> {
    const from = this.countOf(name, volume);
    await until(`${name} counts`, () => this.countOf(name, volume) >= from + more);
  }

  /** The process group of the current pause's guard. */
  get guard(): number {
    const isGuard = (pid: number): boolean =>
      readStat(pid)?.parent === this.agent.pid && readOr(`/proc/${pid}/cmdline`).includes('\0orion-pause\0');
    return -present(namesIn('/proc').map(Number).find(isGuard), 'a pause has a guard');
  }
}

const isRunning = ({ state }: Status): boolean => state === 'running';
