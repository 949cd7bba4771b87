// The revisions of an app for the CLI and both UIs: the log entries that began revisions of its services.

import type { OrionClient } from '../../client/client.ts';
import { groupBy } from '../../lib/group-by.ts';
import type { AppMembers } from '../../model/apps.ts';
import { planUndo } from '../../model/services/undo-plan.ts';
import type { RevisionView } from '../../protocol/api/api.ts';
import type { AppRevision } from '../model/app-past.ts';
import { changedKeys } from '../pages/revisions.ts';

/** The worst first. */
const results: readonly RevisionView['result'][] = ['failed', 'progressing', 'superseded', 'complete'];

type Row = RevisionView & { readonly service: string };

/** In the form that the planner of undos takes. */
async function readRevisions(
  client: OrionClient,
  { services }: AppMembers,
): Promise<{ readonly revisionsOf: (service: string) => readonly Row[] }> {
  const rows = new Map<string, readonly Row[]>();
  for (const { name: service } of services.map(({ metadata }) => metadata)) {
    const { items } = await client.revisions(service);
    rows.set(
      service,
      Array.from(items.toReversed(), (row) => ({ ...row, service })),
    );
  }
  return { revisionsOf: (service) => rows.get(service) ?? [] };
}

/** Why the last change of an app cannot be undone. Undefined if it has an earlier version. */
export async function readUndoObstacle(client: OrionClient, app: AppMembers): Promise<string | undefined> {
  const revisions = await readRevisions(client, app);
  const plan = planUndo(app, revisions, undefined);
  if ('targets' in plan || plan[0] !== 'no-earlier-app-revision') return undefined;
  const reverts = app.services.flatMap(({ metadata: { name } }) => {
    const rows = revisions.revisionsOf(name);
    const failed = rows.find(({ revision }) => revision === rows.at(-1)?.reverts);
    return failed === undefined
      ? []
      : `Revision ${failed.index} of ${name} did not complete, and is reverted already.`;
  });
  return [...reverts, `${app.name} runs the oldest version that is kept, so there is nothing to undo.`].join(
    ' ',
  );
}

/** Newest first. */
export async function readAppHistory(client: OrionClient, app: AppMembers): Promise<readonly AppRevision[]> {
  const revisions = await readRevisions(client, app);
  const all = app.services.flatMap(({ metadata: { name } }) => {
    const rows = revisions.revisionsOf(name);
    return rows.map((row) => ({ name, row, change: changeOf(row, rows) }));
  });
  return [...groupBy(all, ({ row }) => row.index)]
    .flatMap(([revision, group]): AppRevision | [] => {
      const [worst] = group
        .map(({ row }) => row)
        .sort((a, b) => results.indexOf(a.result) - results.indexOf(b.result));
      if (worst === undefined) return [];
      const { time, actor, result, commit } = worst;
      const changed = group.map(({ name, row, change }) => ({ name, revision: row.revision, change }));
      const isRunning = !('targets' in planUndo(app, revisions, revision));
      const entry = { revision, time, actor, result, commit, services: changed };
      return isRunning ? Object.assign(entry, { isRunning }) : entry;
    })
    .sort((a, b) => b.revision - a.revision);
}

/** `web (image), db (restart)` */
export const changesText = ({ services }: AppRevision): string =>
  services.map(({ name, change }) => (change === '' ? name : `${name} (${change})`)).join(', ');

/** Differs whenever the history does. */
export const historyVersionOf = ({ services }: AppMembers): string =>
  services.map(({ metadata }) => metadata.resourceVersion).join();

/** It names a revision of the app, as the entries around it do, and not that of the service. `rows`: oldest first. */
function changeOf(row: Row, rows: readonly Row[]): string {
  if (row.revision === 1) return 'created';
  const before = rows[rows.indexOf(row) - 1];
  if (before === undefined) return '';
  if (row.repeats === undefined) return changedKeys(row, before).join(',') || 'pull';
  if (row.repeats === (before.repeats ?? before.revision)) return 'restart';
  const target = rows.find(({ revision }) => revision === row.repeats)?.index ?? 'an earlier version';
  return `${row.reverts === undefined ? 'back' : 'reverted'} to ${target}`;
}
