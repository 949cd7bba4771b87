// Reads the local agent's process details from /proc.

import { readFileSync } from 'node:fs';
import { uptime } from 'node:os';
import { join } from 'node:path';
import { readLock } from '../../../agent/lock.ts';
import { isAlive } from '../../../agent/runtimes/process/process-table.ts';

/** The unit of times in /proc, in milliseconds. */
const tickMs = 10;

export interface AgentProcess {
  readonly uid: number;
  readonly startedMs: number;
  readonly commandLine: string;
  readonly environment: Readonly<Record<string, string>>;
}

/** Undefined if no agent holds `dataDir`. */
export function agentProcess(dataDir: string): AgentProcess | undefined {
  const holder = readLock(join(dataDir, 'LOCK'));
  if (holder === undefined || !isAlive(holder)) return undefined;
  const read = (name: string): string => readFileSync(`/proc/${holder.pid}/${name}`, 'utf8');
  const variables = read('environ')
    .split('\0')
    .map((one) => [one.slice(0, one.indexOf('=')), one.slice(one.indexOf('=') + 1)]);
  return {
    uid: Number(/^Uid:\s+(\d+)/m.exec(read('status'))?.[1]),
    startedMs: Date.now() - uptime() * 1_000 + Number(holder.startTime) * tickMs,
    commandLine: read('cmdline').replaceAll('\0', ' '),
    environment: Object.fromEntries(variables),
  };
}
