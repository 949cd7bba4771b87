// The steps before a replica starts, in order. Teardown runs in reverse. To add one, implement `ReplicaStep` in the directory of its
// feature, and list it here.

import type { Builds } from '../builds/builds.ts';
import type { HealthFiles } from '../checks/health-files.ts';
import { healthStep } from '../checks/health-step.ts';
import { hookStep } from '../hooks/hook-step.ts';
import type { Hooks } from '../hooks/hooks.ts';
import { namedFileStep } from '../llm/file-step.ts';
import type { NamedFiles } from '../llm/named-files.ts';
import { logMarkStep, logRetentionStep } from '../logs/log-step.ts';
import type { Logs } from '../logs/logs.ts';
import { earlyMountStep, mountStep } from '../mounts/mount-step.ts';
import type { ServiceNames } from '../network/names/service-names.ts';
import { proxyStep } from '../network/proxy-step.ts';
import { filesStep, imageStep, namespaceStep, runtimeStep } from '../runtimes/runtime-step.ts';
import type { Runtimes } from '../runtimes/runtimes.ts';
import { sourceStep } from '../sources/source-step.ts';
import type { Sources } from '../sources/sources.ts';
import type { RolloutKeeper } from '../volumes/history/rollouts.ts';
import type { Pausing } from '../volumes/pausing/pausing.ts';
import type { Volumes } from '../volumes/volumes.ts';
import { deadlineStep } from './deadline-step.ts';
import { holdStep } from './hold-step.ts';
import { leaseStep } from './lease-step.ts';
import type { Lease } from './lease.ts';
import { outputRemovalStep } from './output.ts';
import { portStep } from './port-step.ts';
import type { PortBook } from './ports.ts';
import { recordRemovalStep, recordStep } from './record-step.ts';
import type { Records } from './records.ts';
import type { ReplicaStep } from './step.ts';

export interface StepDependencies {
  /** The agent's data directory. */
  readonly directory: string;
  readonly runtimes: Runtimes;
  readonly sources: Sources;
  readonly builds: Builds;
  readonly files: NamedFiles;
  readonly volumes: Volumes;
  readonly keeper: RolloutKeeper;
  readonly pausing: Pausing;
  readonly ports: PortBook;
  readonly hooks: Hooks;
  readonly logs: Logs;
  readonly records: Records;
  readonly healthFiles: HealthFiles;
  readonly lease: Lease;
  readonly names?: ServiceNames | undefined;
}

export function replicaSteps(dependencies: StepDependencies): readonly ReplicaStep[] {
  const { directory, runtimes, sources, ports, hooks, logs, records, healthFiles, lease } = dependencies;
  const mounts = mountStep(directory, records, runtimes);
  return [
    logRetentionStep(logs),
    // Slow preparation, while the old replica may still run.
    sourceStep(sources),
    dependencies.builds.step,
    imageStep(runtimes),
    namedFileStep(dependencies.files),
    dependencies.volumes.earlyStep,
    earlyMountStep(mounts, (assigned) => dependencies.volumes.areAway(assigned)),
    dependencies.keeper.earlyStep,
    holdStep,
    // The old replica has stopped, if it had to.
    dependencies.volumes.step,
    dependencies.keeper.step,
    proxyStep(dependencies.names),
    namespaceStep(runtimes),
    portStep(ports),
    filesStep(runtimes),
    mounts,
    hookStep(hooks, records),
    dependencies.pausing.step,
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
