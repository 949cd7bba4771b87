// The table of all clusters in both UIs.

import { linkSpan } from '../../features/federation/view.ts';
import { type Line, span } from '../model/cells.ts';
import { valueOf } from '../model/response.ts';
import { type Column, rowsOf, type TableBody } from '../model/table.ts';
import type { World } from '../model/world.ts';
import type { ClusterSummary, Share, Summaries } from './summary-feed.ts';

const shareLine = (share: Share | undefined): Line =>
  share === undefined
    ? []
    : [span(`${share.ready}/${share.all}`, share.ready < share.all ? 'warn' : 'plain')];

function noteLine({ health }: ClusterSummary): Line {
  if (health === undefined) return [span('loading', 'dim')];
  if ('error' in health) return [span(health.error, 'warn')];
  const { alerts } = health.value;
  return [alerts.length === 0 ? span('no alerts', 'dim') : span(`firing: ${alerts.join(', ')}`, 'bad')];
}

const columns: readonly Column<ClusterSummary>[] = [
  { title: 'NAME', cell: ({ name }) => name },
  {
    title: 'STATE',
    cell: ({ link }) => [link === undefined ? span('hub', 'accent') : linkSpan(link)],
    rigid: true,
  },
  { title: 'ALLOWS', cell: ({ link }) => link?.status.allow ?? '' },
  { title: 'NODES', cell: ({ health }) => shareLine(valueOf(health)?.nodes), rigid: true },
  { title: 'SERVICES', cell: ({ health }) => shareLine(valueOf(health)?.services), rigid: true },
  { title: 'NOTE', cell: noteLine },
];

/** Not a valid name of a member. */
const hubKey = '.';

/** The member of a row; undefined for the hub. */
export const memberOfRow = (key: string): string | undefined => (key === hubKey ? undefined : key);

/** Rows have actions only while `world` is that of the hub. */
export function overviewTable(summaries: Summaries, world: World): TableBody {
  const rows = rowsOf(columns, valueOf(summaries) ?? [], ({ member: key = hubKey }) => ({
    key,
    ref: world.objects.Cluster.has(key) ? { kind: 'Cluster', name: key } : undefined,
  }));
  const empty = summaries !== undefined && 'error' in summaries ? summaries.error : 'loading';
  return { kind: 'table', columns, rows, empty };
}
