// Job attempts on this node: replicas that never restart, with an input, deadlines and a recorded result.
//
// A1. An attempt starts at most once. Its record is durable before it starts, and an agent that finds a record without a process
//     reports EXIT_UNKNOWN. Its end is final.
// A2. Only a set from a leader starts an attempt. The saved set never does, since it may list attempts whose records are already
//     removed.
// A3. An end with the reason STOPPED has a `startedAt` unless no process was started, in which case the leader places the attempt
//     elsewhere.

import type { Workload } from '../../src/model/objects.ts';
import { lastLinesHeading } from '../../src/model/services/replica.ts';
import type { ReplicaEnd } from '../../src/protocol/agent/agent-directory.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';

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

interface Circumstances {
  readonly finishedMs: number;
  readonly lastLines: string;
  /** The attempt needs the node's lease, which has expired. */
  readonly isCutOff: boolean;
}

const killedCode = 137;

/** Adds the finish time, the cause and the last output to `end`, also for a process that was stopped. */
export function withResult(end: ReplicaEnd, { finishedMs, lastLines, isCutOff }: Circumstances): ReplicaEnd {
  const { reason, exitCode, startedAt, message = '' } = end;
  const wasEnded = reason === 'STOPPED' || (reason === 'CRASHED' && exitCode === killedCode);
  const [sentence = ''] =
    isCutOff && wasEnded
      ? ['stopped because its node lost contact; `onIsolation: keep` lets runs go on']
      : message.split(lastLinesHeading);
  return {
    ...end,
    // File timestamps are coarse.
    finishedAt: new Date(
      Math.max(finishedMs, startedAt === undefined ? 0 : Date.parse(startedAt)),
    ).toISOString(),
    message: lastLines === '' ? sentence : `${sentence}${lastLinesHeading}${lastLines}`,
  };
}
