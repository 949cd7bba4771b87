// Plan: where the replicas of a node would go without it. Those that fit nowhere come first.

import type { PlannedReplica } from '../../protocol/api/dry-run.ts';
import { span } from '../model/cells.ts';
import type { Ref } from '../model/refs.ts';
import { emptyText, valueOf } from '../model/response.ts';
import { type Column, rowsOf } from '../model/table.ts';
import type { View, ViewContext } from '../model/view.ts';

export const planView: View = {
  id: 'plan',
  title: 'Plan without',
  aliases: ['lose', 'without'],
  about: 'node',
  description: 'where the replicas of a node would go without it, and which would fit nowhere',
  body: (context) => {
    const { world, subject } = context;
    const response = world.plans.losses.get(subject?.name ?? '');
    const rows = rowsOf(columns, (valueOf(response) ?? []).toSorted(unplacedFirst), (one) => ({
      key: `${one.service}/${one.index}`,
      ref: refOfReplica(one, context),
    }));
    const empty = emptyText(response, 'none of its replicas would have to move');
    return { kind: 'table', columns, rows, empty };
  },
};

const unplacedFirst = (a: PlannedReplica, b: PlannedReplica): number =>
  Number(a.node !== null) - Number(b.node !== null);

/** Undefined if the replica no longer exists. */
function refOfReplica({ service, index }: PlannedReplica, { world }: ViewContext): Ref | undefined {
  const found = world.assignmentsOfService(service).find(({ spec }) => spec.index === index);
  return found === undefined ? undefined : { kind: 'Assignment', name: found.metadata.name };
}

const columns: readonly Column<PlannedReplica>[] = [
  { title: 'REPLICA', cell: ({ service, index }) => `${service}/${index}`, max: 40 },
  {
    title: 'WOULD GO TO',
    rigid: true,
    cell: ({ node }) => [node === null ? span('nowhere', 'bad') : span(node, 'good')],
  },
  {
    title: 'WHY',
    cell: ({ node, reason, app }) =>
      node === null ? (reason ?? 'no node fits') : app === undefined ? '' : `with the app ${app}`,
  },
];
