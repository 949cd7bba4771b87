// One replica, from its first start to its end: a function of what happened to what to do next. No clock, no process.
//
//   new ─▶ launching ─▶ starting ─▶ running ─▶ (its end) ─▶ waiting ─▶ launching …   as the policy says
//                └────────────────────┴─▶ stopping ─▶ ended                          when it is not wanted
//
// S1. An end that was asked for is STOPPED and never a failure: nothing restarts it.
// S2. At most one process: `launching` is entered only when the last one and its whole group are gone or killed.
// S3. The first failure is followed by a start at once, others in a row by a growing back-off; a replica that stays up for
//     `stableMs` begins anew.
// S4. While `launching` it cannot be stopped: its process may exist already. It is stopped when that is known.
// S5. The kernel's word of an end may come late, when the next process lives: it counts for its own process alone.
// S6. A program that shall never be restarted runs at most once: also if it was stopped, or if nothing says how it ended.
// S7. A replica that serves is reported to be stopping before it is asked to: clients and proxies have `leaveMs` to turn to others.
// S8. A replica that failed its live check is stopped like any other, and then counts as crashed.
// S9. One that exceeds its limit of memory is killed at once, as the kernel does it, and counts as crashed.
// S10. An attempt of a job (attempt.ts) that ended by itself keeps that result, even if it is not wanted any more.

import { unreachable } from '../../src/lib/assert.ts';
import { lastLinesHeading } from '../../src/model/services/replica.ts';
import type { Replica, ReplicaEnd, ReplicaPhase } from '../../src/protocol/agent/agent-directory.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { isSameHandle, type Handle } from '../runtimes/runtime.ts';
import { isAttempt } from './attempt.ts';

export interface ReplicaTiming {
  /** A process that lives this long runs. */
  readonly aliveMs: number;
  /** A process that lives this long is stable; above `aliveMs`. */
  readonly stableMs: number;
  /** S7. */
  readonly leaveMs: number;
}

/** How a process ended. */
export interface Exit {
  /** 128 + number for a signal, as shells have it; undefined if nothing recorded it. */
  readonly code: number | undefined;
  readonly signal: string | undefined;
  /** The last lines that it wrote. */
  readonly lastLines: string;
  /** In words: it was killed for memory. */
  readonly outOfMemory?: string | undefined;
  /** What this node lacks, so that the program could not run. */
  readonly obstacle?: string | undefined;
  /** Processes that it started were still there, and were ended. */
  readonly leftOthers?: boolean;
}

export type ReplicaInput =
  /** `isServing`: S7. */
  | { readonly kind: 'want'; readonly wanted: 'running' | 'stopped'; readonly isServing?: boolean }
  /** After the agent's own start: the process that was found, or how it ended; neither if none was started. */
  | {
      readonly kind: 'restored';
      readonly process: Handle | undefined;
      readonly startedAt: string;
      readonly exit: Exit | undefined;
    }
  | { readonly kind: 'launched'; readonly process: Handle; readonly startedAt: string }
  | { readonly kind: 'launchFailed'; readonly reason: string; readonly message: string }
  | { readonly kind: 'exited'; readonly process: Handle; readonly exit: Exit }
  /** Its live check has failed. */
  | {
      readonly kind: 'unhealthy';
      readonly process: Handle;
      readonly message: string;
      readonly isServing: boolean;
    }
  /** It uses more memory than it may, or lost processes for that. */
  | { readonly kind: 'outOfMemory'; readonly process: Handle; readonly message: string }
  /** An attempt has exceeded its time-out. */
  | { readonly kind: 'timedOut' }
  /** After `stopping`: nothing of its group is left. */
  | { readonly kind: 'groupGone' }
  | { readonly kind: 'wake' };

export type ReplicaEffect =
  | { readonly kind: 'launch' }
  | {
      readonly kind: 'signal';
      readonly process: Handle;
      readonly signal: NodeJS.Signals;
      /** Only after so long; a change of phase cancels it. */
      readonly afterMs?: number;
    }
  /** Input `wake` after so long; a change of phase cancels it. */
  | { readonly kind: 'wakeAfter'; readonly delayMs: number }
  /** The same, after the back-off of this failure in a row; 0 is the first, which waits for nothing. */
  | { readonly kind: 'retry'; readonly attempt: number };

/** S3, for one whose hook or build failed, which costs much and had its own retries: the back-off begins as if it had failed so often before. */
const longPause = 5;

export interface Step {
  readonly replica: Replica;
  readonly effects: readonly ReplicaEffect[];
}

