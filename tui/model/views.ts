// The table of all views, used by keys, commands and the help.

import { present } from '../../src/lib/assert.ts';
import { shownKinds } from '../../src/views/kinds/list.ts';
import type { ViewId } from '../../src/views/model/view-ids.ts';
import type { View } from '../../src/views/model/view.ts';
import { listView } from '../../src/views/pages/kind-list.ts';
import { planView } from '../../src/views/pages/plan.ts';
import { pulseView } from '../../src/views/pages/pulse.ts';
import { revisionsView } from '../../src/views/pages/revisions.ts';
import { topView } from '../../src/views/pages/top.ts';
import { appRevisionsTable, dataView } from './apps/past.ts';
import { appsView } from './apps/table.ts';
import { clustersView } from './views/clusters.ts';
import { describeView } from './views/describe.ts';
import { emptyTexts } from './views/empty-texts.ts';
import { helpView } from './views/help.ts';
import { logsView } from './views/logs.ts';
import { raftView } from './views/raft.ts';
import { scheduleView } from './views/schedule.ts';
import { timelineView } from './views/timeline.ts';
import { whyView } from './views/why.ts';
import { xrayView } from './views/xray.ts';
import { yamlView } from './views/yaml.ts';

const unordered: readonly View[] = [
  pulseView,
  ...shownKinds.map((kind) => (kind === 'Cluster' ? clustersView : listView(kind, emptyTexts[kind]))),
  raftView,
  timelineView,
  xrayView,
  appsView,
  dataView,
  helpView(() => views),
  logsView,
  describeView,
  yamlView,
  whyView,
  {
    ...revisionsView,
    body: (context) =>
      context.subject?.kind === 'App' ? appRevisionsTable(context) : revisionsView.body(context),
  },
  planView,
  topView,
  scheduleView,
];

/** The views with a digit come first, in its order. */
export const views: readonly View[] = unordered.toSorted(
  (a, b) => Number(a.digit ?? 10) - Number(b.digit ?? 10),
);

export function viewOf(id: ViewId): View {
  return present(
    views.find((view) => view.id === id),
    'every view has its row in the table',
  );
}
