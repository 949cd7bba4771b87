// The logs that a request names: those of the replicas of a service, or of the attempts of a job (`job/NAME`) or a run (`run/NAME`).

import { jobLimits } from '../../lib/limits.ts';
import { listsCapability } from '../../model/capabilities.ts';
import { isActive } from '../../model/jobs/jobs.ts';
import type { Assignment, AssignmentState } from '../../model/objects.ts';
import { hasSecrets, hasUpstreamInput } from '../../model/security/secret-output.ts';
import { logSubjectOf } from '../../protocol/agent/logs.ts';
import type { View } from '../state/view.ts';

export interface LogTarget {
  /** The id of the assignment. */
  readonly id: string;
  readonly index: number;
  readonly node: string;
  readonly state: AssignmentState;
  /** Whether it may contain secrets. Undefined for an attempt that has ended: only its agent may know. */
  readonly hasSecrets: boolean | undefined;
  /** For a replica of a service. */
  readonly revision?: number;
  /** For an attempt: the name of its run. */
  readonly run?: string;
}

export function logTargets(view: View, subject: string): readonly LogTarget[] {
  const { kind, name } = logSubjectOf(subject);
  if (kind === 'Service') {
    return view
      .assignmentsOfService(name)
      .map(({ metadata, spec: { index, node, revision, workload }, status: { state } }) => ({
        id: metadata.name,
        index,
        node,
        state,
        hasSecrets: hasSecrets(workload),
        revision,
      }));
  }
  const runs = kind === 'Job' ? view.runsOf(name) : [view.table('run').get(name)];
  return runs
    .flatMap((run) => run?.status.history.map((attempt) => ({ run, attempt })) ?? [])
    .slice(-jobLimits.logAttemptsMax)
    .map(({ run, attempt: { assignment: id, task: index, node } }) => ({
      id,
      index,
      node,
      state: view.assignments.get(id)?.status.state ?? 'exited',
      hasSecrets: hasUpstreamInput(run) || secretsIn(view.assignments.get(id)),
      run: run.metadata.name,
    }))
    .filter(({ node }) => {
      const names = view.nodes.get(node)?.status.capabilities;
      return names === undefined || listsCapability(names, 'level2'); // Its agent may have been downgraded.
    });
}

const secretsIn = (attempt: Assignment | undefined): boolean | undefined =>
  attempt && hasSecrets(attempt.spec.workload);

/** False when no further log can come. */
export function mayHaveMoreLogs(view: View, subject: string): boolean {
  const { kind, name } = logSubjectOf(subject);
  if (kind !== 'Run') return view.table(kind === 'Job' ? 'job' : 'service').get(name) !== undefined;
  const run = view.table('run').get(name);
  return run !== undefined && isActive(run);
}
