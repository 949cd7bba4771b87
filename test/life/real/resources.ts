// Samples what orion uses during a long life. A power cut would hide leaks in processes, so those are sampled on the spared machine.

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { present } from '../../../src/lib/assert.ts';
import { namesIn } from '../../../src/platform/fs/directories.ts';
import { readOr } from '../../../src/platform/process/proc-files.ts';
import { projectRoot } from '../../e2e/program.ts';
import type { Watcher } from './homelab.ts';
import type { Figure } from './levels.ts';
import type { Machine } from './machines.ts';

const sampleMs = 60_000;

type Sample = readonly [name: string, value: number, margin: number];

/** By a part of the command line. The first that matches counts. */
const roles = {
  peer: '\0peer\0start\0',
  agent: '\0agent\0start\0',
  proxy: '/src/proxy/',
  helpers: join(projectRoot, 'dist'),
};

const roleOf = (pid: number): string | undefined => {
  const line = readOr(`/proc/${pid}/cmdline`);
  return Object.entries(roles).find(([, part]) => line.includes(part))?.[0];
};

const statusOf = (pid: number, field: string): number =>
  Number(new RegExp(`^${field}:\\s+(\\d+)`, 'm').exec(readOr(`/proc/${pid}/status`))?.[1] ?? 0);

function filesOf(pid: number): number {
  try {
    return namesIn(`/proc/${pid}/fd`).length;
  } catch {
    return 0; // It has exited.
  }
}

function sampleProcesses({ box }: Machine): readonly Sample[] {
  const all = box.pids().map((pid) => ({ pid, role: roleOf(pid) }));
  const ofRoles = Object.keys(roles).flatMap((name): Sample[] => {
    const sum = (measure: (pid: number) => number): number =>
      all.reduce((total, { pid, role }) => total + (role === name ? measure(pid) : 0), 0);
    return [
      [`${name}: resident MiB`, sum((pid) => statusOf(pid, 'VmRSS')) / 1_024, 4],
      [`${name}: open files`, sum(filesOf), 1],
      [`${name}: threads`, sum((pid) => statusOf(pid, 'Threads')), 1],
    ];
  });
  // This includes zombies, which are in no namespace.
  const children = all.flatMap(({ pid, role }) =>
    role === undefined ? [] : (readOr(`/proc/${pid}/task/${pid}/children`).match(/\d+/g) ?? []),
  );
  return [
    ...ofRoles,
    ['child processes', children.length, 1],
    ['mounts', box.inside.do('cat', '/proc/self/mountinfo').trim().split('\n').length, 1],
  ];
}

/** Files may disappear meanwhile, so the exit status does not count. */
const mibIn = (path: string, ...options: readonly string[]): Promise<number> =>
  new Promise((resolve) => {
    execFile('du', ['-skx', ...options, path], (_, stdout) =>
      resolve((Number.parseInt(stdout, 10) || 0) / 1_024),
    );
  });

/** Backups of the state, kept data, their versions, and restic's cache. Their retention is longer than a life. */
const history = ['backups', '.kept', '.versions', 'restic-cache'];

/** The Raft log is compacted only beyond 32 MiB, and LevelDB's after 4 MiB. */
async function sampleDisk({ box: { name }, dataDir }: Machine): Promise<readonly Sample[]> {
  const [peer, agent] = [join(dataDir, 'peer'), join(dataDir, 'agent')];
  const withoutHistory = history.map((one) => `--exclude=${one}`);
  const log = await mibIn(join(peer, 'log'));
  const [ofPeer, ofAgent] = [await mibIn(peer, ...withoutHistory), await mibIn(agent, ...withoutHistory)];
  return [
    [`${name}: peer's MiB`, ofPeer - log, 4],
    [`${name}: agent's MiB`, ofAgent, 0.25],
    [`${name}: Raft log's MiB`, log, Infinity],
    [`${name}: history's MiB`, (await mibIn(peer)) + (await mibIn(agent)) - ofPeer - ofAgent, Infinity],
  ];
}

export class Resources implements Watcher {
  readonly spared = 'pi-1';
  /** The processes that have been the spared machine's peer or agent. A third one shows a crash. */
  readonly daemons = new Set<number>();
  readonly #figures = new Map<string, Figure>();
  readonly #print: (line: string) => void;

  constructor(print: (line: string) => void) {
    this.#print = print;
  }

  get figures(): readonly Figure[] {
    return [...this.#figures.values()];
  }

  async during(machines: readonly Machine[], life: () => Promise<void>): Promise<void> {
    let sampled = this.#sample(machines);
    const timer = setInterval(() => {
      sampled = sampled.then(() => this.#sample(machines));
    }, sampleMs);
    try {
      await life();
    } finally {
      clearInterval(timer);
      await sampled;
    }
  }

  async #sample(machines: readonly Machine[]): Promise<void> {
    const spared = present(
      machines.find(({ box }) => box.name === this.spared),
      'the spared machine exists',
    );
    for (const pid of spared.box.pids())
      if (['peer', 'agent'].includes(roleOf(pid) ?? '')) this.daemons.add(pid);
    const all = [...sampleProcesses(spared), ...(await Promise.all(machines.map(sampleDisk))).flat()];
    for (const [name, value, margin] of all)
      this.#figures.set(name, {
        name,
        margin,
        samples: [...(this.#figures.get(name)?.samples ?? []), value],
      });
    this.#print(`sample: ${all.map(([, value]) => Number(value.toFixed(2))).join(' ')}`);
  }
}
