// Chooses the revisions to which the services of an app return. An app has no history of its own: its revisions are the log entries
// that began revisions of its services.
//
// U1. The last change is the latest entry that first asked for a workload that still runs. So restarts do not count, and a second
//     undo goes further back.
// U2. An undo deletes no service. If the last change only added some, it is refused instead of undoing the change before.

import type { AppMembers } from '../apps.ts';
import type { RevisionRow } from '../records.ts';
import type { Reason } from '../refusals/reason.ts';

/** The views have no more of a row than the API returns. */
type Revision = Pick<RevisionRow, 'service' | 'revision' | 'index' | 'repeats'>;

export interface UndoPlan<Row = RevisionRow> {
  /** The log index of the earliest change that is undone. */
  readonly since: number;
  /** One for each service that goes back. */
  readonly targets: readonly Row[];
  /** Services that were created since then, and stay. */
  readonly added: readonly string[];
  /** Services that may have changed since then, but whose earlier revisions are no longer kept. */
  readonly forgotten: readonly string[];
}

interface History<Row> {
  readonly service: string;
  /** Oldest first. */
  readonly rows: readonly Row[];
  /** The revision that first asked for the current workload. */
  readonly origin: number;
  /** The index of its entry; undefined if it is no longer kept. */
  readonly changedAt: number | undefined;
}

interface Rows<Row> {
  /** Oldest first. */
  revisionsOf(service: string): readonly Row[];
}

function historiesOf<Row extends Revision>(
  { services }: AppMembers,
  view: Rows<Row>,
): readonly History<Row>[] {
  return services.map(({ metadata: { name }, status }) => {
    const rows = view.revisionsOf(name);
    const origin = rows.at(-1)?.repeats ?? status.revision;
    return { service: name, rows, origin, changedAt: rows.find((row) => row.revision === origin)?.index };
  });
}

/** The latest revision of the app before the entry `index`; 0 if none is kept. */
export const appRevisionBefore = (app: AppMembers, view: Rows<Revision>, index: number): number =>
  Math.max(
    0,
    ...historiesOf(app, view).map(({ rows }) => rows.findLast((row) => row.index < index)?.index ?? 0),
  );

/** Without `revision`, plans to undo the last change. */
export function planUndo<Row extends Revision>(
  app: AppMembers,
  view: Rows<Row>,
  revision: number | undefined,
): UndoPlan<Row> | Reason {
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

function planReturn<Row extends Revision>(
  name: string,
  histories: readonly History<Row>[],
  revision: number,
): UndoPlan<Row> | Reason {
  if (!histories.some(({ rows }) => rows.some(({ index }) => index === revision)))
    return ['no-such-app-revision', name, revision];
  const targets = histories.flatMap(({ rows, origin }) => {
    const row = rows.findLast(({ index }) => index <= revision);
    return row === undefined || (row.repeats ?? row.revision) === origin ? [] : row;
  });
  return targets.length > 0
    ? planOf(histories, revision + 1, targets)
    : ['app-revision-current', name, revision];
}

function planOf<Row extends Revision>(
  histories: readonly History<Row>[],
  since: number,
  targets: readonly Row[],
): UndoPlan<Row> {
  const unknown = histories.filter(
    ({ service, rows, changedAt }) =>
      !targets.some((row) => row.service === service) &&
      rows.every(({ index }) => index >= since) &&
      (changedAt ?? since) >= since,
  );
  const isAdded = ({ rows }: History<Row>): boolean => rows[0]?.revision === 1;
  return {
    since,
    targets,
    added: unknown.filter(isAdded).map(({ service }) => service),
    forgotten: unknown.filter((one) => !isAdded(one) && one.origin > 1).map(({ service }) => service),
  };
}
