// The image names that updates have replaced. A manifest that names one of them stands for the updated image. Loads without zod.

import type { RevisionRow } from '../records.ts';
import { originOf } from './revert.ts';

/** The length of `updatedVia`. The name in the manifest is remembered apart from it, however many updates follow. */
export const updatedViaMax = 16;

export interface ReplacedImages {
  readonly updatedFrom?: string | undefined;
  readonly updatedVia?: readonly string[] | undefined;
}

export const hasReplaced = ({ updatedFrom, updatedVia = [] }: ReplacedImages, name: string): boolean =>
  name === updatedFrom || updatedVia.includes(name);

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