type Live = Extract<ReplicaPhase, { kind: 'starting' | 'running' | 'stopping' }>;

export function newReplica(assigned: Assigned): Replica {
  return { assigned, wanted: assigned.desired, restarts: 0, failures: 0, phase: { kind: 'new' } };
}

export function step(replica: Replica, input: ReplicaInput, timing: ReplicaTiming): Step {
  switch (input.kind) {
    case 'want':
      return onWant(
        input.wanted === replica.wanted ? replica : { ...replica, wanted: input.wanted },
        input.isServing === true ? timing.leaveMs : 0,
      );
    case 'restored':
      return onRestored(replica, input, timing);
    case 'launched':
      return onLaunched(replica, input, timing);
    case 'launchFailed':
      return settle(replica, { state: 'failed', reason: input.reason, message: input.message });
    case 'exited':
      return isOf(replica.phase, input.process) ? onExited(replica, input.exit) : stay(replica); // S5
    case 'unhealthy':
      return isOf(replica.phase, input.process) ? onUnhealthy(replica, input, timing) : stay(replica);
    case 'outOfMemory':
      return isOf(replica.phase, input.process) ? onOutOfMemory(replica, input.message) : stay(replica);
    case 'timedOut':
      return onTimedOut(replica);
    case 'groupGone':
      return onGroupGone(replica);
    case 'wake':
      return onWake(replica, timing);
    default:
      return unreachable(input);
  }
}

/** The process that a replica has now, if its phase knows of one. */
export function processOf(phase: ReplicaPhase): Live | undefined {
  return phase.kind === 'starting' || phase.kind === 'running' || phase.kind === 'stopping'
    ? phase
    : undefined;
}

function isOf(phase: ReplicaPhase, process: Handle): boolean {
  const live = processOf(phase);
  return live !== undefined && isSameHandle(live.process, process);
}

function onWant(replica: Replica, leaveMs = 0): Step {
  const { phase, wanted } = replica;
  switch (phase.kind) {
    case 'new':
      return wanted === 'running' ? launch(replica) : end(replica, stopped(undefined));
    case 'starting':
    case 'running':
      return wanted === 'running' ? stay(replica) : stop(replica, phase, leaveMs);
    case 'waiting':
      return wanted === 'running' ? stay(replica) : end(replica, stopped(phase.end.exitCode));
    case 'ended':
      return wanted === 'running' && mayRunAgain(replica, phase.end) ? launch(replica) : stay(replica);
    case 'launching': // S4
    case 'stopping':
      return stay(replica);
    default:
      return unreachable(phase);
  }
}

function onRestored(
  replica: Replica,
  found: Extract<ReplicaInput, { kind: 'restored' }>,
  timing: ReplicaTiming,
): Step {
  const { phase } = replica;
  switch (phase.kind) {
    case 'new':
    case 'launching':
      if (found.process !== undefined) {
        return adopt(replica, { process: found.process, startedAt: found.startedAt }, timing);
      }
      if (found.exit !== undefined) return settle(replica, endOf(replica, found.exit));
      return onWant({ ...replica, phase: { kind: 'new' } });
    case 'starting':
    case 'running':
      if (found.process !== undefined) return adopt(replica, phase, timing);
      return onExited(replica, found.exit ?? { code: undefined, signal: undefined, lastLines: '' });
    case 'stopping':
      return stop(replica, phase, leaveMsAfterRestore(replica, timing));
    case 'waiting':
      return replica.wanted === 'stopped'
        ? onWant(replica)
        : { replica, effects: [{ kind: 'retry', attempt: replica.failures - 1 }] };
    case 'ended':
      return onWant(replica);
    default:
      return unreachable(phase);
  }
}

function adopt(
  replica: Replica,
  { process, startedAt }: Pick<Live, 'process' | 'startedAt'>,
  timing: ReplicaTiming,
): Step {
  const running: Live = { kind: 'running', process, startedAt };
  if (replica.wanted === 'stopped') return stop(replica, running, leaveMsAfterRestore(replica, timing));
  return {
    replica: { ...replica, phase: running },
    effects: [{ kind: 'wakeAfter', delayMs: timing.stableMs }],
  };
}

function onLaunched(
  replica: Replica,
  { process, startedAt }: Extract<ReplicaInput, { kind: 'launched' }>,
  timing: ReplicaTiming,
): Step {
  const starting: Live = { kind: 'starting', process, startedAt };
  if (replica.wanted === 'stopped') return stop(replica, starting); // S4
  return {
    replica: { ...replica, phase: starting },
    effects: [{ kind: 'wakeAfter', delayMs: timing.aliveMs }],
  };
}

