// The queues that have messages. They are no objects, so the watch does not carry them.

import type { VNode } from 'preact';
import type { Queue } from '../../src/features/queues/schema.ts';
import { span } from '../../src/views/model/cells.ts';
import { emptyText, valueOf } from '../../src/views/model/response.ts';
import { type Column, rowsOf } from '../../src/views/model/table.ts';
import { grouped } from '../../src/views/model/wording.ts';
import { useResponse } from '../live/responses.ts';
import { client } from '../session/session.ts';
import { Table } from '../ui/table.tsx';

const columns: readonly Column<Queue>[] = [
  { title: 'NAME', cell: ({ name }) => [span(name, 'strong')] },
  ...(['ready', 'hidden', 'delayed', 'dead'] as const).map((state): Column<Queue> => ({
    title: state.toUpperCase(),
    cell: (queue) => [span(grouped(queue[state]), state === 'dead' && queue.dead > 0 ? 'bad' : 'plain')],
    sort: (queue) => queue[state],
    align: 'right',
  })),
];

export function Queues(): VNode {
  const response = useResponse(() => client.queues());
  const rows = rowsOf(columns, valueOf(response) ?? [], ({ name }) => ({ key: name }));
  return (
    <Table
      label="All queues"
      body={{ kind: 'table', columns, rows, empty: emptyText(response, 'No queue has messages.') }}
    />
  );
}
