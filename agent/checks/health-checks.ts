// Runs the health checks of all replicas on this node, even while no peer is reachable.
//
// C1. A process is checked from its start or adoption until it exits or is asked to stop.
//
// An image's HEALTHCHECK runs at least every 5 s during its start period, or the first 60 s. While the engine is down, its last result
// holds.

import type { Clock } from '../../src/lib/clock.ts';
import type { ProcessIdentity } from '../../src/protocol/agent/agent-directory.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { isSameHandle } from '../runtimes/runtime.ts';
import type { HealthFiles } from './health-files.ts';
import { connectionsOf, OpenRequests } from './open-requests.ts';
import type { Probe } from './probe.ts';
import { modelProbeOf, portProbeOf, probeOf, type Running } from './probes.ts';
import type { PausedTime } from './repeated-check.ts';
import { ReplicaHealth, type HealthReport } from './replica-health.ts';

export interface HealthChecksOptions {
  readonly files: HealthFiles;
  readonly clock: Clock;
  /** See `CheckTime`. */
  readonly fraction: () => number;
  /** Whether requests wait for the first replica of a service. */
  readonly isWaking: (service: string) => boolean;
  /** The `model.names` of a service, which change without a new assignment. */
  readonly modelNamesOf: (service: string) => readonly string[];
  readonly pausedTimeOf: (assignmentId: string) => PausedTime;
  /** The report on an assignment has changed. */
  readonly onReport: (assignmentId: string) => void;
  /** The process must be restarted. `message` says what failed. */
  readonly onUnhealthy: (assignmentId: string, process: ProcessIdentity, message: string) => void;
}

/** A process to be checked. */
export interface CheckedProcess extends Running {
  readonly process: ProcessIdentity;
  /** RFC 3339. */
  readonly startedAt: string;
  /** An earlier agent started it. */
  readonly isAdopted: boolean;
  /** An earlier agent has reported it as running, so clients may use it already, even if no result was saved. */
  readonly mayServe: boolean;
}

export class HealthChecks {
  readonly #options: HealthChecksOptions;
  readonly #replicas = new Map<string, ReplicaHealth>();

  constructor(options: HealthChecksOptions) {
    this.#options = options;
  }

  begin(checked: CheckedProcess): void {
    const { files, clock, fraction, isWaking, modelNamesOf, pausedTimeOf, onReport, onUnhealthy } =
      this.#options;
    const { assigned, process, startedAt, isAdopted, mayServe } = checked;
    const { assignmentId, health } = assigned;
    this.end(assignmentId);
    const saved = isAdopted ? files.load(assignmentId) : undefined;
    const known = saved !== undefined && isSameHandle(saved.process, process) ? saved : undefined;
    const requests = openRequestsOf(checked, clock);
    const patient = (probe: Probe | undefined): Probe | undefined =>
      probe && (requests?.patient(probe) ?? probe);
    const replica = new ReplicaHealth(health, {
      clock,
      fraction,
      isAwaited: () => isWaking(assigned.service),
      pausedTime: () => pausedTimeOf(assignmentId),
      probeOf: (check) => patient(probeOf(check, checked)),
      portProbe: portProbeOf(checked),
      modelProbe: patient(modelProbeOf(checked, () => modelNamesOf(assigned.service))),
      imageCheck: checked.runtime.healthcheckOf?.(assigned),
      ageMs: isAdopted ? Math.max(0, clock.wallMs() - Date.parse(startedAt)) : 0,
      known: { ready: known?.ready ?? (mayServe ? undefined : false), hasLived: known?.hasLived ?? false },
      onReport: () => onReport(assignmentId),
      onKnown: ({ ready, hasLived }) =>
        files.save(assignmentId, { format: 1, process, ...(ready !== undefined && { ready }), hasLived }),
      onUnhealthy: (message) => onUnhealthy(assignmentId, process, message),
    });
    this.#replicas.set(assignmentId, replica);
  }

  /** The checks of a running replica may have changed. */
  change({ assignmentId, health }: Assigned): void {
    this.#replicas.get(assignmentId)?.change(health);
  }

  setPathFault(assignmentId: string, fault: string | undefined): void {
    this.#replicas.get(assignmentId)?.setPathFault(fault);
  }

  /** Undefined while no process of the assignment is checked. */
  reportOf(assignmentId: string): HealthReport | undefined {
    return this.#replicas.get(assignmentId)?.report;
  }

  /** False if the process may soon have to be restarted. */
  isStable(assignmentId: string): boolean {
    return this.#replicas.get(assignmentId)?.isStable ?? true;
  }

  end(assignmentId: string): void {
    this.#replicas.get(assignmentId)?.stop();
    this.#replicas.delete(assignmentId);
  }

  close(): void {
    for (const assignmentId of this.#replicas.keys()) this.end(assignmentId);
  }
}

/** Undefined unless the process is a model server. */
function openRequestsOf(
  { assigned: { workload }, ports, process }: CheckedProcess,
  clock: Clock,
): OpenRequests | undefined {
  const [first] = workload.ports;
  const port = first && (first.target ?? ports[first.name]);
  if (workload.servesModel !== true || port === undefined) return undefined;
  return new OpenRequests(() => connectionsOf(process.pid, port), clock);
}
