// Decides whether an isolated service works.
//
// K1. The check is the test's command, else the service's health check, else that of its image, else a connection to its first port.
//     Without any, the program must keep running for a few seconds.
// K2. A failed check is repeated until the service's `health.startSeconds` have passed, or its program has ended. A command
//     that fails after the health check has passed is not repeated: the service has started by then.

import { setTimeout as sleep } from 'node:timers/promises';
import { type Check, startSecondsDefault } from '../../src/model/services/health.ts';
import { helperPath } from '../../src/platform/helper-programs.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { runProgram } from '../runtimes/process/program.ts';
import type { BesideEnd, Isolated, IsolateOptions } from '../runtimes/runtime.ts';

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

const retryMs = 500;
const uncheckedMs = 5_000;
/** A test's command may read all the data. */
const commandMs = 30 * 60_000;
const healthCheckMsMin = 15_000;

/** How long the service may take to pass its check. */
export const startMsOf = ({ health }: Assigned, { check }: Pick<Isolated, 'check'>): number =>
  (health?.startSeconds ?? Math.max(startSecondsDefault, check?.startSeconds ?? 0)) * 1_000;

/** Returns why the service does not work. The text may have its output, and so its secrets. */
export async function checkService(
  isolated: Isolated,
  options: IsolateOptions,
  command: readonly string[] | undefined,
): Promise<string | undefined> {
  const { assigned, signal } = options;
  const declared = declaredCheckOf(isolated, assigned);
  const health = healthAttempt(isolated, options, declared ?? {}); // K1
  const attempt = command === undefined ? health : commandAttempt(isolated, command, commandMs);
  const readiness = command && declared && health;
  const endMs = performance.now() + startMsOf(assigned, isolated);
  if (attempt === undefined) await sleep(uncheckedMs, undefined, { signal });
  for (;;) {
    const hasStarted = readiness !== undefined && (await runOnce(readiness, signal)).hasSucceeded;
    const end = attempt && (await runOnce(attempt, signal));
    const exit = await isolated.endOf();
    if (exit !== undefined) return describeEnd(`the service ${assigned.service}`, exit);
    if (attempt === undefined || end?.hasSucceeded !== false) return undefined;
    const problem = describeEnd(`${attempt.subject} of ${assigned.service}`, end);
    if (hasStarted || performance.now() > endMs) return withOutput(problem, assigned, isolated); // K2
    await sleep(retryMs, undefined, { signal });
  }
}

/** Runs the health check of a service that was ready. Returns why it has failed, as {@link checkService} does. */
export async function checkOnce(isolated: Isolated, options: IsolateOptions): Promise<string | undefined> {
  const { assigned, signal } = options;
  const attempt = healthAttempt(isolated, options, declaredCheckOf(isolated, assigned) ?? {});
  const end = attempt && (await runOnce(attempt, signal));
  if (end?.hasSucceeded !== false) return undefined;
  return withOutput(
    describeEnd(`${assigned.service} was ready, and then its health check`, end),
    assigned,
    isolated,
  );
}

const declaredCheckOf = (isolated: Isolated, { health }: Assigned): Check | undefined =>
  [health?.ready, health?.live, isolated.check?.check].find((one) => one && one.message === undefined);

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

function healthAttempt(
  isolated: Isolated,
  { assigned: { workload }, ports }: IsolateOptions,
  check: Check,
): Attempt | undefined {
  const timeoutMs = Math.max(healthCheckMsMin, (check.timeoutSeconds ?? 0) * 1_000);
  if (check.command !== undefined) return commandAttempt(isolated, check.command, timeoutMs);
  const asked = check.tcp ?? check.port ?? workload.ports[0]?.name ?? '';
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

async function runOnce({ start, timeoutMs }: Attempt, signal: AbortSignal): Promise<BesideEnd> {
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
      sleep(timeoutMs, late, { signal: AbortSignal.any([signal, over.signal]) }),
    ]);
  } finally {
    over.abort();
    cancel?.();
  }
}
