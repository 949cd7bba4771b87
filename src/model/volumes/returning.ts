// Whether a converted app may still return to Compose, and its originals fill its volumes again (N3 of conversion.ts).

import type { Service, Volume } from '../objects.ts';
import type { RevisionRow } from '../records.ts';
import { provisionalLabel } from './conversion.ts';

/** Whether all of these services have been ready. Until then, their app may return to Compose. */
export const hasWorked = (
  members: readonly Service[],
  rows: { revisionsOf(service: string): readonly RevisionRow[] },
): boolean =>
  members.every(
    ({ metadata: { name, labels } }) =>
      !(provisionalLabel in labels) && rows.revisionsOf(name).some(({ result }) => result === 'complete'),
  );

/** Whether a conversion may replace the data of a volume (N3). */
export const isRefillable = ({ status }: Volume): boolean =>
  status.original?.stage !== undefined && status.usedBy.length === 0;
