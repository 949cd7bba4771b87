// Decides whether a replica is in a crash loop.

import type { Assignment } from '../../model/objects.ts';
import { crashLoop } from '../../model/services/crashes.ts';
import { isDetected, isWaiting } from '../../model/services/replica.ts';
import { isRestarted } from '../../views/explain/failure.ts';
import { alertLimits } from './limits.ts';

/** It waits for a restart, or has just had one of several. `startedAt` is by the node's clock, which may be ahead. */
export function isCrashing({ status }: Assignment, nowMs: number): boolean {
  const { state, restarts, startedAt } = status;
  if (state === 'failed') return true;
  if (restarts < 2 || isWaiting(status)) return false;
  return startedAt === undefined || Math.abs(nowMs - Date.parse(startedAt)) < alertLimits.stableMs;
}

/** It has had its third crash in five minutes, and has not recovered. */
export function crashesOften(replica: Assignment, nowMs: number): boolean {
  const times = timesOf(replica).filter((atMs) => nowMs - atMs <= crashLoop.windowMs);
  return times.length >= crashLoop.count && isRestarted(replica);
}

/** It ran for a while before its last crash, so it must run for much longer to prove that the crashes have ended. */
export function mayCrashAgain(replica: Assignment, nowMs: number): boolean {
  const { reason } = replica.status.crashes?.at(-1) ?? {};
  if (reason !== 'CRASHED' && !isDetected(reason)) return false;
  const times = timesOf(replica);
  const gapMs = Math.max(...times.map((atMs, at) => atMs - (times[at - 1] ?? atMs)));
  return nowMs - Math.max(...times) < Math.min(alertLimits.quietGaps * gapMs, crashLoop.windowMs);
}

const timesOf = ({ status }: Assignment): readonly number[] =>
  status.crashes?.map(({ at }) => Date.parse(at)) ?? [];
