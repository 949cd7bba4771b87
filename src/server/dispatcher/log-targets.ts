// The logs that a request names: those of the replicas of a service, of the attempts of a job (`job/NAME`) or a run (`run/NAME`), or of
// all members of an app (`app/NAME`).

import { jobLimits } from '../../lib/limits.ts';
import { appNameOf, serviceNameOfMember } from '../../model/apps.ts';
import { isActive } from '../../model/jobs/jobs.ts';
import type { Assignment, AssignmentState } from '../../model/objects.ts';
import { hasSecrets, hasUpstreamInput } from '../../model/security/secret-output.ts';
import { loggedAppOf, logSubjectOf } from '../../protocol/agent/logs.ts';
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
  /** In the log of an app: its member. */
  readonly source?: string;
}

/** Its services, and its jobs as `job/NAME`. */
export const sourcesOfApp = (view: View, app: string): readonly string[] =>
  [...view.services.values(), ...view.table('job').values()]
    .filter((one) => appNameOf(one) === app)
    .map(serviceNameOfMember);

export function logTargets(view: View, subject: string): readonly LogTarget[] {
  const app = loggedAppOf(subject);
  if (app !== undefined)
    return sourcesOfApp(view, app).flatMap((source) =>
      logTargets(view, source).map((target) => Object.assign({ source }, target)),
    );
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
    }));
}

const secretsIn = (attempt: Assignment | undefined): boolean | undefined =>
  attempt && hasSecrets(attempt.spec.workload);

/** False when no further log can come. */
export function mayHaveMoreLogs(view: View, subject: string): boolean {
  const app = loggedAppOf(subject);
  if (app !== undefined) return sourcesOfApp(view, app).length > 0;
  const { kind, name } = logSubjectOf(subject);
  if (kind !== 'Run') return view.table(kind === 'Job' ? 'job' : 'service').get(name) !== undefined;
  const run = view.table('run').get(name);
  return run !== undefined && isActive(run);
}
