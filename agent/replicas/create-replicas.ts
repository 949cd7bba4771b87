// Creates the supervisor with the steps of the modules, and connects it to the session: assignments come in, and statuses go out.

import { HealthFiles } from '../checks/health-files.ts';
import type { ModuleHost } from '../module.ts';
import type { Modules } from '../modules.ts';
import { Acceptance } from '../session/acceptance.ts';
import { PortBook } from './ports.ts';
import { createSequence, type Status } from './status.ts';
import { replicaSteps } from './steps.ts';
import { Supervisor } from './supervisor.ts';

export interface Replicas {
  readonly supervisor: Supervisor;
  readonly acceptance: Acceptance;
  /** Sends the status of every replica again. */
  readonly reportAll: () => void;
}

/** `start` counts the starts of this agent, so that its reports are newer than those of the last one. */
export function createReplicas(host: ModuleHost, modules: Modules, start: number): Replicas {
  const { on, send, directory, masking, log } = host;
  const { lifecycles, pausing, network, reconciler, maskedLogs } = modules;
  const nextSequence = createSequence(start);
  const onStatus = (status: Status): void => {
    const assigned = supervisor.placeOf(status.assignmentId)?.assigned;
    for (const module of lifecycles) module.onStatus?.(status, assigned);
    masking.status(status, assigned, (masked) => {
      if (assigned !== undefined) maskedLogs.onReport(assigned, masked.message);
      const carried = network.kernel?.untilCarried(masked, assigned);
      if (carried === undefined) send(masked);
      else void carried.then(() => send(masked));
    });
  };
  const ofSteps = { ports: new PortBook(), healthFiles: new HealthFiles(directory, log) };
  const supervisor = new Supervisor({
    ...host,
    ...ofSteps,
    steps: replicaSteps(host, modules, ofSteps),
    pausing,
    nextSequence,
    onStatus,
    onIsolated: (service) => modules.isolations.add(service),
    urlOf: (service) => network.urlOf(service),
    isWaking: (service) => network.isWaking(service),
    modelNamesOf: (service) => network.modelNamesOf(service),
    isRecovering: (service) => network.isRecovering(service),
    faultOf: (assigned) => reconciler.faultOf(assigned),
    hasFormerUser: (assigned) => modules.handover?.isOutdated(assigned) === true,
    hasWritten: (assigned) => modules.sources.written.hasWritten(assigned),
    drainSecondsOf: (assigned) => network.drainSecondsOf(assigned),
  });
  reconciler.onFault(() => supervisor.checkFaults());
  const acceptance = new Acceptance({
    ...host,
    run: (set) => {
      supervisor.apply(set);
      network.clients.request();
    },
    isHere: (assignmentId) => supervisor.has(assignmentId),
    nextSequence,
    onStatus,
  });
  on('assignments', (message) => {
    // First, since a replica that starts must know that orders about its volumes may follow.
    for (const module of lifecycles) module.onAssignments?.();
    return acceptance.onSet(message);
  });
  const reportAll = (): void => {
    for (const status of supervisor.statuses) onStatus(status);
  };
  return { supervisor, acceptance, reportAll };
}
