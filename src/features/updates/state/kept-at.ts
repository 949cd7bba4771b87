// Names the data that was kept before a change of an app. Kept data records this time as its `rollout`.

import type { AppMembers } from '../../../model/apps.ts';
import type { Rows } from '../../../server/state/rows.ts';

/** `since`: the log index of the earliest change that is undone. Undefined if no revision is that recent. */
export function keptAtOf({ services }: AppMembers, rows: Rows, since: number): string | undefined {
  const [first] = services
    .flatMap(({ metadata }) => rows.revisionsOf(metadata.name).find(({ index }) => index >= since) ?? [])
    .toSorted((a, b) => a.index - b.index);
  return first?.keptAt ?? first?.time;
}
