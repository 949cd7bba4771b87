// Remembers the image names that updates have replaced. After an update from app:1 to app:2, the manifest
// still says app:1, and applying it must not downgrade the service. So each revision records the name in the
// manifest (`updatedFrom`) and the names in between (`updatedVia`), and these stand for the updated image.
// Loads without zod.

import type { ManifestService } from '../command.ts';
import type { RevisionRow } from '../records.ts';
import { isGood, originOf } from './revert.ts';
import { changesImage } from './same-image.ts';

/**
 * Limits `updatedVia`. The name in the manifest is stored separately, and so survives any number of updates.
 */
export const updatedViaMax = 16;

export interface ReplacedImages {
  readonly updatedFrom?: string | undefined;
  readonly updatedVia?: readonly string[] | undefined;
}

export const hasReplaced = ({ updatedFrom, updatedVia = [] }: ReplacedImages, name: string): boolean =>
  name === updatedFrom || updatedVia.includes(name);

/** The warning if a service runs another image than its manifest names. `row`: its revision after the apply. */
export function overriddenImageText(
  { name, spec: { image } }: ManifestService,
  row: RevisionRow | undefined,
): string | undefined {
  if (image === undefined || row === undefined || row.spec.image === image || !hasReplaced(row, image))
    return undefined;
  return `service "${name}" runs ${row.spec.image}, with which an update has replaced ${image}: to run the earlier image, undo the update or name its digest`;
}

/** Only these fields of `source`, without undefined ones. */
export const replacedImagesOf = ({ updatedFrom, updatedVia }: ReplacedImages = {}): Pick<
  RevisionRow,
  keyof ReplacedImages
> => ({
  ...(updatedFrom !== undefined && { updatedFrom }),
  ...(updatedVia !== undefined && { updatedVia }),
});

/** The fields of the revision with which an update replaces the image `name` of the revision `row`. */
export function afterUpdate(row: ReplacedImages | undefined, name: string): ReplacedImages {
  const { updatedFrom = name, updatedVia = [] } = row ?? {};
  const names = [...new Set([...updatedVia, name])].filter((one) => one !== updatedFrom);
  return { updatedFrom, updatedVia: names.length === 0 ? undefined : names.slice(-updatedViaMax) };
}

/** Whether another image has run well since `row`. Its pin may then be older than the data, and so may the tag on a node. */
export const isOutlived = (row: RevisionRow, rows: readonly RevisionRow[]): boolean =>
  rows.some(
    (one) => one.revision > row.revision && isGood(one) && one.image !== undefined && changesImage(row, one),
  );

/**
 * The last revision with an updated image, even if the manifest has named other tags since. It does not count once a user has gone back,
 * by an undo, a restore, a digest or an edit of the running service. `rows`: those of a service, oldest first.
 */
export function lastUpdatedRow(rows: readonly RevisionRow[]): RevisionRow | undefined {
  const later: string[] = [];
  let newest = Infinity;
  for (const row of rows.toReversed()) {
    if (row.revision > newest || row.hasOtherData === true) continue;
    if (row.updatedFrom !== undefined)
      return later.some((name) => name.includes('@') || hasReplaced(row, name)) ? undefined : row;
    later.push(row.spec.image ?? '');
    newest = originOf(row);
  }
  return undefined;
}
