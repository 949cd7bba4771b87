// The view of settings. Lists never show their values.

import { utf8Bytes } from '../../lib/utf8.ts';
import type { Setting } from '../../model/objects.ts';
import { span } from '../model/cells.ts';
import { formatBytes } from '../text.ts';
import { nameColumn, ageColumn, countColumn, changedColumn } from './columns.ts';
import { field, heading } from './facts.ts';
import type { KindView } from './kind-view.ts';
import { usersText } from './value-users.ts';

export const settingView: KindView<Setting> = {
  page: {
    id: 'settings',
    title: 'Settings',
    digit: '7',
    aliases: ['setting', 'set', 'cfg', 'config'],
    description: 'settings and the services that use them; y shows a value',
  },
  area: 'Settings',
  empty: 'no settings',
  columns: [
    nameColumn,
    { ...countColumn('BYTES', (one: Setting) => utf8Bytes(one.spec.data)), leaves: 1 },
    { ...ageColumn(), leaves: 2 },
    { ...changedColumn, isWide: true },
    { title: 'VERSION', cell: (one) => one.metadata.resourceVersion, isWide: true, ui: false },
    {
      title: 'USED BY',
      ui: { cell: (one, { world }) => usersText(world, 'Setting', one.metadata.name) || '-' },
    },
  ],
  facts: ({ spec }) => [{ title: 'Size', value: formatBytes(utf8Bytes(spec.data)) }],
  liveFacts: (one, { world }) => [
    field('Used by', usersText(world, 'Setting', one.metadata.name) || 'no service or job'),
  ],
  sections: ({ spec }) => [...heading('Text'), ...spec.data.split('\n').map((line) => [span(`  ${line}`)])],
  opens: 'yaml',
};
