// The steps before a replica starts, in order. Teardown runs in reverse. To add one, implement `ReplicaStep` in the directory of its
// feature, and list it here.

import type { HealthFiles } from '../checks/health-files.ts';
import { healthStep } from '../checks/health-step.ts';
import { hookStep } from '../hooks/hook-step.ts';
import { namedFileStep } from '../llm/file-step.ts';
import { logMarkStep, logRetentionStep } from '../logs/log-step.ts';
import type { Modules } from '../modules.ts';
import { fileArchiveStep } from '../mounts/file-archives.ts';
import { earlyMountStep, mountStep } from '../mounts/mount-step.ts';
import { proxyStep } from '../network/proxy-step.ts';
import { isolationStep } from '../network/strict/isolation-step.ts';
import { filesStep, imageStep, namespaceStep, runtimeStep, shareStep } from '../runtimes/runtime-step.ts';
import type { SharedParts } from '../shared-parts.ts';
import { sourceStep } from '../sources/source-step.ts';
import { deadlineStep } from './deadline-step.ts';
import { holdStep } from './hold-step.ts';
import { leaseStep } from './lease-step.ts';
import { outputRemovalStep } from './output.ts';
import { portStep } from './port-step.ts';
import type { PortBook } from './ports.ts';
import { recordRemovalStep, recordStep } from './record-step.ts';
import { StartQueue } from './start-queue.ts';
import type { ReplicaStep } from './step.ts';

export function replicaSteps(
  { directory, runtimes, logs, records, lease, names, archives }: SharedParts,
  { sources, builds, files, volumes, keeper, versions, hooks, pausing, network, handover }: Modules,
  { ports, healthFiles }: { readonly ports: PortBook; readonly healthFiles: HealthFiles },
): readonly ReplicaStep[] {
  const mounts = mountStep(directory, records, runtimes);
  return [
    logRetentionStep(logs),
    ...(handover === undefined ? [] : [handover.earlyStep]),
    network.clients.step,
    // Slow preparation, while the old replica may still run.
    sourceStep(sources),
    builds.step,
    imageStep(runtimes),
    volumes.imageStep,
    namedFileStep(files),
    fileArchiveStep(records, archives),
    volumes.earlyStep,
    earlyMountStep(mounts, (assigned) => volumes.areAway(assigned)),
    keeper.earlyStep,
    holdStep,
    // The old replica has stopped, if it had to.
    ...(handover === undefined ? [] : [handover.step]),
    sources.written.step,
    volumes.step,
    keeper.step,
    proxyStep(names, (service) => runtimes.container.networks.has(service)),
    isolationStep(network.strict),
    namespaceStep(runtimes),
    portStep(ports, runtimes.container.kept),
    network.clients.step,
    filesStep(runtimes),
    shareStep(runtimes.container),
    mounts,
    versions.step,
    hookStep(hooks, records),
    new StartQueue([volumes.step, mounts]).step,
    pausing.step,
    // Synchronous from here on: a replica that has its run file counts as started.
    deadlineStep,
    outputRemovalStep(records),
    recordRemovalStep(records),
    runtimeStep(runtimes),
    healthStep(healthFiles),
    recordStep(records),
    logMarkStep(logs),
    leaseStep(lease, runtimes),
  ];
}
