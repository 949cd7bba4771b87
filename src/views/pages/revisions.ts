// The revisions of a service, each with its author, result and changed fields.

import { isRaw } from '../../model/documents/raw.ts';
import type { RevisionView } from '../../protocol/api/api.ts';
import { shortCommit } from '../commit-text.ts';
import { span, type Tone } from '../model/cells.ts';
import { type Column, rowsOf } from '../model/table.ts';
import type { View, ViewContext } from '../model/view.ts';
import { age } from '../model/wording.ts';

export const resultTones: Readonly<Record<RevisionView['result'], Tone>> = {
  progressing: 'warn',
  complete: 'good',
  failed: 'bad',
  superseded: 'dim',
};

export const revisionsView: View = {
  id: 'revisions',
  title: 'Revisions',
  aliases: ['history', 'rev'],
  about: 'service',
  description: 'the revisions of a service; U rolls back to the selected one',
  body: (context) => {
    const service = context.subject?.name ?? '';
    const items = context.revisions.get(service);
    const columns = columnsFor(context, items ?? []);
    const rows = rowsOf(columns, items ?? [], (one) => ({
      key: String(one.revision),
      ref: { kind: 'Revision', name: service, revision: one.revision },
    }));
    return {
      kind: 'table',
      columns,
      rows,
      empty: items === undefined ? 'loading' : 'no revision is kept',
    };
  },
};

const commitColumns: readonly Column<RevisionView>[] = [
  { title: 'COMMIT', cell: ({ commit }) => shortCommit(commit?.id ?? '-'), rigid: true },
  { title: 'AUTHOR', cell: ({ commit }) => commit?.author ?? '-', max: 16 },
  { title: 'MESSAGE', cell: ({ commit }) => commit?.message ?? '-', max: 50 },
];

function columnsFor(
  { world, subject, now, glyphs }: ViewContext,
  items: readonly RevisionView[],
): readonly Column<RevisionView>[] {
  const current = world.services.get(subject?.name ?? '')?.status.revision;
  const hasCommits = items.some(({ commit }) => commit !== undefined);
  return [
    {
      title: 'REVISION',
      cell: (one) => [
        span(String(one.revision)),
        span(one.revision === current ? ` ${glyphs.dot} now` : '', 'good'),
      ],
      sort: (one) => one.revision,
    },
    { title: 'RESULT', cell: (one) => [span(one.result, resultTones[one.result])] },
    { title: 'AGE', cell: (one) => age(one.time, now.wallMs), align: 'right' },
    { title: 'WHO', cell: (one) => one.actor, max: 20, from: hasCommits ? 120 : 0 },
    {
      title: 'REPLICAS',
      cell: (one) => String(one.spec.replicas),
      align: 'right',
      from: hasCommits ? 140 : 90,
    },
    ...(hasCommits ? commitColumns : []),
    {
      title: 'CHANGED',
      from: hasCommits ? 100 : 0,
      cell: (one) =>
        one.repeats === undefined ? changesText(one, items) : `back to revision ${one.repeats}`,
    },
  ];
}

function changesText(one: RevisionView, items: readonly RevisionView[]): string {
  const before = items
    .filter(({ revision }) => revision < one.revision)
    .sort((a, b) => b.revision - a.revision)[0];
  return before === undefined ? '-' : changedKeys(one, before).join(', ') || 'nothing: a restart';
}

/** The keys of the spec and the values that differ. Empty for the oldest revision that is kept, and for a restart. */
export function changedKeys(after: RevisionView, before: RevisionView | undefined): readonly string[] {
  if (before === undefined) return [];
  const was = new Map<string, unknown>(Object.entries(before.spec));
  const is = new Map<string, unknown>(Object.entries(after.spec));
  return [...new Set([...was.keys(), ...is.keys()])]
    .filter((key) => sortedJson(was.get(key)) !== sortedJson(is.get(key)))
    .concat(after.changedValues ?? []);
}

/** Equal for equal values, whatever the order of their keys. */
const sortedJson = (value: unknown): string =>
  JSON.stringify(value, (_, one: unknown) =>
    isRaw(one) ? Object.fromEntries(Object.entries(one).sort(([a], [b]) => (a < b ? -1 : 1))) : one,
  );
