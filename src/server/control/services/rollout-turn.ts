// The transitions of a rollout: it reverts when it fails, and continues when its canary has passed. Each is
// one command.
// T1. A failed rollout reverts to the last complete revision if its rules say so, and if the cluster can
//     still run that one.
// T2. It reverts once: a failed revert stops where it is. So does a paused rollout.
// T3. It never reverts an update, whose way back includes the data. Nor does it revert by default to an image whose data a
//     later one may have migrated.

import { verdictUnder } from '../../../model/holds/admission.ts';
import { holdOfService } from '../../../model/holds/hold.ts';
import type { Setback } from '../../../model/metadata.ts';
import type { Assignment, Service } from '../../../model/objects.ts';
import { conditionOf, isRevert, progressingType } from '../../../model/services/progress.ts';
import { isBeforeUpdate, originOf, revertTarget } from '../../../model/services/revert.ts';
import { isRevertBarred } from '../../state/later-images.ts';
import { rowsOf } from '../../state/rows.ts';
import type { View } from '../../state/view.ts';
import { type RolloutCommand, rolloutKey } from '../plan.ts';
import type { RolloutProgress } from './rollout-progress.ts';
import { setbackOf } from './setbacks.ts';

interface Turning {
  readonly service: Service;
  readonly rollout: RolloutProgress;
  /** New replicas that have failed permanently. */
  readonly failed: readonly Assignment[];
  readonly view: View;
}

/** Undefined if the rollout needs neither a revert nor a promotion. */
export function turnOf({ service, rollout, failed, view }: Turning): RolloutCommand | undefined {
  const { rules, revision, isOver, hold, delay } = rollout;
  const [first] = failed;
  const setback = first === undefined ? (delay ?? service.status.fallback?.failure) : setbackOf(first, view);
  if (setback === undefined) {
    return hold === 'proven' ? { kind: 'rollout.promote', ...rolloutKey(service) } : undefined;
  }
  if (isOver || rules.onFailure === 'stop') return undefined;
  if (hold === 'paused' || revision?.reverts !== undefined) return undefined; // T2
  const revisions = view.revisionsOf(service.metadata.name);
  const target = revertTarget(service, revisions, (table, name) => {
    const version = view.table(table).get(name)?.metadata.resourceVersion;
    return version === undefined ? undefined : Number(version);
  });
  if (!('kind' in target)) return undefined;
  // An undo to the image of an earlier update is no update.
  const later = revisions.filter((row) => originOf(row) >= originOf(target));
  if (verdictUnder(holdOfService(service), 'revert') !== 'go' || isBeforeUpdate(target, later))
    return undefined; // T3
  if (isRevertBarred(service, target, rowsOf(view))) return undefined; // T3
  const { message, cause } = setback;
  return {
    kind: 'rollout.revert',
    ...rolloutKey(service),
    target: target.revision,
    message,
    ...(cause && { cause }),
  }; // T1
}

/** The failure that the current revision reverts, if it is a revert. */
export function failureBefore(
  service: Service,
  { revision }: RolloutProgress,
  view: Pick<View, 'revisionsOf'>,
): Setback | undefined {
  if (revision?.reverts === undefined) return undefined;
  const failed = view.revisionsOf(service.metadata.name).find((row) => row.revision === revision.reverts);
  const reported = conditionOf(service, progressingType);
  const cause = reported !== undefined && isRevert(reported) ? reported.cause : undefined;
  return { message: failed?.message ?? 'it failed', cause };
}
