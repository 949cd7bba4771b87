// The view of secrets. The API never returns their values.

import type { Secret } from '../../model/objects.ts';
import { formatBytes } from '../text.ts';
import { nameColumn, ageColumn, countColumn, changedColumn } from './columns.ts';
import { field } from './facts.ts';
import type { KindView } from './kind-view.ts';
import { usersText } from './value-users.ts';

export const secretView: KindView<Secret> = {
  page: {
    id: 'secrets',
    title: 'Secrets',
    aliases: ['secret', 'sec'],
    description: 'secrets and the objects that use them',
  },
  area: 'Settings',
  empty: 'no secrets: only a secure cluster stores them',
  columns: [
    nameColumn,
    { ...countColumn('BYTES', (one: Secret) => one.spec.bytes), leaves: 1 },
    { ...ageColumn(), leaves: 2 },
    changedColumn,
    {
      title: 'USED BY',
      ui: { cell: ({ metadata }, { world }) => usersText(world, 'Secret', metadata.name) },
    },
  ],
  role: 'developer',
  facts: ({ spec }) => [
    { title: 'Size', value: formatBytes(spec.bytes) },
    { title: 'Data version', value: spec.version },
  ],
  liveFacts: ({ metadata }, { world }) => [
    field('Used by', usersText(world, 'Secret', metadata.name) || 'nothing'),
  ],
};
