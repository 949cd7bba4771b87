// All views, one table: what the keys, the commands, the help and the documentation know of.

import { present } from '../../src/lib/assert.ts';
import { kinds } from '../../src/model/kinds.ts';
import { shownKinds, type ViewId } from '../../src/views/model/view-ids.ts';
import type { View } from '../../src/views/model/view.ts';
import { assignmentsView } from '../../src/views/pages/assignments.ts';
import { describeView } from '../../src/views/pages/describe.ts';
import { eventsView } from '../../src/views/pages/events.ts';
import { jobsView } from '../../src/views/pages/jobs.ts';
import { nodesView } from '../../src/views/pages/nodes.ts';
import { planView } from '../../src/views/pages/plan.ts';
import { pluginsView } from '../../src/views/pages/plugins.ts';
import { pulseView } from '../../src/views/pages/pulse.ts';
import { raftView } from '../../src/views/pages/raft.ts';
import { revisionsView } from '../../src/views/pages/revisions.ts';
import { routesView } from '../../src/views/pages/routes.ts';
import { runsView } from '../../src/views/pages/runs.ts';
import { servicesView } from '../../src/views/pages/services.ts';
import { settingsView } from '../../src/views/pages/settings.ts';
import { topView } from '../../src/views/pages/top.ts';
import { helpView } from './views/help.ts';
import { logsView } from './views/logs.ts';
import { plainView } from './views/plain.ts';
import { scheduleView } from './views/schedule.ts';
import { timelineView } from './views/timeline.ts';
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
