// Assignments: every replica, where it is and how it does. About a service or a node: only those.

import type { Assignment } from '../../model/objects.ts';
import { shownState } from '../../model/services/replica.ts';
import { span } from '../model/cells.ts';
import { refOf } from '../model/refs.ts';
import { reasonText } from '../model/service-state.ts';
import { type Column, rowsOf } from '../model/table.ts';
import type { View, ViewContext } from '../model/view.ts';
import { age, ageSeconds, pairs, restartsSpan, stateSpan } from '../model/wording.ts';
import { replicaName } from '../model/world.ts';

export const assignmentsView: View = {
  id: 'assignments',
  title: 'Assignments',
  digit: '2',
  aliases: ['assignment', 'asg', 'replicas', 'po', 'pods'],
  description: 'every replica: state, node, ports, restarts',
  body: (context) => {
    const columns = columnsFor(context);
    const rows = rowsOf(columns, itemsOf(context), (one) => ({
      key: one.metadata.name,
      ref: refOf(one),
      labels: one.metadata.labels,
    }));
    return { kind: 'table', columns, rows, empty: 'no replicas' };
  },
};

function itemsOf({ world, subject }: ViewContext): readonly Assignment[] {
  if (subject?.kind === 'Service') return world.assignmentsOfService(subject.name);
  if (subject?.kind === 'Node') return world.assignmentsOfNode(subject.name);
  return world.sortedAssignments;
}

function columnsFor({ now }: ViewContext): readonly Column<Assignment>[] {
  return [
    { title: 'REPLICA', cell: replicaName, max: 40 },
    { title: 'STATE', cell: (one) => [stateSpan(shownState(one))] },
    { title: 'NODE', cell: (one) => one.spec.node, max: 24 },
    {
      title: 'REV',
      cell: (one) => String(one.spec.revision),
      sort: (one) => one.spec.revision,
      align: 'right',
      from: 60,
    },
    { title: 'PORTS', cell: (one) => pairs(one.status.ports), max: 24, from: 70 },
    {
      title: 'RESTARTS',
      cell: (one) => [restartsSpan(one)],
      sort: (one) => one.status.restarts,
      align: 'right',
      from: 60,
    },
    {
      title: 'AGE',
      cell: (one) => age(one.status.startedAt, now.wallMs),
      sort: (one) => ageSeconds(one.status.startedAt, now.wallMs),
      align: 'right',
      from: 60,
    },
    {
      title: 'PID',
      cell: (one) => String(one.status.pid ?? '-'),
      sort: (one) => one.status.pid ?? 0,
      align: 'right',
      from: 100,
    },
    { title: 'ID', cell: (one) => [span(one.metadata.name, 'dim')], from: 130 },
    {
      title: 'REASON',
      cell: (one) => [span(reasonText(one), one.status.state === 'failed' ? 'bad' : 'warn')],
    },
  ];
}
