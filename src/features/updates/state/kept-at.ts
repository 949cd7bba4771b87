// Identifies the data that an undo restores. Data that is kept before a change of an app is labelled with a
// timestamp (its `rollout`), and this finds that timestamp from the revisions.

import type { AppMembers } from '../../../model/apps.ts';
import type { RevisionRow } from '../../../model/records.ts';
import type { Rows } from '../../../server/state/rows.ts';

/** `since`: the log index of the earliest change that is undone. Undefined if no revision is that recent. */
export function keptDataTime({ services }: AppMembers, rows: Rows, since: number): string | undefined {
  const [first] = services
    .flatMap(({ metadata }) => firstToRun(rows, metadata.name, since) ?? [])
    .toSorted((a, b) => a.index - b.index);
  return first?.keptAt ?? first?.time;
}

/** Nothing is kept for a revision that was replaced before it got its image, such as one with a mistyped tag. */
function firstToRun(rows: Rows, service: string, since: number): RevisionRow | undefined {
  const later = rows.revisionsOf(service).filter(({ index }) => index >= since);
  return later.find(mayHaveRun) ?? later[0];
}

const mayHaveRun = ({ spec, image, result }: RevisionRow): boolean =>
  spec.runtime !== 'container' || image !== undefined || result === 'complete';
