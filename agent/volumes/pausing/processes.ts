// Finds the processes that can write to a group of volumes: those of its replicas (process-table.ts), with
// their checks and `orion exec` programs, those of their hooks, and all descendants.

import * as fs from 'node:fs';
import { isErrno } from '../../../src/lib/errors.ts';
import { hookVariable } from '../../hooks/left-programs.ts';
import {
  agentVariable,
  assignmentVariable,
  environmentOf,
  hasProc,
  readMark,
  readStat,
} from '../../runtimes/process/process-table.ts';
import { entriesIn, unlessUnreadable } from '../directories.ts';

/** The ways in which a process can belong to a replica. */
export interface SearchCriteria {
  readonly agentId: string;
  readonly assignmentIds: readonly string[];
  /** For hooks, which name no assignment. */
  readonly services: readonly string[];
  readonly marks: readonly number[];
  /** Main processes, which may have changed their mark and environment. */
  readonly pids: readonly number[];
}

export interface WriterProcess {
  readonly pid: number;
  readonly parent: number;
  readonly startTime: string;
}

/** The mark and the environment variables that show to which replica a process belongs. */
interface ProcessTags {
  readonly mark: number;
  readonly variables: readonly string[];
}

const tagVariables = [agentVariable, assignmentVariable, hookVariable, 'ORION_SERVICE_NAME'];

/** A process gets its tags while it starts. After this long, it can only lose them. */
const startMs = 30_000;

/**
 * By pid. Each copy searches all processes of the machine, and reading their tags is most of that work. A
 * pause reads them again.
 */
const tagCache = new Map<
  number,
  { readonly startTime: string; readonly seenMs: number; tags?: ProcessTags }
>();

function tagsOf({ pid, startTime }: WriterProcess, mayRemember: boolean): ProcessTags {
  const last = tagCache.get(pid);
  const entry = last?.startTime === startTime ? last : { startTime, seenMs: performance.now() };
  if (mayRemember && entry.tags !== undefined) return entry.tags;
  const tags = readTags(pid);
  tagCache.set(pid, entry);
  // A clone does not keep the whole environment in memory, as parts of its text would.
  if (performance.now() - entry.seenMs > startMs) entry.tags = structuredClone(tags);
  return tags;
}

const readTags = (pid: number): ProcessTags => ({
  mark: Number(readMark(pid)),
  variables: environmentOf(pid).filter((variable) => tagVariables.some((name) => variable.startsWith(name))),
});

export class ProcessSearch {
  readonly #criteria: SearchCriteria;
  readonly #seen = new Set([process.pid]);
  readonly #found = new Set<number>();

  constructor(criteria: SearchCriteria) {
    this.#criteria = criteria;
  }

