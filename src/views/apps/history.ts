// The revisions of an app for the CLI and both UIs: the log entries that began revisions of its services.

import type { OrionClient } from '../../client/client.ts';
import { groupBy } from '../../lib/group-by.ts';
import type { AppMembers } from '../../model/apps.ts';
import type { RevisionView } from '../../protocol/api/api.ts';
import type { AppRevision } from '../model/app-past.ts';
import { changedKeys } from '../pages/revisions.ts';

/** The worst first. */
const results: readonly RevisionView['result'][] = ['failed', 'progressing', 'superseded', 'complete'];

/** Newest first. */
export async function readAppHistory(
  client: OrionClient,
  { services }: AppMembers,
): Promise<readonly AppRevision[]> {
  const all: { readonly name: string; readonly row: RevisionView; readonly change: string }[] = [];
  for (const { name } of services.map(({ metadata }) => metadata)) {
    const { items } = await client.revisions(name);
    for (const [at, row] of items.entries()) all.push({ name, row, change: changeOf(row, items[at + 1]) });
  }
  return [...groupBy(all, ({ row }) => row.index)]
    .flatMap(([revision, group]): AppRevision | [] => {
      const [worst] = group
        .map(({ row }) => row)
        .sort((a, b) => results.indexOf(a.result) - results.indexOf(b.result));
      if (worst === undefined) return [];
      const { time, actor, result, commit } = worst;
      const changed = group.map(({ name, row, change }) => ({ name, revision: row.revision, change }));
      return { revision, time, actor, result, commit, services: changed };
    })
    .sort((a, b) => b.revision - a.revision);
}

/** `web (image), db (restart)` */
export const changesText = ({ services }: AppRevision): string =>
  services.map(({ name, change }) => (change === '' ? name : `${name} (${change})`)).join(', ');

/** Differs whenever the history does. */
export const historyVersionOf = ({ services }: AppMembers): string =>
  services.map(({ metadata }) => metadata.resourceVersion).join();

function changeOf(row: RevisionView, before: RevisionView | undefined): string {
  if (row.revision === 1) return 'created';
  if (before === undefined) return '';
  if (row.repeats === undefined) return changedKeys(row, before).join(',') || 'pull';
  return row.repeats === (before.repeats ?? before.revision) ? 'restart' : `back to ${row.repeats}`;
}
