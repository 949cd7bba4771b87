// Identifies the machine's processes, and finds those that belong to a replica.
//
// T1. Pids are reused, so a process is identified by pid, start time and boot id. These are checked immediately before each
//     signal.
// T2. A zombie counts as dead, even if it is never reaped (in a container whose pid 1 does not reap).
// T3. All descendants of a replica belong to it. Session, process group, environment, open files and title can all change: a
//     daemon leaves its session, and nginx overwrites its environment with a title. So the mark is a soft limit on file locks
//     (RLIMIT_LOCKS), which children inherit and Linux has not enforced since 2.4. Unlike a cgroup it needs no privileges, and it
//     is readable for every process.
// T4. An unmarked process belongs to a replica if its environment names it, or if it is in a session that this agent saw the
//     replica lead. This covers replicas started by earlier versions, and shells that cannot set the limit.
// T5. A process that writes to the replica's output also belongs to it, even if it lost its mark (`su` may reset limits).
// T6. Without /proc, only the process group is known.

import * as fs from 'node:fs';
import { digest128 } from '../../../src/lib/hash.ts';
import { namesIn } from '../../../src/platform/fs/directories.ts';
import { linkOr } from '../../../src/platform/process/proc-files.ts';
import { quickTool, tryRunSync } from '../../../src/platform/process/run.ts';
import { trySignal } from '../../../src/platform/process/signals.ts';
import type { ProcessIdentity } from '../../../src/protocol/agent/agent-directory.ts';

/** Set for every process that an agent starts, and inherited by its descendants. */
export const agentVariable = 'ORION_AGENT_ID';
export const assignmentVariable = 'ORION_ASSIGNMENT_ID';
/** Holds the pid of an `orion exec` program (tunnels/program.ts). */
export const attachedVariable = 'ORION_ATTACHED';

/** The buffer of `readOr`. A scan reads hundreds of small files, and `readFileSync` takes twice as long. */
const block = Buffer.allocUnsafeSlow(64 * 1024);

export const hasProc = fs.existsSync('/proc/self/stat');

export const bootId = readOr('/proc/sys/kernel/random/boot_id').trim();

/** Identifies the processes of one replica. */
export interface Family {
  readonly agentId: string;
  readonly assignmentId: string;
  /** The first process. */
  readonly leader: ProcessIdentity;
  /** T4: its session; undefined if its processes have marks, or if this agent never saw the leader alive. */
  readonly session: number | undefined;
  /** The agent's own processes that serve the replica (shim.ts). */
  readonly shim: ProcessIdentity | undefined;
  readonly relay: ProcessIdentity | undefined;
  /** Path of the pipe that takes its output. */
  readonly pipe: string;
}

/** The soft limit on file locks of everything that runs for this assignment (T3). */
export function markOf(agentId: string, assignmentId: string): number {
  return Number(digest128(`${agentId} ${assignmentId}`) % 2n ** 48n) + 2 ** 48;
}

/** The process that has this pid now (it may be a zombie); undefined if there is none. */
export function identify(pid: number): ProcessIdentity | undefined {
  const startTime = hasProc ? readStat(pid)?.startTime : queryPs(pid, 'lstart');
  return startTime === undefined ? undefined : { pid, startTime, bootId };
}

/** An identity from the text of `/proc/PID/stat`, or from a pid alone where there is no such file. */
export function identityOf(stat: string, boot: string): ProcessIdentity | undefined {
  const pid = Number.parseInt(stat, 10);
  const parsed = parseStat(stat);
  if (parsed !== undefined) return { pid, startTime: parsed.startTime, bootId: boot };
  return Number.isNaN(pid) ? undefined : identify(pid);
}

/** True while exactly this process lives. */
export function isAlive(process: ProcessIdentity): boolean {
  if (process.bootId !== bootId) return false;
  if (!hasProc) return queryPs(process.pid, 'lstart') === process.startTime;
  const stat = readStat(process.pid);
  return stat !== undefined && stat.startTime === process.startTime && !stat.isZombie;
}

