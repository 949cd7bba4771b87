// A list of the objects of one kind, for kinds that have no view of their own.

import { type ObjectKind, kinds } from '../../../src/model/kinds.ts';
import type { OrionObject } from '../../../src/model/objects.ts';
import { refOf } from '../../../src/views/model/refs.ts';
import { type Column, rowsOf } from '../../../src/views/model/table.ts';
import type { View, ViewContext } from '../../../src/views/model/view.ts';
import { age, ageSeconds } from '../../../src/views/model/wording.ts';

export function plainView(kind: ObjectKind): View {
  const { plural, short } = kinds[kind];
  return {
    id: plural,
    title: `${kind}s`,
    aliases: [kind.toLowerCase(), ...short],
    description: `${plural}; d describes one`,
    body: (context) => {
      const columns = columnsFor(context);
      const items = [...context.world.objects[kind].values()].sort((a, b) =>
        a.metadata.name < b.metadata.name ? -1 : 1,
      );
      const rows = rowsOf(columns, items, (one) => ({
        key: one.metadata.name,
        ref: refOf(one),
        labels: one.metadata.labels,
      }));
      return { kind: 'table', columns, rows, empty: `no ${plural}` };
    },
  };
}

const columnsFor = ({ now }: ViewContext): readonly Column<OrionObject>[] => [
  { title: 'NAME', cell: (one) => one.metadata.name, max: 40 },
  {
    title: 'AGE',
    cell: (one) => age(one.metadata.createdAt, now.wallMs),
    sort: (one) => ageSeconds(one.metadata.createdAt, now.wallMs),
    align: 'right',
  },
  {
    title: 'CHANGED',
    cell: (one) => age(one.metadata.updatedAt, now.wallMs),
    sort: (one) => ageSeconds(one.metadata.updatedAt, now.wallMs),
    align: 'right',
  },
];
