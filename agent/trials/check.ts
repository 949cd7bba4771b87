// Readiness checks for the services of a trial (run.ts). A service is checked with the health check of its
// manifest, or else with that of its image. Without either, it is enough that it listens, or keeps running.
//
// Each `await...` function resolves with undefined on success, and otherwise with the problem. That text may
// include the output of the service, so the caller must mask its secrets.

import type { Clock } from '../../src/lib/clock.ts';
import { sleep } from '../../src/lib/until.ts';
import { type Check, checkDefaults, startSecondsDefault } from '../../src/model/services/health.ts';
import { helperPath } from '../../src/platform/helper-programs.ts';
import { readOr } from '../../src/platform/process/proc-files.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { runProgram } from '../runtimes/process/program.ts';
import type { BesideEnd, Isolated, IsolateOptions } from '../runtimes/runtime.ts';

export interface CheckOptions extends IsolateOptions {
  readonly clock: Clock;
}

export interface PortCheck {
  readonly port: number;
  /** Absent: a connection is enough. */
  readonly path: string | undefined;
  readonly headers: Readonly<Record<string, string>>;
}

interface Attempt {
  readonly subject: string;
  readonly timeoutMs: number;
  readonly start: (onEnd: (end: BesideEnd) => void) => () => void;
}

interface Repetition {
  readonly attempt: Attempt | undefined;
  /** Once it succeeds, `attempt` gets one more chance. */
  readonly readiness?: Attempt | undefined;
  readonly isLate: () => boolean;
}

interface PortWait {
  readonly ports: readonly number[];
  /** False: it counts as ready once it is late. */
  readonly isRequired: boolean;
  readonly isLate: () => boolean;
}

const retryMs = 500;
const uncheckedMs = 5_000;
/** A test's command may read all the data. */
const commandMs = 30 * 60_000;
const healthCheckMsMin = 15_000;
const toleranceMsMax = 60_000;

/** The time that the service has to start, from its manifest or its image. */
export const startPeriodMs = ({ health }: Assigned, { check }: Pick<Isolated, 'check'>): number =>
  (health?.startSeconds ?? Math.max(startSecondsDefault, check?.startSeconds ?? 0)) * 1_000;

/** The health check from the manifest, or else from the image. */
export const healthCheckFor = (isolated: Isolated, { health }: Assigned): Check | undefined =>
  [health?.ready, health?.live, isolated.check?.check].find((one) => one && one.message === undefined);

/** How long `check` may fail before a replica counts as unready. A single failure may be due to a busy machine. */
export function failureToleranceMs(check: Check): number {
  const { failures = checkDefaults.failures, everySeconds = checkDefaults.everySeconds } = check;
  return Math.min(toleranceMsMax, Math.max(1, failures - 1) * everySeconds * 1_000);
}

export const awaitCheck = (
  isolated: Isolated,
  options: CheckOptions,
  isLate: () => boolean,
): Promise<string | undefined> =>
  repeat(isolated, options, { attempt: healthAttempt(isolated, options), isLate });

export const awaitCommand = (
  isolated: Isolated,
  options: CheckOptions,
  command: readonly string[],
  isLate: () => boolean,
): Promise<string | undefined> =>
  repeat(isolated, options, {
    attempt: commandAttempt(isolated, command, commandMs),
    readiness: healthAttempt(isolated, options),
    isLate,
  });

/**
 * Repeats the attempt until it succeeds, the program exits, or time is up. A command that fails after the
 * readiness check has passed is not repeated, since the service has started by then.
 */
async function repeat(
  isolated: Isolated,
  options: CheckOptions,
  { attempt, readiness, isLate }: Repetition,
): Promise<string | undefined> {
  const { assigned, clock, signal } = options;
  for (;;) {
    const hasStarted = readiness !== undefined && (await runOnce(readiness, options)).hasSucceeded;
    const end = attempt && (await runOnce(attempt, options));
    const exit = await describeExit(isolated, assigned);
    if (exit !== undefined || attempt === undefined || end?.hasSucceeded !== false) return exit;
    const problem = describeEnd(`${attempt.subject} of ${assigned.service}`, end);
    if (hasStarted || isLate()) return withOutput(problem, assigned, isolated);
    await sleep(retryMs, { clock, signal });
  }
}

