// Attempts of jobs on this node: replicas that are never restarted, with an input, deadlines and a recorded result.
//
// A1. An attempt starts at most once. Its record is durable before its start, and an agent that finds a record without a process
//     reports EXIT_UNKNOWN. Its end is final.
// A2. Only a set from a leader starts an attempt, never the saved one: that may list attempts whose records are already removed.
// A3. An end with the reason STOPPED has a `startedAt` unless no process was started: the leader then places the attempt elsewhere.

import type { Assigned } from '../src/protocol/agent.ts';
import type { ReplicaEnd } from '../src/protocol/agent-directory.ts';
import type { Workload } from '../src/protocol/objects.ts';
import { lastLinesHeading } from '../src/protocol/replica.ts';

export const isAttempt = ({ workload }: Assigned): boolean => workload.run !== undefined;

/** Its standard input. */
export const inputOf = ({ run }: Workload): Buffer | undefined =>
  run?.input && Buffer.from(run.input.data, run.input.encoding);

/** Why it may not start at `wallMs`; undefined if it may. */
export function lateness({ run }: Workload, wallMs: number): string | undefined {
  if (run?.startBy === undefined || wallMs <= Date.parse(run.startBy)) return undefined;
  return 'startWithinSeconds had passed by the clock of its node';
}

/** In milliseconds; undefined without a time-out. */
export function timeLeftMs({ run }: Workload, startedAt: string, wallMs: number): number | undefined {
  if (run?.timeoutSeconds === undefined) return undefined;
  return Math.max(0, run.timeoutSeconds * 1_000 - Math.max(0, wallMs - Date.parse(startedAt)));
}

/** `end` with its time, and with the last output also of a process that was stopped. */
export function withResult(
  end: ReplicaEnd,
  { finishedAt, lastLines }: { readonly finishedAt: string; readonly lastLines: string },
): ReplicaEnd {
  const [sentence = ''] = (end.message ?? '').split(lastLinesHeading);
  return {
    ...end,
    finishedAt,
    message: lastLines === '' ? sentence : `${sentence}${lastLinesHeading}${lastLines}`,
  };
}