function onExited(replica: Replica, exit: Exit): Step {
  const { phase } = replica;
  if (phase.kind === 'stopping') return stay({ ...replica, phase: { ...phase, exitCode: exit.code } });
  if (phase.kind !== 'starting' && phase.kind !== 'running') return stay(replica);
  const settled = settle(replica, endOf(replica, exit));
  // S2: what its group still holds (its ports, above all) goes with it.
  return {
    ...settled,
    effects: [{ kind: 'signal', process: phase.process, signal: 'SIGKILL' }, ...settled.effects],
  };
}

// S8
function onUnhealthy(
  replica: Replica,
  { message, isServing }: Extract<ReplicaInput, { kind: 'unhealthy' }>,
  timing: ReplicaTiming,
): Step {
  const { phase } = replica;
  if (phase.kind !== 'starting' && phase.kind !== 'running') return stay(replica);
  const end: ReplicaEnd = { state: 'failed', reason: 'UNHEALTHY', message };
  return stop(replica, { ...phase, kind: 'stopping', end }, isServing ? timing.leaveMs : 0);
}

// S9
function onOutOfMemory(replica: Replica, message: string): Step {
  const { phase } = replica;
  if (phase.kind !== 'starting' && phase.kind !== 'running') return stay(replica);
  const end: ReplicaEnd = { state: 'failed', reason: 'OOM', message };
  return {
    replica: { ...replica, phase: { ...phase, kind: 'stopping', end } },
    effects: [{ kind: 'signal', process: phase.process, signal: 'SIGKILL' }],
  };
}

function onTimedOut(replica: Replica): Step {
  const { phase, assigned } = replica;
  if (phase.kind !== 'starting' && phase.kind !== 'running') return stay(replica);
  const message = `stopped at its timeout of ${assigned.workload.run?.timeoutSeconds} s`;
  return stop(replica, {
    ...phase,
    kind: 'stopping',
    end: { state: 'failed', reason: 'TIMED_OUT', message },
  });
}

function onGroupGone(replica: Replica): Step {
  if (replica.phase.kind !== 'stopping') return stay(replica);
  const { end: unhealthy, exitCode } = replica.phase;
  if (isAttempt(replica.assigned)) {
    const message = 'stopped: it was cancelled, or its node was drained, shut down or cut off';
    return end(replica, { ...stopped(exitCode), message, ...unhealthy });
  }
  if (unhealthy !== undefined && replica.wanted === 'running') {
    // S3. The first start follows at once, and so the replica is not reported as failed in between.
    const isAtOnce = replica.failures === 0 && replica.assigned.workload.restart !== 'never';
    if (isAtOnce) return launch({ ...replica, restarts: replica.restarts + 1, failures: 1 });
    return settle(replica, unhealthy);
  }
  const ended = stoppedWhileRunning(replica, exitCode);
  return replica.wanted === 'running' && mayRunAgain(replica, ended) ? launch(replica) : end(replica, ended);
}

function onWake(replica: Replica, timing: ReplicaTiming): Step {
  const { phase } = replica;
  switch (phase.kind) {
    case 'starting':
      return {
        replica: { ...replica, phase: { ...phase, kind: 'running' } },
        effects: [{ kind: 'wakeAfter', delayMs: timing.stableMs - timing.aliveMs }],
      };
    case 'running':
      // S3. One that never failed stays the same object: nothing of it is written again.
      return stay(replica.failures === 0 ? replica : { ...replica, failures: 0 });
    case 'stopping':
      return { replica, effects: [{ kind: 'signal', process: phase.process, signal: 'SIGKILL' }] };
    case 'waiting':
      return launch({ ...replica, restarts: replica.restarts + 1 });
    case 'new':
    case 'launching':
    case 'ended':
      return stay(replica);
    default:
      return unreachable(phase);
  }
}