/** True while a process of the family lives. */
export function isFamilyAlive(family: Family): boolean {
  if (!hasProc) return isAlive(family.leader);
  return membersOf(family, processes()).length > 0;
}

/** Passes over the process table that one SIGKILL makes, while processes still start others. */
const killPassesMax = 50;

/** Signals each process of the family, including those forked meanwhile, and returns them. */
export function signalFamily(family: Family, signal: NodeJS.Signals): readonly ProcessIdentity[] {
  if (!hasProc) return signalGroup(family.leader, signal) ? [family.leader] : [];
  const signalled = new Map<string, ProcessIdentity>();
  const passesMax = signal === 'SIGKILL' ? killPassesMax : 2;
  for (let pass = 0; pass < passesMax; pass += 1) {
    const fresh = membersOf(family, readProcesses()).filter(
      ({ pid, startTime }) => !signalled.has(`${pid} ${startTime}`),
    );
    if (fresh.length === 0) break;
    for (const { pid, startTime } of fresh) {
      signalled.set(`${pid} ${startTime}`, { pid, startTime, bootId });
      if (readStat(pid)?.startTime === startTime) trySignal(pid, signal); // T1
    }
  }
  return [...signalled.values()];
}

/** False for a zombie too. */
export const isReaped = ({ pid, startTime }: ProcessIdentity): boolean =>
  readStat(pid)?.startTime !== startTime;

const startedBy = new Map<string, ReadonlyMap<string, ProcessIdentity>>();

/**
 * The oldest process that this agent started for each assignment. Finds replicas whose records are lost, if their environment
 * is readable. Cached for one turn.
 */
export function findStarted(agentId: string): ReadonlyMap<string, ProcessIdentity> {
  const known = startedBy.get(agentId);
  if (known !== undefined) return known;
  const started = readStarted(agentId);
  startedBy.set(agentId, started);
  setImmediate(() => startedBy.delete(agentId));
  return started;
}

function readStarted(agentId: string): Map<string, ProcessIdentity> {
  const found = new Map<string, Listed>();
  for (const listed of processes()) {
    const environment = environmentOf(listed.pid);
    if (listed.isZombie || !environment.includes(`${agentVariable}=${agentId}`)) continue;
    const variable = environment.find((entry) => entry.startsWith(`${assignmentVariable}=`));
    const assignmentId = variable?.slice(assignmentVariable.length + 1);
    if (assignmentId === undefined) continue;
    if (environment.some((entry) => entry.startsWith(`${attachedVariable}=`))) continue;
    const known = found.get(assignmentId);
    if (known === undefined || isOlder(listed, known)) found.set(assignmentId, listed);
  }
  return new Map([...found].map(([id, { pid, startTime }]) => [id, { pid, startTime, bootId }]));
}

const isOlder = (a: Listed, b: Listed): boolean =>
  Number(a.startTime) - Number(b.startTime) < 0 || (a.startTime === b.startTime && a.pid < b.pid);

function membersOf(family: Family, all: readonly Listed[]): Listed[] {
  const { leader, session, shim, relay } = family;
  if (leader.bootId !== bootId) return [];
  const mark = String(markOf(family.agentId, family.assignmentId));
  const isOurs = ({ pid, startTime }: Listed): boolean =>
    [shim, relay].some((one) => one?.pid === pid && one.startTime === startTime);
  // A descendant cannot be older than its ancestor.
  const later = all.filter((one) => !(Number(one.startTime) < Number(leader.startTime)));
  const candidates = later.filter((one) => !one.isZombie && !isOurs(one) && one.parent !== relay?.pid);
  const members = candidates.filter((one) => {
    if (one.mark !== undefined) return one.mark === mark; // T3
    return one.session === session || hasVariables(one.pid, family); // T4
  });
  // T5. The relay ends with the last process that can write to it.
  if (members.length > 0 || relay === undefined || !isAlive(relay)) return members;
  return candidates.filter(({ pid }) => canWriteTo(pid, family.pipe));
}

