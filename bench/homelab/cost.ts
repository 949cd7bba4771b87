// Measures what machines use at rest, in all and by program. Every figure is the mean of the machines.

import { readdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { readOr } from '../../src/platform/process/proc-files.ts';
import { type Machine, shell } from './machine.ts';

export type Metrics = Readonly<Record<string, number>>;

export interface Cost {
  readonly total: Metrics;
  readonly programs: ReadonlyMap<string, Metrics>;
}

/** The first pattern that matches a command line names its program. */
const programPatterns = Object.entries({
  peer: / peer start /,
  agent: / agent start /,
  proxy: /node .*proxy/,
  copier: /node .*replication/,
  watchdogs: /orion-watchdog|^timeout \d+ cat|^cat $/,
  engine: /^\S*(dockerd|containerd|docker-proxy|runc)/,
  apps: /\.starts|^httpd|^sleep 5/,
  other: /^/,
});

interface ProcessSample {
  readonly program: string | undefined;
  readonly ownMs: number;
  /** Of the children that have ended. */
  readonly childrenMs: number;
  readonly pssMiB: number;
  readonly anonymousMiB: number;
}

interface Sample {
  readonly cpuMs: number;
  /** The pid namespace of the machine numbers all its processes and threads, also those in containers. */
  readonly lastPid: number;
  readonly writtenBytes: number;
  readonly processes: readonly ProcessSample[];
}

function sampleProcess(directory: string): ProcessSample {
  const commandLine = readOr(`${directory}/cmdline`).replaceAll('\0', ' ');
  const fields = readOr(`${directory}/stat`)
    .replace(/^.*\) /, '')
    .split(' ');
  const msAt = (index: number): number => sum(fields.slice(index, index + 2), Number) * 10;
  const memory = readOr(`${directory}/smaps_rollup`);
  const mibOf = (name: string): number =>
    Number(new RegExp(`^${name}: +(\\d+)`, 'm').exec(memory)?.[1] ?? 0) / 1_024;
  return {
    program: programPatterns.find(([, pattern]) => pattern.test(commandLine))?.[0],
    ownMs: msAt(11),
    childrenMs: msAt(13),
    pssMiB: mibOf('Pss'),
    anonymousMiB: mibOf('Pss_Anon'),
  };
}

const sampleProcesses = ({ proc }: Machine): readonly ProcessSample[] =>
  readdirSync(proc)
    .filter(Number)
    .map((pid) => sampleProcess(`${proc}/${pid}`));

async function sampleMachine(machine: Machine): Promise<Sample> {
  const diskStats = await shell('cat "/sys/dev/block/$(mountpoint -d "$1")/stat"', machine.disk);
  return {
    lastPid: Number(await machine.run('sh', '-c', 'echo $$')),
    cpuMs: machine.cgroup.cpuMs,
    writtenBytes: Number(diskStats.trim().split(/ +/)[6]) * 512,
    processes: sampleProcesses(machine),
  };
}

/** The CPU time so far of the peers, agents, proxies and copiers that run on `machines`. */
export function orionCpuMs(machines: readonly Machine[]): number {
  return sum(machines.flatMap(sampleProcesses), ({ program = '', ownMs }) =>
    ['peer', 'agent', 'proxy', 'copier'].includes(program) ? ownMs : 0,
  );
}

export async function measureCost(machines: readonly Machine[], seconds: number): Promise<Cost> {
  const sampleAll = (): Promise<Sample[]> => Promise.all(machines.map(sampleMachine));
  const [before, after] = await Promise.all([sampleAll(), sleep(seconds * 1_000).then(sampleAll)]);
  const atEnd = (valueOf: (sample: Sample) => number): number => sum(after, valueOf) / machines.length;
  const perSecond = (valueOf: (sample: Sample) => number): number =>
    (sum(after, valueOf) - sum(before, valueOf)) / machines.length / seconds;
  const memoryOf = (program?: string): Metrics => ({
    pssMiB: atEnd(sumOf('pssMiB', program)),
    anonymousMiB: atEnd(sumOf('anonymousMiB', program)),
  });
  const costOf = (program: string): Metrics => ({
    corePercent: perSecond(sumOf('ownMs', program)) / 10,
    childrenPercent: perSecond(sumOf('childrenMs', program)) / 10,
    ...memoryOf(program),
  });
  return {
    total: {
      corePercent: perSecond(({ cpuMs }) => cpuMs) / 10,
      processesPerMinute: perSecond(({ lastPid }) => lastPid) * 60,
      writtenMBPerDay: (perSecond(({ writtenBytes }) => writtenBytes) * 86_400) / 1e6,
      ...memoryOf(),
    },
    programs: new Map(programPatterns.map(([program]) => [program, costOf(program)])),
  };
}

/** Adds up a field over the processes of one program, or of all. */
const sumOf =
  (field: Exclude<keyof ProcessSample, 'program'>, program?: string) =>
  ({ processes }: Sample): number =>
    sum(processes, (one) => (program === undefined || one.program === program ? one[field] : 0));

const sum = <T>(items: readonly T[], valueOf: (item: T) => number): number =>
  items.reduce((total, item) => total + valueOf(item), 0);
