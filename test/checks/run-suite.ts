// Runs one suite as a child process, with a time limit and its output in a log file.

import { spawn } from 'node:child_process';
import { closeSync, existsSync, openSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../e2e/program.ts';
import { countPrinted, type Counts, countVitest, type Result, resultOf } from './counting.ts';
import type { Suite } from './suites.ts';

export interface Run {
  readonly logDirectory: string;
  readonly env: NodeJS.ProcessEnv;
  readonly signal: AbortSignal;
}

export interface Outcome extends Result {
  readonly output: string;
  readonly seconds: number;
}

/** These only stop a suite that hangs. Background suites get little CPU time until the others have finished. */
const limits = { foreground: '45m', background: '180m' };

/**
 * Resolves with the exit status, or the name of a signal. timeout(1) signals the command's whole process group. It
 * starts no session, unlike `detached`: Linux may share the CPU evenly between sessions, whatever their priority.
 */
export function execute(
  command: string,
  logName: string,
  isBackground: boolean,
  run: Run & Pick<Suite, 'timeout'>,
): Promise<number | string> {
  const prefix = isBackground
    ? `nice -n 19 timeout -k 30 ${limits.background}`
    : `timeout -k 30 ${run.timeout ?? limits.foreground}`;
  const log = openSync(join(run.logDirectory, `${logName}.log`), 'w');
  const child = spawn('sh', ['-c', `exec ${prefix} ${command}`], {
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

export async function runSuite(suite: Suite, run: Run): Promise<Outcome> {
  const startedMs = performance.now();
  const json = join(run.logDirectory, `${suite.name}.json`);
  rmSync(json, { force: true });
  const reporters = ' --reporter=default --reporter=json --outputFile.json="$ORION_CHECK_REPORT"';
  const command = suite.command + (suite.report === 'vitest' ? reporters : '');
  const env = { ...run.env, ORION_CHECK_REPORT: json };
  const exit = await execute(command, suite.name, suite.slots === 'background', {
    ...run,
    env,
    timeout: suite.timeout,
  });
  const output = readFileSync(join(run.logDirectory, `${suite.name}.log`), 'utf8');
  const count: Record<Suite['report'], () => Counts | undefined> = {
    status: () => ({ passed: exit === 0 ? 1 : 0, failed: 0, skipped: [] }),
    vitest: () => (existsSync(json) ? countVitest(readFileSync(json, 'utf8')) : undefined),
    printed: () => countPrinted(output),
  };
  return {
    ...resultOf(count[suite.report](), exit),
    output,
    seconds: (performance.now() - startedMs) / 1_000,
  };
}
