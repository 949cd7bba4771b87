// Chooses the revision to which a failed rollout reverts. Apply and the controllers share it, so that they agree.

import type { Service } from '../objects.ts';
import type { RevisionRow } from '../records.ts';
import type { Reason } from '../refusals/reason.ts';
import { secretsOf } from '../security/secret-references.ts';
import { keptSecret, keptSetting } from './kept-values.ts';
import { settingsOf } from './references.ts';

/**
 * The last good revision before the current one of `service`, if the cluster can still run it unchanged,
 * or else the reason why it cannot. `revisions`: the service's, oldest first. `changedAt`: log index
 * of the last change of a setting or secret, or undefined if it does not exist.
 *
 * It runs the values that it has kept. It gets a secret that a user has set since, unless that is all that
 * has changed.
 */
export function revertTarget(
  { metadata, status }: Service,
  revisions: readonly RevisionRow[],
  changedAt: (kind: 'setting' | 'secret', name: string) => number | undefined,
): RevisionRow | Reason {
  const target = revisions.findLast(
    (row) => row.serviceUid === metadata.uid && row.revision < status.revision && isGood(row),
  );
  if (target === undefined) return ['no-complete-revision'];
  const used = [
    ...[...settingsOf(target.spec)].map((name) => ['setting', name] as const),
    ...[...secretsOf(target.spec)].map((name) => ['secret', name] as const),
  ];
  const isOtherVersion = originOf(revisions.at(-1) ?? target) !== originOf(target);
  for (const [kind, name] of used) {
    const index = changedAt(kind, name);
    const mayHaveChanged =
      kind === 'secret'
        ? isOtherVersion || keptSecret(target.kept, name) !== undefined
        : keptSetting(target.kept, name) !== undefined;
    if (index === undefined || (index > target.index && !mayHaveChanged)) {
      return ['value-changed', kind, name, target.revision];
    }
  }
  return target;
}

/** Whether the revision is known to work. */
export const isGood = ({ result, isUntried, hasFailedUpdate, hasOtherData }: RevisionRow): boolean =>
  result === 'complete' && isUntried !== true && hasFailedUpdate !== true && hasOtherData !== true;

/** Whether an update has replaced the image of `row`. That image may not fit the data any more, so only a user returns to it. */
export const isBeforeUpdate = (row: RevisionRow, revisions: readonly RevisionRow[]): boolean =>
  revisions.some(
    (one) => one.revision > row.revision && one.updatedFrom !== undefined && one.image?.id !== row.image?.id,
  );

/** The revision that first asked for the version that a row runs. */
export const originOf = ({ repeats, revision }: RevisionRow): number => repeats ?? revision;
