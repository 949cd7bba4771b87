// Creates and validates the sources of a replica's mounts. There is no teardown: they hold users' data.

import { messageOf } from '../../src/lib/errors.ts';
import { hasOwnFiles } from '../../src/model/manifest/workload-rules.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import type { Records } from '../replicas/records.ts';
import { failure, failureIf, type ReplicaStep } from '../replicas/step.ts';
import type { Runtimes } from '../runtimes/runtimes.ts';
import { callApart } from '../shares/apart.ts';
import { diskRootsOf } from '../volumes/places/disk-records.ts';
import { findUnreachable, prepareMounts } from './directories.ts';
import { findUnmounted } from './expected-mounts.ts';
import { diskProblem, mountProblem, sourcesOf } from './guard.ts';
import { withoutSupplied } from './supplied.ts';

export const mountStep = (directory: string, records: Records, runtimes: Runtimes): ReplicaStep => ({
  name: 'mounts',
  async run({ replica }) {
    const assigned = withoutSupplied(replica.assigned);
    const problem =
      (await findUnreachable(assigned)) ??
      (await callApart(sourcesOf(assigned), 'diskProblem', diskProblem, assigned, diskRootsOf(directory))) ??
      (await prepareMounts(assigned, {
        hasStarted: records.hasStarted(assigned.assignmentId),
        create: (path) => runtimes[assigned.workload.runtime].createMountSource(assigned, path),
      }));
    return failureIf(
      'SPAWN_FAILED',
      problem ??
        (await callApart(
          sourcesOf(assigned),
          'mountProblem',
          mountProblem,
          assigned,
          diskRootsOf(directory),
        )) ??
        (await findUnmounted(directory, assigned.workload)),
    );
  },
});

/** Runs `mounts` before the hold as well, so that a rollout fails before the old replica stops. */
export const earlyMountStep = (
  mounts: ReplicaStep,
  lacksVolumes: (assigned: Assigned) => boolean,
): ReplicaStep => ({
  name: 'early mounts',
  async run(launch) {
    const { assigned } = launch.replica;
    if (!hasOwnFiles(assigned.workload) || lacksVolumes(assigned)) return undefined;
    try {
      return await mounts.run?.(launch);
    } catch (error) {
      return failure('SPAWN_FAILED', messageOf(error));
    }
  },
});
