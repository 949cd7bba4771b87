// All views, one table: what the keys, the commands, the help and the documentation know of.

import { present } from '../../src/lib/assert.ts';
import { kinds } from '../../src/protocol/kinds.ts';
import type { View } from './view.ts';
import { shownKinds, type ViewId } from './view-ids.ts';
import { assignmentsView } from './views/assignments.ts';
import { describeView } from './views/describe.ts';
import { eventsView } from './views/events.ts';
import { helpView } from './views/help.ts';
import { jobsView } from './views/jobs.ts';
import { logsView } from './views/logs.ts';
import { nodesView } from './views/nodes.ts';
import { plainView } from './views/plain.ts';
import { planView } from './views/plan.ts';
import { pluginsView } from './views/plugins.ts';
import { pulseView } from './views/pulse.ts';
import { raftView } from './views/raft.ts';
import { revisionsView } from './views/revisions.ts';
import { routesView } from './views/routes.ts';
import { runsView } from './views/runs.ts';
import { scheduleView } from './views/schedule.ts';
import { servicesView } from './views/services.ts';
import { settingsView } from './views/settings.ts';
import { timelineView } from './views/timeline.ts';
import { topView } from './views/top.ts';
import { whyView } from './views/why.ts';
import { xrayView } from './views/xray.ts';
import { yamlView } from './views/yaml.ts';

const ownViews: readonly View[] = [
  pulseView,
  servicesView,
  assignmentsView,
  nodesView,
  raftView,
  eventsView,
  timelineView,
  settingsView,
  xrayView,
  helpView(() => views),
  logsView,
  describeView,
  yamlView,
  whyView,
  revisionsView,
  planView,
  topView,
  routesView,
  jobsView,
  runsView,
  scheduleView,
  pluginsView,
];

/** Each kind of objects that the watch tells of has a list, if not one of its own. */
export const views: readonly View[] = [
  ...ownViews,
  ...shownKinds
    .filter((kind) => ownViews.every(({ id }) => id !== kinds[kind].plural))
    .map((kind) => plainView(kind)),
];

export function viewOf(id: ViewId): View {
  return present(
    views.find((view) => view.id === id),
    'every view has its row in the table',
  );
}
