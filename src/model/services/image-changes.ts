// Distinguishes rollouts that change an image from mere edits. A new image may migrate the data, so the data
// and the revisions from before it are retained for a week. Loads without zod.

import type { ServiceSpec } from '../objects.ts';
import type { RevisionRow } from '../records.ts';
import { isGood } from './revert.ts';
import { isSameImage } from './same-image.ts';

/** How long the data from before a change of images is kept on two nodes, and the revisions for its undo are spared. */
export const wayBackMs = 7 * 24 * 3_600_000;

/** The changes of one service whose revisions are spared. With the last good one, they leave space for three recent ones. */
const sparedChangesMax = 3;

/** `unknown`: no replica has reported the image yet, or the earlier revisions are gone. */
type Verdict = 'changed' | 'same' | 'unknown';

/** The `rollout` of the data that was kept before `row`. */
export const keptTimeOf = (row: RevisionRow): string => row.keptAt ?? row.time;

/**
 * Whether `row` runs another image than any revision since the last good one, which all may have run on the data. The files of a
 * `source` count as an image. `rows`: those of its service, oldest first.
 */
export function imageChangeOf(row: RevisionRow, rows: readonly RevisionRow[]): Verdict {
  const before = rows.filter(({ revision }) => revision < row.revision);
  const earlier = before.slice(Math.max(0, before.findLastIndex(isGood)));
  if (row.keptAt !== undefined) return 'changed';
  if (row.spec.runtime !== 'container')
    return earlier.some((one) => sourceOf(one) !== sourceOf(row)) ? 'changed' : 'same';
  const image = row.followsTag === true ? undefined : row.image;
  const differs = (one: RevisionRow): boolean =>
    image === undefined || one.image === undefined
      ? one.spec.image !== row.spec.image
      : !isSameImage(one.image, image);
  // A service that is created again on its data inherits its image.
  if (row.revision === 1) return row.image?.isInherited === true ? 'unknown' : 'changed';
  if (earlier.some(differs)) return 'changed';
  return image === undefined || earlier.every((one) => one.image === undefined) ? 'unknown' : 'same';
}

type Program = Pick<ServiceSpec, 'runtime' | 'image' | 'source'>;

const sourceOf = ({ spec: { runtime, source } }: { readonly spec: Program }): string =>
  JSON.stringify([runtime, source]);

/** Whether `spec` names another image than `before`, or other files for a process. A static site runs no program. */
export function namesNewImage(before: Program, spec: Program): boolean {
  if (spec.runtime === 'container') return before.runtime !== 'container' || before.image !== spec.image;
  return spec.runtime !== 'static' && sourceOf({ spec: before }) !== sourceOf({ spec });
}

/** The rollouts in which no service has changed its image, oldest first. `histories`: the revisions of each service. */
export function editsIn(histories: readonly (readonly RevisionRow[])[]): string[] {
  const times = (isEdit: boolean): string[] =>
    histories.flatMap((rows) =>
      rows.filter((row) => (imageChangeOf(row, rows) === 'same') === isEdit).map(keptTimeOf),
    );
  const others = new Set(times(false));
  return [...new Set(times(true))].filter((time) => !others.has(time)).sort();
}

/** The revisions that an undo of the recent changes of the image needs: each change, and the good revision before it. */
export function rowsForWayBack(rows: readonly RevisionRow[], now: string): RevisionRow[] {
  const pairs = rows.filter(isGood).flatMap((good) => {
    // A revision that never got its image, as with a mistyped tag, has kept nothing.
    const next = rows.find(
      ({ revision, spec, image }) =>
        revision > good.revision && (image !== undefined || spec.runtime !== 'container'),
    );
    if (next === undefined || Date.parse(now) - Date.parse(next.time) >= wayBackMs) return [];
    return imageChangeOf(next, rows) === 'changed' ? [[good, next]] : [];
  });
  return pairs.slice(-sparedChangesMax).flat();
}
