// The view of the shared address.

import type { SharedAddress } from '../../model/objects.ts';
import { workersOf } from '../../model/scheduling/witness.ts';
import { ageColumn, nameColumn } from '../../views/kinds/columns.ts';
import type { KindView } from '../../views/kinds/kind-view.ts';
import { span } from '../../views/model/cells.ts';
import { deleteAction } from '../../views/model/questions.ts';

const problemsOf = ({ status }: SharedAddress): readonly string[] =>
  Object.entries(status.problems).map(([node, problem]) => `${node}: ${problem}`);

const toneOf = ({ status }: SharedAddress): 'good' | 'bad' => (status.state === 'active' ? 'good' : 'bad');

export const addressView: KindView<SharedAddress> = {
  page: {
    id: 'addresses',
    title: 'Address',
    aliases: ['address'],
    description: 'the shared address, and the node that holds it',
  },
  area: 'Network',
  empty: 'no shared address: `orion address set ADDRESS` adds one',
  columns: [
    nameColumn,
    { title: 'ADDRESS', cell: ({ spec }) => spec.address },
    { title: 'STATE', cell: ({ status }) => status.state, tone: toneOf },
    { title: 'HOLDER', cell: ({ status }) => status.holder ?? '' },
    { ...ageColumn(), leaves: 1 },
    { title: 'STANDBY', cell: ({ status }) => status.standby.join(','), isCut: true },
  ],
  state: (address) => span(address.status.state, toneOf(address)),
  facts: (address) => {
    const { spec, status } = address;
    return [
      { title: 'IP', value: spec.address },
      { title: 'Interface', value: spec.interface ?? '' },
      { title: 'Own MAC', value: spec.ownMac === true ? 'yes' : 'no' },
      { title: 'State', value: status.state, tone: toneOf(address) },
      { title: 'Holder', value: status.holder ?? '' },
      {
        title: 'Previous',
        value: status.previous === undefined ? '' : `${status.previous}, with open connections`,
      },
      { title: 'Standby', value: status.standby.join(', ') || 'none' },
      { title: 'Problems', value: problemsOf(address).join('\n'), tone: 'warn' },
    ];
  },
  actions: [{ ...deleteAction('Address', () => 'clients of the address lose the cluster'), role: 'admin' }],
  problem: (address, { nodes }) => {
    const { state, standby } = address.status;
    if (state === 'active' && (standby.length > 0 || workersOf(nodes.values()).length === 1))
      return undefined;
    const tone = state === 'active' ? 'warn' : 'bad';
    const summary = state === 'active' ? 'no other node can take over' : 'no node holds it';
    return { tone, state: [span(state, tone)], why: [summary, ...problemsOf(address)].join('; ') };
  },
};
