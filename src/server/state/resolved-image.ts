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
  const known = revisions.filter(({ image, spec }) => image !== undefined || spec.image !== row.spec.image);
  const before = known.findLast(({ revision }) => revision < row.revision);
  const next = known.find(({ revision }) => revision > row.revision);
  const later = revisions.filter(
    ({ revision }) => revision > row.revision && revision <= (next?.revision ?? 0),
  );
  const isReplaced =
    row.result !== 'complete' && later.some((one, at) => changesOnlyImage(one, later[at - 1] ?? row));
  const { image } =
    (isReplaced ? [before, next] : [next]).find((one) => one?.spec.image === row.spec.image) ?? row;
  return image === undefined ? row : { ...row, image };
}

const changesOnlyImage = (row: RevisionRow, previous: RevisionRow): boolean =>
  (row.repeats ?? row.changedValues) === undefined && same(workloadOf(row.spec), workloadOf(previous.spec));
