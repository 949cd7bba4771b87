// Plugins: whether each one runs on the leader, or why not.

import type { Plugin } from '../../model/objects.ts';
import { span } from '../model/cells.ts';
import { refOf } from '../model/refs.ts';
import { type Column, rowsOf } from '../model/table.ts';
import type { View } from '../model/view.ts';

const columns: readonly Column<Plugin>[] = [
  { title: 'NAME', cell: (one) => one.metadata.name, max: 32 },
  { title: 'STATE', cell: ({ status: { state } }) => [span(state, state === 'running' ? 'good' : 'bad')] },
  { title: 'PEER', cell: ({ status }) => status.peer },
  { title: 'ROLE', cell: ({ spec }) => spec.role ?? '-' },
  { title: 'WHY', cell: ({ status }) => [span(status.message ?? '', 'bad')] },
];

export const pluginsView: View = {
  id: 'plugins',
  title: 'Plugins',
  aliases: ['plugin'],
  description: 'plugins of cluster.toml, and why one fails',
  body: ({ world }) => {
    const plugins = [...world.objects.Plugin.values()].sort((a, b) =>
      a.metadata.name < b.metadata.name ? -1 : 1,
    );
    const rows = rowsOf(columns, plugins, (one) => ({ key: one.metadata.name, ref: refOf(one) }));
    return { kind: 'table', columns, rows, empty: 'no plugins: add a [[plugin]] to cluster.toml' };
  },
};
