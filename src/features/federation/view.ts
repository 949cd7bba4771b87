// The views of a hub's members, and of a member's hub.

import { ageColumn, nameColumn } from '../../views/kinds/columns.ts';
import type { KindView } from '../../views/kinds/kind-view.ts';
import type { Cluster, Hub } from './schema.ts';

export const clusterView: KindView<Cluster> = {
  page: { id: 'clusters', title: 'Clusters', aliases: [], description: 'the members of this hub' },
  area: 'Machines',
  empty: 'no other clusters',
  columns: [nameColumn, { title: 'STATE', cell: ({ status }) => status.state }, ageColumn()],
  facts: ({ status }) => [{ title: 'State', value: status.state }],
  actions: [],
};

export const hubView: KindView<Hub> = {
  page: { id: 'hubs', title: 'Hubs', aliases: ['hub'], description: 'the cluster that manages this one' },
  area: 'Machines',
  empty: 'this cluster has no hub',
  columns: [nameColumn, { title: 'STATE', cell: ({ status }) => status.state }, ageColumn()],
  facts: ({ status }) => [{ title: 'State', value: status.state }],
  actions: [],
};