/** Its end was not asked for: the policy decides whether another start follows. */
function settle(replica: Replica, ended: ReplicaEnd): Step {
  if (isAttempt(replica.assigned)) return end(replica, ended); // S10
  if (replica.wanted === 'stopped') return end(replica, stoppedWhileRunning(replica, ended.exitCode)); // S1
  const policy = replica.assigned.workload.restart;
  const again = policy === 'always' || (policy === 'on-failure' && ended.state === 'failed');
  if (!again) return end(replica, ended);
  // Exit code 0 again and again is no way to run always: a program that went into the background, or has nothing to do.
  const isOwnEnd = ['CRASHED', 'EXIT_UNKNOWN', 'COMPLETED'].includes(ended.reason);
  const waitsFor: ReplicaEnd =
    isOwnEnd && replica.failures > 0 ? { ...ended, state: 'failed', reason: 'CRASH_LOOP' } : ended;
  return {
    replica: {
      ...replica,
      failures: replica.failures + 1,
      phase: { kind: 'waiting', end: waitsFor },
    },
    effects: [
      {
        kind: 'retry',
        attempt: replica.failures + (['HOOK_FAILED', 'SOURCE_FAILED'].includes(ended.reason) ? longPause : 0),
      },
    ],
  };
}

/** `leaveMs`: S7. */
function stop(replica: Replica, live: Live, leaveMs = 0): Step {
  const { signal, graceSeconds } = replica.assigned.workload.stop;
  const { process, startedAt } = live;
  const why = live.kind === 'stopping' && live.end !== undefined && { end: live.end };
  return {
    replica: { ...replica, phase: { kind: 'stopping', process, startedAt, ...why } },
    effects: [
      { kind: 'signal', process, signal, ...(leaveMs > 0 && { afterMs: leaveMs }) },
      { kind: 'wakeAfter', delayMs: leaveMs + graceSeconds * 1_000 },
    ],
  };
}

/** S7, for an agent that does not know whether the last one had begun to stop the replica. */
const leaveMsAfterRestore = ({ assigned }: Replica, { leaveMs }: ReplicaTiming): number =>
  assigned.workload.ports.length > 0 ? leaveMs : 0;

function endOf(
  { assigned }: Replica,
  { code, signal, lastLines, outOfMemory, obstacle, leftOthers }: Exit,
): ReplicaEnd {
  const wrote = lastLines === '' ? '' : `${lastLinesHeading}${lastLines}`;
  if (obstacle !== undefined) {
    return { state: 'failed', reason: 'SPAWN_FAILED', message: `${obstacle}${wrote}` };
  }
  if (code === undefined) {
    const remedy =
      assigned.workload.restart === 'never' && !isAttempt(assigned)
        ? `, and it runs only once: check what it did, and run \`orion restart ${assigned.service}\` to run it again`
        : '';
    const message = `it ended, and nothing recorded how${remedy}${wrote}`;
    return { state: 'failed', reason: 'EXIT_UNKNOWN', message };
  }
  const how = signal === undefined ? `exited with code ${code}` : `killed by ${signal}`;
  if (code === 0) {
    const hint =
      leftOthers === true ? ' and left processes in the background: keep it in the foreground' : '';
    return { state: 'exited', reason: 'COMPLETED', exitCode: code, message: `${how}${hint}${wrote}` };
  }
  if (outOfMemory !== undefined) {
    return { state: 'failed', reason: 'OOM', exitCode: code, message: `${outOfMemory}${wrote}` };
  }
  return { state: 'failed', reason: 'CRASHED', exitCode: code, message: `${how}${wrote}` };
}

/** The end of a replica whose process was asked to stop, or was not needed any more when it ended. */
function stoppedWhileRunning({ assigned }: Replica, exitCode: number | undefined): ReplicaEnd {
  if (assigned.workload.restart !== 'never') return stopped(exitCode);
  const message = `it was stopped, and it runs only once: \`orion restart ${assigned.service}\` runs it again`;
  return { ...stopped(exitCode), message };
}

/** S6. The end of a replica that never had a process bears no message. */
function mayRunAgain({ assigned }: Replica, { reason, message }: ReplicaEnd): boolean {
  if (isAttempt(assigned)) return false;
  return reason === 'STOPPED' && (assigned.workload.restart !== 'never' || message === undefined);
}

const stopped = (exitCode: number | undefined): ReplicaEnd => ({
  state: 'exited',
  reason: 'STOPPED',
  ...(exitCode === undefined ? {} : { exitCode }),
});

const stay = (replica: Replica): Step => ({ replica, effects: [] });

const launch = (replica: Replica): Step => ({
  replica: { ...replica, phase: { kind: 'launching' } },
  effects: [{ kind: 'launch' }],
});

function end(replica: Replica, ended: ReplicaEnd): Step {
  const live = isAttempt(replica.assigned) ? processOf(replica.phase) : undefined; // A3 of attempt.ts
  const recorded = live === undefined ? ended : { ...ended, startedAt: live.startedAt };
  return { replica: { ...replica, phase: { kind: 'ended', end: recorded } }, effects: [] };
}
