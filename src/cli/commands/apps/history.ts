// The revisions of an app for `orion rollout history`: the log entries that began revisions of its services.

import type { OrionClient } from '../../../client/index.ts';
import { OrionError } from '../../../lib/errors.ts';
import { groupBy } from '../../../lib/group-by.ts';
import type { AppMembers } from '../../../model/apps.ts';
import type { RevisionView } from '../../../protocol/api/api.ts';

export interface AppRevision extends Pick<RevisionView, 'time' | 'actor' | 'result'> {
  readonly commit: RevisionView['commit'];
  /** The log index. */
  readonly revision: number;
  readonly services: readonly { readonly name: string; readonly revision: number; readonly change: string }[];
}

/** The worst first. */
const results: readonly RevisionView['result'][] = ['failed', 'progressing', 'superseded', 'complete'];

/** Newest first. `changedKeys` names the differences of two revisions of a service. */
export async function readAppHistory(
  client: OrionClient,
  { services }: AppMembers,
  changedKeys: (after: RevisionView, before: RevisionView | undefined) => string,
): Promise<readonly AppRevision[]> {
  const all: { readonly name: string; readonly row: RevisionView; readonly change: string }[] = [];
  for (const { name } of services.map(({ metadata }) => metadata)) {
    const { items } = await client.revisions(name);
    if (items.some((row) => !Object.hasOwn(row, 'index')))
      throw new OrionError(
        'LEVEL_TOO_LOW',
        `The history of an app needs peers of 0.4.0 or later: see orion rollout history ${name}.`,
      );
    for (const [at, row] of items.entries())
      all.push({ name, row, change: changeOf(row, items[at + 1], changedKeys(row, items[at + 1])) });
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

function changeOf(row: RevisionView, before: RevisionView | undefined, keys: string): string {
  if (row.revision === 1) return 'created';
  if (before === undefined) return '';
  if (row.repeats === undefined) return keys === '' ? 'pull' : keys;
  return row.repeats === (before.repeats ?? before.revision) ? 'restart' : `back to ${row.repeats}`;
}