/** Waits until it listens on one of `ports`. Without any, it must keep running for a few seconds. */
export async function awaitPort(
  isolated: Isolated,
  { assigned, clock, signal }: CheckOptions,
  { ports, isRequired, isLate }: PortWait,
): Promise<string | undefined> {
  if (ports.length === 0) await sleep(uncheckedMs, { clock, signal });
  for (;;) {
    const isOpen = ports.length === 0 || listeningPorts(isolated).some((port) => ports.includes(port));
    const exit = await describeExit(isolated, assigned);
    if (exit !== undefined || isOpen) return exit;
    if (isLate()) break;
    await sleep(retryMs, { clock, signal });
  }
  const problem = `${assigned.service} does not listen on port ${ports.join(' or ')}, as the running version does`;
  return isRequired ? withOutput(problem, assigned, isolated) : undefined;
}

/** The TCP ports that are open in its network namespace. */
export function listeningPorts({ pid }: Isolated): readonly number[] {
  const sockets = readOr(`/proc/${pid}/net/tcp`) + readOr(`/proc/${pid}/net/tcp6`);
  return Array.from(sockets.matchAll(/:(\w{4}) 0+:0000 0A /g), ([, port = '']) => Number.parseInt(port, 16));
}

async function describeExit(isolated: Isolated, { service }: Assigned): Promise<string | undefined> {
  const exit = await isolated.endOf();
  return exit && describeEnd(`the service ${service}`, exit);
}

export const describeEnd = (subject: string, { words, output }: BesideEnd): string =>
  `${subject} ${words}${output === '' ? '' : `:\n${output}`}`;

/** Adds the last output of a service that still runs. */
export async function withOutput(
  problem: string,
  { service }: Assigned,
  isolated: Isolated,
): Promise<string> {
  const output = (await isolated.output?.()) ?? '';
  return output === '' ? problem : `${problem}\nThe last output of ${service}:\n${output}`;
}

const commandAttempt = (isolated: Isolated, argv: readonly string[], timeoutMs: number): Attempt => ({
  subject: `the command ${argv[0]}`,
  timeoutMs,
  start: (onEnd) => isolated.run(argv, onEnd),
});

function healthAttempt(isolated: Isolated, { assigned, ports }: CheckOptions): Attempt | undefined {
  const check = healthCheckFor(isolated, assigned);
  if (check === undefined) return undefined;
  const timeoutMs = Math.max(healthCheckMsMin, (check.timeoutSeconds ?? 0) * 1_000);
  if (check.command !== undefined) return commandAttempt(isolated, check.command, timeoutMs);
  const asked = check.tcp ?? check.port ?? assigned.workload.ports[0]?.name ?? '';
  const port = typeof asked === 'number' ? asked : ports[asked];
  if (port === undefined) return undefined;
  const probe: PortCheck = { port, path: check.http, headers: check.headers ?? {} };
  // An agent that is not root reaches only the containers of its own rootless engine.
  const asUser = process.getuid?.() === 0 ? [] : ['--user', '--preserve-credentials'];
  const enter = ['nsenter', '--target', String(isolated.pid), '--net', ...asUser];
  const argv = [...enter, process.execPath, helperPath('portProbe'), JSON.stringify(probe)];
  const environment = { PATH: process.env['PATH'] ?? '' };
  return {
    subject: 'the health check',
    timeoutMs,
    start: (onEnd) => runProgram({ argv, cwd: '/', environment }, onEnd),
  };
}

async function runOnce({ start, timeoutMs }: Attempt, { clock, signal }: CheckOptions): Promise<BesideEnd> {
  const over = new AbortController();
  let cancel: (() => void) | undefined;
  const ended = new Promise<BesideEnd>((resolve) => (cancel = start(resolve)));
  const late: BesideEnd = {
    words: `did not end within ${timeoutMs / 1_000} s`,
    hasSucceeded: false,
    output: '',
  };
  try {
    return await Promise.race([
      ended,
      sleep(timeoutMs, { clock, signal: AbortSignal.any([signal, over.signal]) }).then(() => late),
    ]);
  } finally {
    over.abort();
    cancel?.();
  }
}
