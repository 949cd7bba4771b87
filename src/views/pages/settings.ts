// Settings: which there are, how large, and who uses them. Their text is shown only when it is asked for.

import type { Setting } from '../../model/objects.ts';
import { settingsOf } from '../../model/services/references.ts';
import { refOf } from '../model/refs.ts';
import { type Column, rowsOf } from '../model/table.ts';
import type { View, ViewContext } from '../model/view.ts';
import { age, ageSeconds } from '../model/wording.ts';
import type { World } from '../model/world.ts';
import { bytesOf } from '../text.ts';

export const settingsView: View = {
  id: 'settings',
  title: 'Settings',
  digit: '7',
  aliases: ['setting', 'set', 'cfg', 'config'],
  description: 'settings, and the services that use them; y shows the text of one',
  body: (context) => {
    const columns = columnsFor(context);
    const items = [...context.world.settings.values()].sort((a, b) =>
      a.metadata.name < b.metadata.name ? -1 : 1,
    );
    const rows = rowsOf(columns, items, (one) => ({
      key: one.metadata.name,
      ref: refOf(one),
      labels: one.metadata.labels,
    }));
    return { kind: 'table', columns, rows, empty: 'no settings: orion setting set NAME' };
  },
};

export const settingBytes = (one: Setting): number => new TextEncoder().encode(one.spec.data).length;

function columnsFor({ world, now }: ViewContext): readonly Column<Setting>[] {
  return [
    { title: 'NAME', cell: (one) => one.metadata.name, max: 40 },
    { title: 'SIZE', cell: (one) => bytesOf(settingBytes(one)), sort: settingBytes, align: 'right' },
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
    { title: 'USED BY', cell: (one) => usersOf(world, one.metadata.name).join(', ') || '-' },
  ];
}

/** The services whose environment or files name the setting. */
export function usersOf(world: World, setting: string): readonly string[] {
  return [...world.services.values()]
    .filter(({ spec }) => settingsOf(spec).has(setting))
    .map((one) => one.metadata.name)
    .sort();
}
