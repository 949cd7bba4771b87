// Derives a replica's status report from its phase.
// Sequence numbers increase across agent restarts, because the agent's start count forms their upper part.

import { unreachable } from '../../src/lib/assert.ts';
import { notePrefix } from '../../src/model/services/output.ts';
import {
  type ReplicaReason,
  warningPrefix,
  isDetected,
  lastLinesHeading,
} from '../../src/model/services/replica.ts';
import type { Replica } from '../../src/protocol/agent/agent-directory.ts';
import type { AgentUp, Assigned } from '../../src/protocol/agent/agent.ts';
import type { HealthReport } from '../checks/replica-health.ts';
import { agentLimits } from '../limits.ts';
import type { WaitReport } from './waits.ts';

export type Status = Extract<AgentUp, { type: 'status' }>;

/** Sequence numbers per agent start. Start counts stay below 2^25 for decades, so sequences stay below 2^53. */
const reportsPerStart = 2 ** 24;

/** Numbers the reports of one start of the agent. */
export function createSequence(start: number): () => number {
  let last = start * reportsPerStart;
  return () => (last += 1);
}

/** `health` is undefined unless the replica's process runs. */
export function statusOf(
  replica: Replica,
  ports: Readonly<Record<string, number>>,
  sequence: number,
  health: HealthReport | undefined,
): Status {
  const { phase, assigned, restarts } = replica;
  const common = {
    type: 'status',
    assignmentId: assigned.assignmentId,
    sequence,
    ready: false,
    ports: { ...ports },
    restarts,
  } as const;
  switch (phase.kind) {
    case 'new':
    case 'launching':
      return { ...common, state: 'starting' };
    case 'starting':
    case 'running':
    case 'stopping': {
      const { kind: state, process, startedAt } = phase;
      const live = { ...common, state, pid: process.pid, startedAt };
      if (phase.kind === 'running') return withReadiness(live, health);
      if (phase.kind === 'starting' || phase.end === undefined) return live;
      return { ...live, reason: phase.end.reason, ...shortened(phase.end.message) };
    }
    case 'waiting':
    case 'ended': {
      const { message, ...end } = phase.end;
      return { ...common, ...end, ...shortened(message) };
    }
    default:
      return unreachable(phase);
  }
}

/**
 * `desired` is the state that the leader wants. A replica that was stopped only by an expired lease will start again, so the
 * leader must not mistake its report for the acknowledgement of a stop.
 */
export function withIsolation(status: Status, { assigned }: Replica, desired: Assigned['desired']): Status {
  const isHeldBack = status.reason === 'STOPPED' && desired === 'running' && assigned.onIsolation === 'stop';
  if (!isHeldBack || assigned.workload.restart === 'never') return status;
  return { ...status, reason: 'ISOLATED' satisfies ReplicaReason };
}

export function withWait(status: Status, wait: WaitReport | undefined): Status {
  return wait === undefined ? status : { ...status, reason: 'WAITING' satisfies ReplicaReason, ...wait };
}

/** Adds the last output to a failure that the agent detected. A replica without a current failure reports its `earlier` one. */
export function withCause(status: Status, earlier: string | undefined, lastLines: () => string): Status {
  const { state, reason, message = '' } = status;
  if (reason === undefined) return state === 'stopping' ? status : { ...status, ...shortened(earlier) };
  return isDetected(reason) ? { ...status, ...shortened(withOutput(message, lastLines())) } : status;
}

export function withOutput(message: string, lastLines: string): string {
  const output = lastLines
    .split('\n')
    .filter((line) => !line.startsWith(notePrefix))
    .join('\n');
  return output === '' || message.includes('\n') ? message : message + lastLinesHeading + output;
}

/** Adds them to the message of a running replica, one on each line. */
export function withWarnings(status: Status, warnings: readonly string[] = []): Status {
  if (status.state !== 'running' || warnings.length === 0) return status;
  const lines = warnings.map((warning) => warningPrefix + warning.replaceAll('\n', ' '));
  return { ...status, ...shortened([status.message ?? [], lines].flat().join('\n')) };
}

const withoutReadiness = ({ ready: _ready, ...status }: Status): Status => status;

function withReadiness(status: Status, health: HealthReport | undefined): Status {
  if (health?.ready === undefined) return withoutReadiness(status);
  if (health.ready) return { ...status, ready: true };
  const reason: ReplicaReason = 'NOT_READY';
  return { ...status, ...(health.isOverdue && { reason }), ...shortened(health.failure) };
}

const shortened = (message: string | undefined): Pick<Status, 'message'> =>
  message === undefined ? {} : { message: shorten(message) };

/** Keeps the cause and the tail of the output. */
function shorten(message: string): string {
  if (message.length <= agentLimits.agentReportChars) return message;
  const head = message.slice(0, message.indexOf('\n') + 1).slice(0, agentLimits.agentReportChars / 2);
  return `${head}…${message.slice(head.length + 1 - agentLimits.agentReportChars)}`;
}
