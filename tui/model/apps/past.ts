// The past of one app: the table of its changes, and the timeline of its data. Each is read when it opens, and again when it has changed.

import type { Moment } from '../../../src/model/volumes/history-schema.ts';
import { firstEntryOf } from '../../../src/model/volumes/moments.ts';
import { changesText, historyVersionOf } from '../../../src/views/apps/history.ts';
import { dataOfApp, keyOf, timelineVersionOf } from '../../../src/views/apps/restore.ts';
import type { AppSubject } from '../../../src/views/apps/subject.ts';
import { asEntry, namesIn, versionText, whatOf, whereOf } from '../../../src/views/explain/history-text.ts';
import type { AppRevision } from '../../../src/views/model/app-past.ts';
import { span, wrapWords } from '../../../src/views/model/cells.ts';
import { emptyText, valueOf } from '../../../src/views/model/response.ts';
import { type Column, rowsOf, type TableBody } from '../../../src/views/model/table.ts';
import type { ViewId } from '../../../src/views/model/view-ids.ts';
import type { View, ViewContext } from '../../../src/views/model/view.ts';
import { age, ageSeconds } from '../../../src/views/model/wording.ts';
import { resultTones } from '../../../src/views/pages/revisions.ts';
import { timeText } from '../../../src/views/time.ts';
import { volumeNamesIn } from '../../../src/views/volumes/volume-names.ts';

/** What `view` needs to read about the app, if anything. `version` differs whenever the response would. */
export function pastQueryOf(
  view: ViewId,
  subject: AppSubject,
): { readonly what: 'revisions' | 'timeline'; readonly version: string } | undefined {
  if (view === 'revisions') return { what: 'revisions', version: historyVersionOf(subject.app) };
  return view === 'data' ? { what: 'timeline', version: timelineVersionOf(dataOfApp(subject)) } : undefined;
}

export function appRevisionsTable({ subject, past, now }: ViewContext): TableBody {
  const columns: readonly Column<AppRevision>[] = [
    { title: 'REVISION', cell: (one) => String(one.revision), sort: (one) => one.revision, from: 60 },
    { title: 'RESULT', cell: (one) => [span(one.result, resultTones[one.result])], rigid: true },
    { title: 'AGE', cell: (one) => age(one.time, now.wallMs), sort: (one) => -one.revision, align: 'right' },
    { title: 'WHO', cell: (one) => one.actor, max: 20, from: 60 },
    { title: 'CHANGED', cell: changesText },
  ];
  const rows = rowsOf(columns, valueOf(past)?.revisions ?? [], ({ revision }) => ({
    key: String(revision),
    ref: { kind: 'App', name: subject?.name ?? '', revision },
  }));
  return { kind: 'table', columns, rows, empty: emptyText(past, 'no revision is kept') };
}

export const dataView: View = {
  id: 'data',
  title: 'Data',
  aliases: [],
  about: 'app',
  description: 'the backups, copies and kept data of an app; Enter restores one',
  body({ subject, past, now, width, world }) {
    const names = volumeNamesIn(world);
    const columns: readonly Column<Moment>[] = [
      { title: 'TIME', cell: ({ time }) => timeText(time), rigid: true, from: 70 },
      {
        title: 'AGE',
        cell: ({ time }) => age(time, now.wallMs),
        sort: ({ time }) => ageSeconds(time, now.wallMs),
        align: 'right',
      },
      { title: 'WHAT', cell: (one) => whatOf(firstEntryOf(one)) },
      { title: 'WHERE', cell: (one) => whereOf(firstEntryOf(one)), max: 20 },
      { title: 'VERSION', cell: (one) => versionText(asEntry(one)) },
      {
        title: 'MESSAGE',
        cell: (one) => [
          span(one.lacks.length === 0 ? '' : names.inText(`only of the volumes ${namesIn(one)}`), 'warn'),
        ],
        from: 110,
      },
    ];
    const { moments = [], warnings = [] } = valueOf(past)?.timeline ?? {};
    const rows = rowsOf(columns, moments, (one) => ({
      key: keyOf(one),
      ref: { kind: 'App', name: subject?.name ?? '', moment: one.id },
    }));
    const above = warnings.flatMap((text) => wrapWords([span(` ${text}`, 'warn')], width, 1));
    return {
      kind: 'table',
      columns,
      rows,
      above,
      empty: emptyText(past, 'no backups, copies or kept data yet'),
    };
  },
};
