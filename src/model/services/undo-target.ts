// Chooses the revision to which an undo returns. Apply, the routes and the clients share it. Loads without zod.

import type { RevisionRow } from '../records.ts';

type Revision = Pick<RevisionRow, 'revision' | 'index' | 'repeats'>;

/** By default the last one before the current version was first asked for, so that two undos go back two versions. Oldest first. */
export function undoTarget<Row extends Revision>(
  revisions: readonly Row[],
  wanted?: number,
): Row | undefined {
  const current = revisions.at(-1);
  const origin = current?.repeats ?? current?.revision ?? 0;
  return revisions.findLast(({ revision }) =>
    wanted === undefined ? revision < origin : revision === wanted,
  );
}

/**
 * The last revision of an app in which one of its services ran `target`. The revisions of an app are log indexes. `own`: the
 * revisions of that service, oldest first. `all`: those of the app's services.
 */
export function appRevisionWith(
  target: Revision,
  own: readonly Revision[],
  all: readonly Revision[],
): number {
  const next = own.find(({ revision }) => revision > target.revision);
  return Math.max(
    target.index,
    ...all.map(({ index }) => index).filter((index) => index < (next?.index ?? 0)),
  );
}
