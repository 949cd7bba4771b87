// The view of the cluster's last upgrade.

import { nameColumn } from '../../views/kinds/columns.ts';
import type { KindView } from '../../views/kinds/kind-view.ts';
import { span, type Tone } from '../../views/model/cells.ts';
import type { Upgrade } from './schema.ts';

const tones = { preparing: 'warn', switching: 'warn', complete: 'good', failed: 'bad' } as const;

const toneOf = ({ status }: Upgrade): Tone => tones[status.state];

const machinesOf = ({ spec, status }: Upgrade): readonly string[] =>
  spec.machines.map(({ name, from, to }) => {
    const pending = status.current?.name === name ? 'switching' : 'pending';
    return `${name}: ${from} to ${to}, ${status.done.includes(name) ? 'done' : pending}`;
  });

export const upgradeView: KindView<Upgrade> = {
  page: {
    id: 'upgrades',
    title: 'Upgrade',
    aliases: ['upgrade'],
    description: 'the last upgrade of the cluster',
  },
  area: 'Machines',
  empty: 'no upgrade: `orion upgrade --cluster FILE` starts one',
  columns: [
    nameColumn,
    { title: 'BUILD', cell: ({ spec }) => [...new Set(spec.machines.map(({ to }) => to))].join(',') },
    { title: 'STATE', cell: ({ status }) => status.state, tone: toneOf },
    { title: 'DONE', cell: ({ spec, status }) => `${status.done.length}/${spec.machines.length}` },
    { title: 'CURRENT', cell: ({ status }) => status.current?.name ?? '' },
  ],
  state: (upgrade) => span(upgrade.status.state, toneOf(upgrade)),
  facts: (upgrade) => [
    { title: 'State', value: upgrade.status.state, tone: toneOf(upgrade) },
    {
      title: upgrade.status.state === 'failed' ? 'Problem' : 'Waiting',
      value: upgrade.status.message ?? '',
      tone: toneOf(upgrade),
    },
    { title: 'Machines', value: machinesOf(upgrade).join('\n') },
  ],
  problem: ({ status: { state, message = '' } }) =>
    state === 'failed' ? { tone: 'bad', state: [span(state, 'bad')], why: message } : undefined,
};
