// The state machine of one replica: a pure function from an input to the next state and its effects.
//
//   new ─▶ launching ─▶ starting ─▶ running ─▶ (exit) ─▶ waiting ─▶ launching …   by the restart policy
//                └────────────────────┴─▶ stopping ─▶ ended                       when it is not wanted
//
// S1. A requested stop ends as STOPPED, never as a failure, and is not followed by a restart.
// S2. There is at most one process: `launching` is entered only after the previous one and its whole group are gone or killed.
// S3. The first failure restarts at once, and consecutive ones back off. The count resets after `stableMs` of uptime.
// S4. A replica cannot be stopped while `launching`, since its process may already exist. It is stopped once the launch has
//     finished.
// S5. An exit notification may arrive after the next process has started. It applies only to its own process.
// S6. A program with `restart: never` runs at most once, even if it was stopped or its exit status is unknown.
//     Only a change of its networks starts a running one again, as Compose would.
// S7. A serving replica is reported as stopping before it is signalled, so clients and proxies have `leaveMs` to switch to
//     others. The supervisor extends that time while requests are open (draining.ts).
// S8. A replica that fails its liveness check is stopped normally, and then counts as crashed.
// S9. A replica that exceeds its memory limit is killed at once, as the kernel would do, and counts as crashed.
// S10. A job attempt (attempt.ts) that exited by itself keeps that result, even if it is no longer wanted.

import { unreachable } from '../../src/lib/assert.ts';
import { isFinalCrash, lastLinesHeading } from '../../src/model/services/replica.ts';
import type { Replica, ReplicaEnd, ReplicaPhase } from '../../src/protocol/agent/agent-directory.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { isSameHandle, type Handle } from '../runtimes/runtime.ts';
import { isAttempt } from './attempt.ts';

export interface ReplicaTiming {
  /** Uptime after which a process counts as running. */
  readonly aliveMs: number;
  /** Uptime after which a process counts as stable. Greater than `aliveMs`. */
  readonly stableMs: number;
  /** How long clients have to switch to other replicas before this one is signalled (S7). */
  readonly leaveMs: number;
}

/** How a process ended. */
export interface Exit {
  /** 128 + the signal number for a signal, as in shells. Undefined if it was not recorded. */
  readonly code: number | undefined;
  readonly signal: string | undefined;
  /** The last lines that it wrote. */
  readonly lastLines: string;
  /** A message, if the process was killed for using too much memory. */
  readonly outOfMemory?: string | undefined;
  /** The missing requirement that kept the program from running on this node. */
  readonly obstacle?: string | undefined;
  /** It left child processes behind, which were killed. */
  readonly leftOthers?: boolean;
}

export type ReplicaInput =
  /** `isServing`: S7. */
  | { readonly kind: 'want'; readonly wanted: 'running' | 'stopped'; readonly isServing?: boolean }
  /** After an agent restart: the process that was found, or its exit. Neither if none was started. */
  | {
      readonly kind: 'restored';
      readonly process: Handle | undefined;
      readonly startedAt: string;
      readonly exit: Exit | undefined;
    }
  | { readonly kind: 'launched'; readonly process: Handle; readonly startedAt: string }
  | { readonly kind: 'launchFailed'; readonly reason: string; readonly message: string }
  | { readonly kind: 'exited'; readonly process: Handle; readonly exit: Exit }
  /** The liveness check has failed. */
  | {
      readonly kind: 'unhealthy';
      readonly process: Handle;
      readonly message: string;
      readonly isServing: boolean;
    }
  /** It must start again for a change that has created no revision. That is no failure. */
  | { readonly kind: 'outdated'; readonly process: Handle; readonly isServing: boolean }
  /** The replica exceeds its memory limit, or had processes killed for that. */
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
      /** A delay. A phase change cancels the signal. */
      readonly afterMs?: number;
    }
  /** Schedules a `wake` input. A phase change cancels it. */
  | { readonly kind: 'wakeAfter'; readonly delayMs: number }
  /** Like `wakeAfter`, with the back-off for this consecutive failure. Attempt 0 has no delay. */
  | { readonly kind: 'retry'; readonly attempt: number };

/**
 * S3. A failed hook or build is expensive and had its own retries, so its back-off starts as if it had already failed this
 * often.
 */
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
    case 'outdated':
      return isOf(replica.phase, input.process)
        ? onOutdated(replica, input.isServing ? timing.leaveMs : 0)
        : stay(replica);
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

/** The replica's current process, if its phase has one. */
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
  // S2: kill the rest of its group, which may hold its ports.
  return {
    ...settled,
    effects: [{ kind: 'signal', process: phase.process, signal: 'SIGKILL' }, ...settled.effects],
  };
}

/** Stops a replica that fails its liveness check. It then counts as crashed (S8). */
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

/** It starts again after the stop, whatever its restart policy. */
function onOutdated(replica: Replica, leaveMs: number): Step {
  const { phase } = replica;
  if (phase.kind !== 'starting' && phase.kind !== 'running') return stay(replica);
  return stop(replica, { ...phase, kind: 'stopping', end: stopped(undefined) }, leaveMs);
}

/** Kills a replica that exceeds its memory limit. It then counts as crashed (S9). */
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
    if (unhealthy.reason === 'STOPPED') return launch(replica); // It was outdated.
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
      // S3. A replica that never failed keeps its object identity, so its record is not rewritten.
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

/** Handles an end that was not requested. The restart policy decides whether another start follows. */
function settle(replica: Replica, ended: ReplicaEnd): Step {
  if (isAttempt(replica.assigned)) return end(replica, ended); // S10
  if (replica.wanted === 'stopped') return end(replica, stoppedWhileRunning(replica, ended.exitCode)); // S1
  const policy = replica.assigned.workload.restart;
  const again = policy === 'always' || (policy === 'on-failure' && ended.state === 'failed');
  if (!again || isFinalCrash(replica.assigned.workload, ended)) return end(replica, ended);
  // Repeated exits with status 0 are a crash loop too: the program has daemonised, or has nothing to do.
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
        attempt:
          replica.failures +
          (['FETCH_FAILED', 'HOOK_FAILED', 'KEEP_FAILED', 'SOURCE_FAILED'].includes(ended.reason)
            ? longPause
            : 0),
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

/** S7, for a restarted agent, which cannot know whether its predecessor had begun the stop. */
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
    const advice =
      assigned.workload.restart === 'never' && !isAttempt(assigned)
        ? `, and it runs only once: check what it did, and run \`orion restart ${assigned.service}\` to run it again`
        : '';
    const message = `it ended, and nothing recorded how${advice}${wrote}`;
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

/** S6. A replica that never had a process ends without a message. */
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
