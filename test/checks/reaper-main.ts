// Runs a command, reports and kills the processes that it left behind, and prints the CPU time of all:
// `tini -s -- node reaper-main.js COMMAND...`.
// tini is a subreaper, so every process that the command started stays below it, also one that became a daemon.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { constants } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { proxyLimits } from '../../src/lib/limits.ts';
import { meterCpu } from './cpu-meter.ts';

/** A proxy or a helper exits by itself some seconds after its agent's directory is gone. A proxy that no agent has reached waits longest. */
const graceMs = Number(process.env['ORION_CHECK_GRACE_MS'] ?? proxyLimits.firstAgentMs + 10_000);
const pollMs = 100;

function read(pid: number, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8');
  } catch {
    return ''; // It has exited.
  }
}

/** Its directory usually names the test that started it. */
function describe(pid: number): string {
  const command = read(pid, 'cmdline').replaceAll(/[\0\n]/g, ' ');
  try {
    return `${command}(in ${readlinkSync(`/proc/${pid}/cwd`)})`;
  } catch {
    return command;
  }
}

/** The processes that tini has adopted. The children of each are adopted in turn when it dies. */
const orphans = (): number[] =>
  readdirSync('/proc')
    .map(Number)
    .filter((pid) => pid !== process.pid && read(pid, 'status').includes(`\nPPid:\t${process.ppid}\n`));

const [program = '', ...args] = process.argv.slice(2);
const stopMeter = meterCpu(process.ppid);
const child = spawn(program, args, { stdio: 'inherit' });
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => child.kill());
const [status, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals];

const endedMs = performance.now();
while (orphans().length > 0 && performance.now() - endedMs < graceMs) await sleep(pollMs);

const killed = new Set<number>();
const survivors = (): number[] => orphans().filter((pid) => !killed.has(pid));
for (let pids = survivors(); pids.length > 0; pids = survivors()) {
  for (const pid of pids) {
    process.stdout.write(`\nleft behind: ${describe(pid)}\n`);
    killed.add(pid);
    try {
      process.kill(pid, 'SIGKILL');
    } catch {
      // It has exited.
    }
  }
  await sleep(pollMs);
}
process.stdout.write(`\nCPU seconds: ${stopMeter()}\n`);
process.exitCode = status ?? 128 + constants.signals[signal];
