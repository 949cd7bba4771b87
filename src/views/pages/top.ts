// Top: the current usage of replicas, the busiest first. For one service, also the last 15 minutes.

import { appNameOf } from '../../model/apps.ts';
import { logSubjectOf } from '../../protocol/agent/logs.ts';
import type { ReplicaUsage, ServiceUsage } from '../../protocol/agent/usage.ts';
import { type Line, span } from '../model/cells.ts';
import { loadTone } from '../model/glyphs.ts';
import { graphOf, peakOf } from '../model/graph.ts';
import { emptyText, valueOf } from '../model/response.ts';
import { type Column, rowsOf } from '../model/table.ts';
import type { View, ViewContext } from '../model/view.ts';
import { duration } from '../model/wording.ts';
import { formatBytes, coresOf } from '../text.ts';

/** From this event-loop lag on, clients notice the delay. */
const lateMs = 100;

export const topView: View = {
  id: 'top',
  title: 'Top',
  aliases: ['usage'],
  description: 'CPU, memory and event-loop lag of replicas; t on a service shows 15 minutes',
  sort: { column: 'CPU', descending: true },
  body: (context) => {
    const { world, subject } = context;
    const response = world.usage.now;
    const all = valueOf(response)?.replicas ?? [];
    const appOf = (service: string): string | undefined => {
      const { kind, name } = logSubjectOf(service);
      const member = (kind === 'Job' ? world.objects.Job : world.services).get(name);
      return member && appNameOf(member);
    };
    const items = all.filter(
      ({ service, node }) =>
        subject === undefined ||
        subject.name === (subject.kind === 'Node' ? node : subject.kind === 'App' ? appOf(service) : service),
    );
    const columns = columnsFor(context);
    const rows = rowsOf(columns, items, (one) => ({
      key: one.assignment,
      ref: { kind: 'Assignment', name: one.assignment },
      labels: world.assignments.get(one.assignment)?.metadata.labels ?? {},
    }));
    return { kind: 'table', columns, rows, empty: emptyText(response, 'no running replicas') };
  },
};

function columnsFor(context: ViewContext): readonly Column<ReplicaUsage>[] {
  const { subject, world } = context;
  const history = subject?.kind === 'Service' ? world.usage.ofService(subject.name) : undefined;
  return [
    { title: 'REPLICA', cell: ({ service, index }) => `${service}/${index}`, max: 40 },
    { title: 'NODE', cell: ({ node }) => node, max: 24 },
    {
      title: 'CPU',
      rigid: true,
      cell: ({ cpu, limits }) => valueText(cpu, limits?.cpu, coresOf),
      sort: ({ cpu = -1 }) => cpu,
      align: 'right',
    },
    ...graphColumn('CPU, 15 MIN', history, ({ cpu }) => cpu, context),
    {
      title: 'MEMORY',
      rigid: true,
      cell: ({ memory, limits }) => valueText(memory, limits?.memory, formatBytes),
      sort: ({ memory = -1 }) => memory,
      align: 'right',
    },
    ...graphColumn('MEM, 15 MIN', history, ({ memory }) => memory, context),
    {
      title: 'LAG',
      cell: ({ eventLoopLagMs: lag }) =>
        lag === undefined ? [span('-', 'dim')] : [span(duration(lag), lag >= lateMs ? 'warn' : 'plain')],
      sort: ({ eventLoopLagMs = -1 }) => eventLoopLagMs,
      align: 'right',
    },
    {
      title: 'RESTARTS',
      cell: ({ restarts }) => [span(String(restarts), restarts > 0 ? 'warn' : 'plain')],
      sort: ({ restarts }) => restarts,
      align: 'right',
    },
  ];
}

/** `80Mi/128Mi` where there is a limit. */
function valueText(
  value: number | undefined,
  limit: number | undefined,
  text: (value: number) => string,
): Line {
  if (value === undefined) return [span('-', 'dim')];
  if (limit === undefined) return [span(text(value))];
  const tone = loadTone(value / limit);
  return [span(text(value), tone === 'good' ? 'plain' : tone), span(`/${text(limit)}`, 'dim')];
}

type ReplicaHistory = ServiceUsage['replicas'][number];

function graphColumn(
  title: string,
  history: ServiceUsage | undefined,
  pick: (one: ReplicaHistory) => ReplicaHistory['cpu'],
  { glyphs, width }: ViewContext,
): readonly Column<ReplicaUsage>[] {
  if (history === undefined) return [];
  const byName = new Map(history.replicas.map((one) => [one.assignment, one]));
  const cell = ({ assignment }: ReplicaUsage): Line => {
    const known = byName.get(assignment);
    if (known === undefined) return [];
    const series = pick(known);
    return [span(graphOf(glyphs, series, { width: width >= 100 ? 20 : 11, top: peakOf(series) }), 'good')];
  };
  return [{ title, rigid: true, cell, from: 70 }];
}