/** True if the process has `path`, whose name is gone, open for writing. */
function canWriteTo(pid: number, path: string): boolean {
  return namesIn(`/proc/${pid}/fd`).some((descriptor) => {
    if (linkOr(`/proc/${pid}/fd/${descriptor}`) !== `${path} (deleted)`) return false;
    // proc(5): the flags of open(2) in octal; the lowest two bits are the access mode, 0 for reading only.
    const flags = /^flags:\s+([0-7]+)/m.exec(readOr(`/proc/${pid}/fdinfo/${descriptor}`))?.[1] ?? '0';
    return Number.parseInt(flags, 8) % 4 !== 0;
  });
}

function hasVariables(pid: number, { agentId, assignmentId }: Family): boolean {
  const environment = environmentOf(pid);
  return (
    environment.includes(`${agentVariable}=${agentId}`) &&
    environment.includes(`${assignmentVariable}=${assignmentId}`)
  );
}

/** Without /proc, the process group stands for the family (T6). */
function signalGroup(leader: ProcessIdentity, signal: NodeJS.Signals): boolean {
  if (!isAlive(leader)) return false;
  try {
    const group = queryPs(leader.pid, 'pgid');
    if (group !== undefined) process.kill(-Number(group), signal);
  } catch {
    // It has exited meanwhile.
  }
  return true;
}

export const environmentOf = (pid: number): string[] => readOr(`/proc/${pid}/environ`).split('\0');

export interface Stat {
  readonly isZombie: boolean;
  /** By a signal such as SIGSTOP. */
  readonly isStopped: boolean;
  readonly parent: number;
  readonly session: number;
  readonly startTime: string;
}

interface Listed extends Stat {
  readonly pid: number;
  /** Undefined: no limit, as everywhere but in replicas. Read when it is needed. */
  readonly mark: string | undefined;
}

let listed: readonly Listed[] | undefined;

/** The process table, cached for one turn, since many replicas may stop at once. */
function processes(): readonly Listed[] {
  if (listed === undefined) {
    listed = readProcesses();
    setImmediate(() => (listed = undefined));
  }
  return listed;
}

function readProcesses(): Listed[] {
  if (!hasProc) return [];
  return namesIn('/proc').flatMap((name) => {
    const pid = Number(name);
    const stat = Number.isInteger(pid) ? readStat(pid) : undefined;
    if (stat === undefined) return [];
    let mark: string | undefined | null = null;
    return [
      {
        pid,
        ...stat,
        get mark() {
          return mark === null ? (mark = readMark(pid)) : mark;
        },
      },
    ];
  });
}

/** Reads the mark of a process, if it has one (T3). */
export const readMark = (pid: number): string | undefined =>
  /^Max file locks +(\d+)/m.exec(readOr(`/proc/${pid}/limits`))?.[1];

export const readStat = (pid: number): Stat | undefined => parseStat(readOr(`/proc/${pid}/stat`));

/** proc(5), `/proc/PID/stat`: fields 3 (state), 4 (parent), 6 (session) and 22 (start time), after the name in brackets. */
function parseStat(text: string): Stat | undefined {
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  const state = fields[0];
  const startTime = fields[19];
  if (state === undefined || startTime === undefined) return undefined;
  return {
    isZombie: state === 'Z' || state === 'X',
    isStopped: state === 'T',
    parent: Number(fields[1]),
    session: Number(fields[3]),
    startTime,
  };
}

/** Undefined if there is no such process. Throws if ps hangs, because that proves nothing about the process. */
function queryPs(pid: number, field: 'lstart' | 'pgid'): string | undefined {
  const { stdout, error } = tryRunSync(['ps', '-o', `${field}=`, '-p', String(pid)], quickTool);
  if (error?.kind === 'timedOut') throw error;
  return (error === undefined && stdout.trim()) || undefined;
}

/** A file that may be gone, or not ours to read, at any moment. */
export function readOr(path: string): string {
  let file: number;
  try {
    file = fs.openSync(path, 'r');
  } catch {
    return '';
  }
  try {
    let text = '';
    for (;;) {
      const length = fs.readSync(file, block, 0, block.length, null);
      if (length === 0) return text;
      text += block.toString('latin1', 0, length);
    }
  } catch {
    return '';
  } finally {
    fs.closeSync(file);
  }
}
