// Chooses the revisions to which the services of an app return. An app has no history of its own: its revisions are the log entries
// that began revisions of its services.
//
// U1. The last change is the latest entry that first asked for a workload that still runs. So restarts do not count, and a second
//     undo goes further back.
// U2. An undo deletes no service. If the last change only added some, it is refused instead of undoing the change before.

import type { AppMembers } from '../../../model/apps.ts';
import type { RevisionRow } from '../../../model/records.ts';
import type { Reason } from '../../../model/refusals/reason.ts';
import { originOf } from '../../../model/services/revert.ts';
import type { View } from '../../../server/state/view.ts';

export interface UndoPlan {
  /** The log index of the earliest change that is undone. */
  readonly since: number;
  /** One for each service that goes back. */
  readonly targets: readonly RevisionRow[];
  /** Services that were created since then, and stay. */
  readonly added: readonly string[];
  /** Services that may have changed since then, but whose earlier revisions are no longer kept. */
  readonly forgotten: readonly string[];
}

interface History {
  readonly service: string;
  /** Oldest first. */
  readonly rows: readonly RevisionRow[];
  /** The revision that first asked for the current workload. */
  readonly origin: number;
  /** The index of its entry; undefined if it is no longer kept. */
  readonly changedAt: number | undefined;
}

type Rows = Pick<View, 'revisionsOf'>;

function historiesOf({ services }: AppMembers, view: Rows): readonly History[] {
  return services.map(({ metadata: { name }, status }) => {
    const rows = view.revisionsOf(name);
    const origin = rows.at(-1)?.repeats ?? status.revision;
    return { service: name, rows, origin, changedAt: rows.find((row) => row.revision === origin)?.index };
  });
}

/** The latest revision of the app before the entry `index`; 0 if none is kept. */
export const appRevisionBefore = (app: AppMembers, view: Rows, index: number): number =>
  Math.max(
    0,
    ...historiesOf(app, view).map(({ rows }) => rows.findLast((row) => row.index < index)?.index ?? 0),
  );

/** Without `revision`, plans to undo the last change. */
export function planUndo(app: AppMembers, view: Rows, revision: number | undefined): UndoPlan | Reason {
  const histories = historiesOf(app, view);
  if (revision !== undefined) return planReturn(app.name, histories, revision);
  const changes = [...new Set(histories.flatMap(({ changedAt }) => changedAt ?? []))].sort((a, b) => b - a);
  for (const since of changes) {
    const changed = histories.filter(({ changedAt }) => changedAt === since); // U1
    const targets = changed.flatMap(
      ({ rows, origin }) => rows.findLast((row) => row.revision < origin) ?? [],
    );
    if (targets.length > 0) return planOf(histories, since, targets);
    const isUndone = histories.some(
      ({ rows, changedAt }) => changedAt !== since && rows.some((row) => row.index === since && !row.repeats),
    );
    if (isUndone) continue;
    if (appRevisionBefore(app, view, since) === 0 || changed.some(({ origin }) => origin > 1)) break;
    return ['app-change-only-added', app.name, ...changed.map(({ service }) => service)]; // U2
  }
  return ['no-earlier-app-revision', app.name];
}

function planReturn(name: string, histories: readonly History[], revision: number): UndoPlan | Reason {
  if (!histories.some(({ rows }) => rows.some(({ index }) => index === revision)))
    return ['no-such-app-revision', name, revision];
  const targets = histories.flatMap(({ rows, origin }) => {
    const row = rows.findLast(({ index }) => index <= revision);
    return row === undefined || originOf(row) === origin ? [] : row;
  });
  return targets.length > 0
    ? planOf(histories, revision + 1, targets)
    : ['app-revision-current', name, revision];
}

function planOf(histories: readonly History[], since: number, targets: readonly RevisionRow[]): UndoPlan {
  const unknown = histories.filter(
    ({ service, rows, changedAt }) =>
      !targets.some((row) => row.service === service) &&
      rows.every(({ index }) => index >= since) &&
      (changedAt ?? since) >= since,
  );
  const isAdded = ({ rows }: History): boolean => rows[0]?.revision === 1;
  return {
    since,
    targets,
    added: unknown.filter(isAdded).map(({ service }) => service),
    forgotten: unknown.filter((one) => !isAdded(one) && one.origin > 1).map(({ service }) => service),
  };
}
