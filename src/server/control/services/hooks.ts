// Chooses the replica that runs a hook of its service: a ready one of the current revision first, then any
// whose agent is connected. That agent reports the result. If its node is down, the run is
// abandoned, and never started a second time.

import type { ConditionUpdate } from '../../../model/conditions.ts';
import type { Assignment, Service } from '../../../model/objects.ts';
import type { HookRun } from '../../../model/services/hooks.ts';
import { isLive, isReady } from '../../../model/services/replica.ts';
import type { View } from '../../state/view.ts';
import type { HookCommand } from '../plan.ts';

export interface HookSteps {
  readonly commands: readonly HookCommand[];
  /** The HooksStarted condition. Undefined if no run has ever had to wait. */
  readonly started: ConditionUpdate | undefined;
}

const type = 'HooksStarted';

export function hookSteps(service: Service, view: View): HookSteps {
  const runs = service.status.hooks ?? [];
  const commands: HookCommand[] = [];
  let waiting: string | undefined;
  for (const run of runs) {
    const { node, isUnknown } = run;
    const about = { service: service.metadata.name, run: run.id };
    if (node === undefined) {
      const runner = runnerOf(service, view);
      if (typeof runner === 'string') waiting ??= `${run.hook} of revision ${run.revision} waits: ${runner}`;
      else commands.push({ kind: 'hook.give', ...about, assignmentId: runner.metadata.name });
    } else if (isUnknown !== true && isGone(run, view)) {
      commands.push({ kind: 'hook.lose', ...about, node });
    }
  }
  return { commands, started: startedOf(service, waiting) };
}

const isGone = ({ node = '' }: HookRun, view: View): boolean =>
  (view.nodes.get(node)?.status.state ?? 'down') === 'down';

/** The replica that should run a hook, or the reason why there is none. */
function runnerOf({ metadata, status }: Service, view: View): Assignment | string {
  const candidates = view
    .assignmentsOfService(metadata.name)
    .filter((one) => one.spec.serviceUid === metadata.uid && isLive(one) && one.status.state !== 'pending')
    .filter(({ spec }) => view.nodes.get(spec.node)?.status.state === 'ready');
  const rank = (one: Assignment): number =>
    (isReady(one) ? 0 : 2) + (one.spec.revision === status.revision ? 0 : 1);
  const [first] = candidates.toSorted((a, b) => rank(a) - rank(b) || a.spec.index - b.spec.index);
  return first ?? 'no replica is there to run it';
}

function startedOf({ status }: Service, waiting: string | undefined): HookSteps['started'] {
  if (waiting !== undefined) return { type, status: 'False', reason: 'Waiting', message: waiting };
  const hasCondition = status.conditions.some((condition) => condition.type === type);
  return hasCondition ? { type, status: 'True', reason: 'NoneWaits', message: 'no hook waits' } : undefined;
}
