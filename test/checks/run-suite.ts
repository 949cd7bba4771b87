// Runs one suite as a child process, with a time limit and its output in a log file.

import { spawn } from 'node:child_process';
import { closeSync, existsSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { withoutAuthorities } from '../authorities.ts';
import { projectRoot } from '../e2e/program.ts';
import {
  countPrinted,
  type Counts,
  countVitest,
  cpuSecondsIn,
  leftBehind,
  type Result,
  resultOf,
} from './counting.ts';
import type { Suite } from './suite.ts';

export interface Run {
  readonly logDirectory: string;
  readonly env: NodeJS.ProcessEnv;
  readonly signal: AbortSignal;
  readonly isFull: boolean;
  /** A command that runs the rest of its arguments. It reports their CPU time, and the processes that they leave behind. */
  readonly wrapper: string;
  /** Starts to watch the machine. The returned function stops, and gives what has changed. */
  readonly watchHost: () => () => readonly string[];
}

export interface Outcome extends Result {
  readonly output: string;
  readonly seconds: number;
  readonly cpuSeconds: number;
  /** Its temporary directory, which is kept only after a failure. */
  readonly scratch: string;
}

/** It only stops a suite that hangs. */
const defaultTimeout = '45m';

/**
 * Resolves with the exit status, or the name of a signal. It starts no session, unlike `detached`: Linux may share the
 * CPU evenly between sessions, however many processes each has.
 */
function execute(command: string, logName: string, run: Run): Promise<number | string> {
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

export async function runSuite(suite: Suite, run: Run, logName = suite.name): Promise<Outcome> {
  const startedMs = performance.now();
  const json = join(run.logDirectory, `${logName}.json`);
  rmSync(json, { force: true });
  const reporters = ' --reporter=default --reporter=json --outputFile.json="$ORION_CHECK_REPORT"';
  // timeout(1) signals the command's whole process group.
  const limit = `timeout -k 30 ${suite.timeout ?? defaultTimeout}`;
  const command = `${limit} ${suite.command}${suite.report === 'vitest' ? reporters : ''}`;
  const sizes = Object.entries(suite.sizes ?? {}).map(
    ([name, [usual, full]]) => [name, String(run.isFull ? full : usual)] as const,
  );
  const scratch = mkdtempSync(join(tmpdir(), `orion-suite-${logName}-`));
  const env = {
    ...Object.fromEntries(sizes),
    ...run.env,
    ...(suite.usesRegistry ? {} : withoutAuthorities),
    ...(suite.seed === undefined ? {} : { ORION_TEST_SEED: String(suite.seed) }),
    TMPDIR: scratch,
    ORION_CHECK_REPORT: json,
  };
  const stopWatching = run.watchHost();
  const exit = await execute(`${run.wrapper} ${command}`, logName, { ...run, env });
  const hostChanges = stopWatching().map((change) => `this machine changed during the suite: ${change}`);
  const output = readFileSync(join(run.logDirectory, `${logName}.log`), 'utf8');
  const count: Record<Suite['report'], () => Counts | undefined> = {
    status: () => ({ passed: exit === 0 ? 1 : 0, failed: 0, skipped: [] }),
    vitest: () => (existsSync(json) ? countVitest(readFileSync(json, 'utf8')) : undefined),
    printed: () => countPrinted(output),
  };
  const result = resultOf(suite.name, count[suite.report](), exit, [...leftBehind(output), ...hostChanges]);
  if (result.failed === 0) await rm(scratch, { recursive: true });
  return {
    ...result,
    scratch,
    output,
    seconds: (performance.now() - startedMs) / 1_000,
    cpuSeconds: cpuSecondsIn(output),
  };
}
