// The overview of all clusters, which is also the switcher.

import { clusterView } from '../../../src/features/federation/view.ts';
import { overviewTable } from '../../../src/views/federation/overview.ts';
import type { View } from '../../../src/views/model/view.ts';

export const clustersView: View = {
  ...clusterView.page,
  body: ({ world }) => overviewTable(world.summaries, world),
};
