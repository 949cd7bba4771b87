// Chooses the image for an undo to a revision that was overtaken before it had resolved its tag. Resolving the tag again would not do:
// by now, it may be that of the version that is undone.

import type { RevisionRow } from '../../model/records.ts';
import { workloadOf } from '../../model/services/replica.ts';
import { same } from './same.ts';

/**
 * `row` as an undo runs it. If only edits and restarts overtook it, it gets the image that they resolved. If a pull or an update did, it
 * gets the image that ran until then.
 */
export function withResolvedImage(row: RevisionRow, revisions: readonly RevisionRow[]): RevisionRow {
  if ((row.image ?? row.pushed) !== undefined) return row;
  const overtaker = revisions.find((one) => one.revision > row.revision && settlesTag(one, row));
  const predecessor = revisions.findLast((one) => one.revision < row.revision && settlesTag(one, row));
  const steps = revisions.filter(
    ({ revision }) => revision > row.revision && revision <= (overtaker?.revision ?? 0),
  );
  const wasPulled = steps.some((one, at) => changesOnlyImage(one, steps[at - 1] ?? row));
  const hasSameTag = (one: RevisionRow | undefined): boolean => one?.spec.image === row.spec.image;
  const source = wasPulled && row.result !== 'complete' && hasSameTag(predecessor) ? predecessor : overtaker;
  return hasSameTag(source) && source?.image !== undefined ? { ...row, image: source.image } : row;
}

/** Whether `one` has resolved the tag of `row`, or ends the run of revisions with that tag. */
const settlesTag = (one: RevisionRow, row: RevisionRow): boolean =>
  one.image !== undefined || one.spec.image !== row.spec.image;

const changesOnlyImage = (row: RevisionRow, previous: RevisionRow): boolean =>
  (row.repeats ?? row.changedValues) === undefined && same(workloadOf(row.spec), workloadOf(previous.spec));
