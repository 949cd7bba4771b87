// Sums the resource usage of each replica's processes by their marks (process-table.ts).
//
// W1. This runs every few seconds, so it reads as little as possible. Unmarked processes, the majority, are reread only once in
//     `foreignScans` scans, in case their pid was reused.
// W2. The CPU time of an exited process is added to its parent when it is reaped, so a replica's total keeps growing.

import * as fs from 'node:fs';
import { uptime } from 'node:os';
import type { ProcessIdentity } from '../../../src/protocol/agent/agent-directory.ts';
import { readBeginning } from '../../files.ts';
import { hasProc, readMark } from './process-table.ts';

export interface Used {
  readonly cpuSeconds: number;
  /** Resident, in bytes. */
  readonly memory: number;
}

const foreignScans = 12;
/** A process of this age has its mark, because the shell that starts it sets the mark first. */
const markedSeconds = 2;
/** proc(5): times are in hundredths of a second on every platform. */
const ticksPerSecond = 100;

interface Known {
  readonly startTime: string;
  readonly mark: string | undefined;
}

const marked = new Map<number, Known>();
let foreign = new Set<string>();
let looks = 0;
let current: ReadonlyMap<string, Used> | undefined;

/** The usage of all processes with `mark`, or of `leader` alone on a system without marks. Cached for one turn. */
export function usageOf(mark: number, leader: ProcessIdentity): Used | undefined {
  if (!hasProc) return undefined;
  if (current === undefined) {
    current = readAll();
    setImmediate(() => (current = undefined));
  }
  return current.get(String(mark)) ?? usageOfOne(leader);
}

export function usageOfOne({ pid, startTime }: ProcessIdentity): Used | undefined {
  const used = readUsage(String(pid));
  return used?.startTime === startTime ? used : undefined;
}

/**
 * The bytes used by all processes with `mark`, with shared pages divided among their users. Much more expensive than `usageOf`.
 * Undefined if the system does not report it.
 */
export function exactMemoryOf(mark: number): number | undefined {
  let sum = 0;
  for (const [pid, known] of marked) {
    if (known.mark !== String(mark)) continue;
    const kibibytes = /^Pss:\s+(\d+) kB$/m.exec(readBeginning(`/proc/${pid}/smaps_rollup`))?.[1];
    if (kibibytes !== undefined) sum += Number(kibibytes) * 1_024;
    else if ((readUsage(String(pid))?.memory ?? 0) > 0) return undefined; // One that has ended uses nothing.
  }
  return sum === 0 ? undefined : sum;
}

function readAll(): ReadonlyMap<string, Used> {
  const sums = new Map<string, Used>();
  const seen = new Set<number>();
  if (looks % foreignScans === 0) foreign = new Set();
  looks += 1;
  for (const name of fs.readdirSync('/proc')) {
    const pid = Number(name);
    if (!Number.isInteger(pid) || foreign.has(name)) continue;
    const used = readUsage(name);
    if (used === undefined) continue;
    seen.add(pid);
    const mark = markOf(pid, used.startTime);
    if (mark === undefined) {
      const seconds = uptime() - Number(used.startTime) / ticksPerSecond;
      if (seconds > markedSeconds) foreign.add(name); // W1
      continue;
    }
    const { cpuSeconds = 0, memory = 0 } = sums.get(mark) ?? {};
    sums.set(mark, { cpuSeconds: cpuSeconds + used.cpuSeconds, memory: memory + used.memory });
  }
  for (const pid of marked.keys()) if (!seen.has(pid)) marked.delete(pid);
  return sums;
}

function markOf(pid: number, startTime: string): string | undefined {
  const known = marked.get(pid);
  if (known?.startTime === startTime) return known.mark;
  const mark = readMark(pid);
  if (mark !== undefined) marked.set(pid, { startTime, mark });
  return mark;
}

/** proc(5), `/proc/PID/stat`: fields 14 to 17 are times of the process and of its children, 22 is its start, 24 its resident pages. */
function readUsage(pid: string): (Used & { readonly startTime: string }) | undefined {
  const text = readBeginning(`/proc/${pid}/stat`);
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ', 22);
  const startTime = fields[19];
  if (startTime === undefined) return undefined;
  const ticks = fields.slice(11, 15).reduce((sum, field) => sum + Number(field), 0);
  return { startTime, cpuSeconds: ticks / ticksPerSecond, memory: Number(fields[21]) * pageBytes };
}

const pageBytes = readPageBytes();

/** From the auxiliary vector (getauxval(3)): pairs of words, of which AT_PAGESZ names the size of a page. */
function readPageBytes(): number {
  const sizeKey = 6;
  try {
    const vector = fs.readFileSync('/proc/self/auxv');
    const word = ['arm', 'ia32'].includes(process.arch) ? 4 : 8;
    for (let at = 0; at + 2 * word <= vector.length; at += 2 * word) {
      if (vector.readUInt32LE(at) === sizeKey) return vector.readUInt32LE(at + word);
    }
  } catch {
    // No /proc here.
  }
  return 4_096;
}