  /**
   * The writers among the processes that no earlier call has seen, parents first. Only the first call is
   * expensive.
   */
  next({ mayRemember = false } = {}): readonly WriterProcess[] {
    if (this.#criteria.assignmentIds.length === 0) return [];
    if (!hasProc) throw new Error('this node has no /proc, so it cannot find the programs that use a volume');
    const fresh: WriterProcess[] = [];
    for (const pid of fs.readdirSync('/proc').map(Number)) {
      if (!Number.isInteger(pid) || this.#seen.has(pid)) continue;
      this.#seen.add(pid);
      const stat = readStat(pid);
      if (stat !== undefined) fresh.push({ pid, parent: stat.parent, startTime: stat.startTime });
    }
    for (const pid of tagCache.keys()) if (!this.#seen.has(pid)) tagCache.delete(pid);
    return fresh
      .toSorted((a, b) => Number(a.startTime) - Number(b.startTime) || a.pid - b.pid)
      .filter((one) => {
        const { pid, parent } = one;
        if (this.#found.has(parent) || this.#matches(one, mayRemember)) this.#found.add(pid);
        return this.#found.has(pid);
      });
  }

  #matches(one: WriterProcess, mayRemember: boolean): boolean {
    const { agentId, assignmentIds, services, marks, pids } = this.#criteria;
    if (pids.includes(one.pid)) return true;
    const { mark, variables } = tagsOf(one, mayRemember);
    if (marks.includes(mark)) return true;
    if (!variables.includes(`${agentVariable}=${agentId}`)) return false;
    return variables.some((variable) => variable.startsWith(`${hookVariable}=`))
      ? services.some((service) => variables.includes(`ORION_SERVICE_NAME=${service}`))
      : assignmentIds.some((id) => variables.includes(`${assignmentVariable}=${id}`));
  }
}

/** proc(5), `/proc/PID/maps`: the inode and path of a shared, writable mapping. */
const sharedMapping = /^\S+ .w.s \S+ \S+ (\d+) *(.*)$/gm;
const anySharedMapping = /^\S+ ...s \S+ \S+ (\d+) *(.*)$/gm;
/** Shared memory has inode numbers too, which a file of a volume may have by chance. */
const sharedMemory = /^(\/dev\/zero|\/SYSV|\/memfd:|\/\[aio\]|anon_inode:)/;

/** Throws if the agent may not inspect one of the processes. */
export function mappedInodesOf(pids: Iterable<number>, mapping = sharedMapping): ReadonlySet<bigint> {
  const inodes = new Set<bigint>();
  for (const pid of pids) {
    for (const [, inode = '0', path = ''] of readMaps(pid).matchAll(mapping)) {
      if (!sharedMemory.test(path)) inodes.add(BigInt(inode));
    }
  }
  return inodes;
}

/**
 * The shared, writable mappings, each with two links to its file: only root may follow the first, and the
 * second needs its name.
 */
export function* mappedFilesOf(pids: readonly number[]): Generator<{ inode: bigint; link: string }> {
  for (const pid of pids) {
    for (const [line, inode = '0', path] of (unlessUnreadable(() => readMaps(pid)) ?? '').matchAll(
      sharedMapping,
    )) {
      for (const link of [`map_files/${line.split(' ', 1)[0]}`, `root${path}`])
        yield { inode: BigInt(inode), link: `/proc/${pid}/${link}` };
    }
  }
}

/** The descriptors that are open for writing, with their links in /proc. */
export function* writableFilesOf(pids: readonly number[]): Generator<{ inode: bigint; link: string }> {
  for (const pid of pids) {
    for (const descriptor of entriesIn(`/proc/${pid}/fd`)) {
      // Unlike stat, this does not wait for the file system. Kernels before 5.14 lack the inode there.
      const info =
        unlessUnreadable(() => fs.readFileSync(`/proc/${pid}/fdinfo/${descriptor}`, 'latin1')) ?? '';
      if (!/^flags:\s*\d*[12]$/m.test(info)) continue;
      const link = `/proc/${pid}/fd/${descriptor}`;
      const inode =
        /^ino:\s*(\d+)/m.exec(info)?.[1] ?? unlessUnreadable(() => fs.statSync(link, { bigint: true }).ino);
      if (inode !== undefined && BigInt(inode) > 0n) yield { inode: BigInt(inode), link };
    }
  }
}

/** The inodes of files that are open for writing, or mapped. */
export function openInodesOf(pids: readonly number[]): ReadonlySet<bigint> {
  const inodes = Array.from(writableFilesOf(pids), ({ inode }) => inode);
  // In this order, since a program maps a file before it closes it. It may also have made a written mapping read-only.
  return new Set([...inodes, ...mappedInodesOf(pids, anySharedMapping)]);
}

/** Those of all processes that the agent may inspect. */
export function allMappedInodes(): ReadonlySet<bigint> {
  const pids = fs.readdirSync('/proc').map(Number).filter(Number.isInteger);
  return new Set(pids.flatMap((pid) => Array.from(unlessUnreadable(() => mappedInodesOf([pid])) ?? [])));
}

function readMaps(pid: number): string {
  try {
    return fs.readFileSync(`/proc/${pid}/maps`, 'latin1');
  } catch (error) {
    if (isErrno(error, 'ENOENT', 'ESRCH')) return '';
    throw isErrno(error, 'EACCES', 'EPERM') ? foreignProcess(pid) : error;
  }
}

export const foreignProcess = (pid: number): Error =>
  new Error(`process ${pid} uses the volume as another user, so it cannot be paused: run the agent as root`);
