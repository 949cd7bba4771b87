// Runs one suite as a child process, with a time limit and its output in a log file.

import { spawn } from 'node:child_process';
import { closeSync, existsSync, openSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { withoutAuthorities } from '../authorities.ts';
import { projectRoot } from '../e2e/program.ts';
import { countPrinted, type Counts, countVitest, leftBehind, type Result, resultOf } from './counting.ts';
import type { Suite } from './suite.ts';

export interface Run {
  readonly logDirectory: string;
  readonly env: NodeJS.ProcessEnv;
  readonly signal: AbortSignal;
  readonly isFull: boolean;
  /** A command that runs the rest of its arguments, and reports the processes that they leave behind. */
  readonly reaper: string;
  /** Starts to watch the machine. The returned function stops, and gives what has changed. */
  readonly watchHost: () => () => readonly string[];
}

export interface Outcome extends Result {
  readonly output: string;
  readonly seconds: number;
}

/** These only stop a suite that hangs. Background suites get little CPU time until the others have finished. */
const limits = { foreground: '45m', background: '180m' };

/**
 * Resolves with the exit status, or the name of a signal. It starts no session, unlike `detached`: Linux may share the
 * CPU evenly between sessions, whatever their priority.
 */
export function execute(
  command: string,
  logName: string,
  run: Pick<Run, 'logDirectory' | 'env' | 'signal'>,
): Promise<number | string> {
  const log = openSync(join(run.logDirectory, `${logName}.log`), 'w');
  const child = spawn('sh', ['-c', `exec ${command}`], {
    cwd: projectRoot,
    env: run.env,
    stdio: ['ignore', log, log],
  });
  closeSync(log);
  const stop = (): void => void child.kill();
  run.signal.addEventListener('abort', stop);
  return new Promise<number | string>((resolve) => {
    child.once('error', (error) => resolve(error.message));
    child.once('exit', (status, signal) => resolve(status ?? String(signal)));
  }).finally(() => run.signal.removeEventListener('abort', stop));
}

/** timeout(1) signals the command's whole process group. */
export function withTimeLimit(command: string, { slots, timeout }: Pick<Suite, 'slots' | 'timeout'>): string {
  return slots === 'background'
    ? `nice -n 19 timeout -k 30 ${limits.background} ${command}`
    : `timeout -k 30 ${timeout ?? limits.foreground} ${command}`;
}

export async function runSuite(suite: Suite, run: Run, logName = suite.name): Promise<Outcome> {
  const startedMs = performance.now();
  const json = join(run.logDirectory, `${logName}.json`);
  rmSync(json, { force: true });
  const reporters = ' --reporter=default --reporter=json --outputFile.json="$ORION_CHECK_REPORT"';
  const command = withTimeLimit(suite.command + (suite.report === 'vitest' ? reporters : ''), suite);
  const sizes = Object.entries(suite.sizes ?? {}).map(
    ([name, [usual, full]]) => [name, String(run.isFull ? full : usual)] as const,
  );
  const env = {
    ...Object.fromEntries(sizes),
    ...run.env,
    ...(suite.usesRegistry ? {} : withoutAuthorities),
    ORION_CHECK_REPORT: json,
  };
  const stopWatching = run.watchHost();
  const exit = await execute(`${run.reaper} ${command}`, logName, { ...run, env });
  const hostChanges = stopWatching().map((change) => `this machine changed during the suite: ${change}`);
  const output = readFileSync(join(run.logDirectory, `${logName}.log`), 'utf8');
  const count: Record<Suite['report'], () => Counts | undefined> = {
    status: () => ({ passed: exit === 0 ? 1 : 0, failed: 0, skipped: [] }),
    vitest: () => (existsSync(json) ? countVitest(readFileSync(json, 'utf8')) : undefined),
    printed: () => countPrinted(output),
  };
  return {
    ...resultOf(count[suite.report](), exit, [...leftBehind(output), ...hostChanges]),
    output,
    seconds: (performance.now() - startedMs) / 1_000,
  };
}
