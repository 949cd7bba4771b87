// The view of secrets. The API never returns their values.

import type { Secret } from '../../model/objects.ts';
import { secretsOf } from '../../model/security/secret-references.ts';
import { deleteAction } from '../model/questions.ts';
import { formatBytes } from '../text.ts';
import { nameColumn, ageColumn, countColumn, changedColumn } from './columns.ts';
import type { KindView } from './kind-view.ts';

export const secretView: KindView<Secret> = {
  page: {
    id: 'secrets',
    title: 'Secrets',
    aliases: ['secret', 'sec'],
    description: 'secrets and the services that use them',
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
      ui: {
        cell: ({ metadata }, { world }) =>
          [...world.services.values()]
            .filter(({ spec }) => secretsOf(spec).has(metadata.name))
            .map((one) => one.metadata.name)
            .join(', '),
      },
    },
  ],
  role: 'developer',
  facts: ({ spec }) => [
    { title: 'Size', value: formatBytes(spec.bytes) },
    { title: 'Data version', value: spec.version },
  ],
  actions: [deleteAction('Secret', () => 'its value is lost permanently')],
};
