// The view of the shared address, and of kept addresses.

import {
  conflictOf,
  isKeptAddress,
  type KeptAddress,
  lacksHolder,
  lacksStandby,
  problemsOf,
} from '../../model/network/kept-address.ts';
import type { SharedAddress } from '../../model/objects.ts';
import { workersOf } from '../../model/scheduling/witness.ts';
import { ageColumn, nameColumn } from '../../views/kinds/columns.ts';
import type { KindView } from '../../views/kinds/kind-view.ts';
import { span } from '../../views/model/cells.ts';

const stateOf = ({ status }: SharedAddress): string =>
  status.rival === undefined ? status.state : 'conflict';

function toneOf({ spec, status }: SharedAddress): 'good' | 'plain' | 'bad' {
  if (status.rival !== undefined) return 'bad';
  if (status.state !== 'pending') return status.state === 'off' ? 'plain' : 'good';
  return spec.node !== undefined && status.holder !== undefined ? 'plain' : 'bad';
}

/** Who answers at a kept address, or why no other node does. */
function explain(address: KeptAddress): string {
  const { spec, status } = address;
  if (spec.off === true) return `it ends with ${spec.node}`;
  if (status.state === 'active') return `${status.holder} answers in place of ${spec.node}`;
  if (status.holder !== undefined) return `${status.holder} answers as soon as no device has it`;
  if (status.standby.length > 0) return `${status.standby[0]} answers if ${spec.node} is down`;
  return problemsOf(address).join('; ') || 'no other node is ready';
}

function problemOfKept(address: KeptAddress): ReturnType<NonNullable<typeof addressView.problem>> {
  if (!lacksHolder(address) && !lacksStandby(address)) return undefined;
  const { spec, status } = address;
  const hint = `\`orion address keep ${spec.node} --off\` accepts that`;
  const why = [`no other node can answer at ${spec.address}`, ...problemsOf(address), hint].join('; ');
  return { tone: 'warn', state: [span(status.state, 'warn')], why };
}

export const addressView: KindView<SharedAddress> = {
  page: {
    id: 'addresses',
    title: 'Address',
    aliases: ['address'],
    description: 'the shared address, the kept addresses of nodes, and their holders',
  },
  area: 'Network',
  empty: 'no shared address',
  columns: [
    nameColumn,
    { title: 'ADDRESS', cell: ({ spec }) => spec.address },
    { title: 'STATE', cell: stateOf, tone: toneOf },
    { title: 'HOLDER', cell: ({ status }) => status.holder ?? '' },
    { ...ageColumn(), leaves: 1 },
    { title: 'STANDBY', cell: ({ status }) => status.standby.join(','), isCut: true },
    {
      title: 'NOTE',
      cell: (one) => conflictOf(one) ?? (isKeptAddress(one) ? explain(one) : ''),
      isCut: true,
    },
  ],
  state: (address) => span(stateOf(address), toneOf(address)),
  facts: (address) => {
    const { spec, status } = address;
    return [
      { title: 'IP', value: spec.address },
      { title: 'Node', value: spec.node ?? '' },
      { title: 'Interface', value: spec.interface ?? '' },
      { title: 'Own MAC', value: isKeptAddress(address) ? '' : spec.ownMac === true ? 'yes' : 'no' },
      { title: 'State', value: stateOf(address), tone: toneOf(address) },
      { title: 'Conflict', value: conflictOf(address) ?? '', tone: 'bad' },
      { title: 'Holder', value: status.holder ?? '' },
      {
        title: 'Previous',
        value: status.previous === undefined ? '' : `${status.previous}, with open connections`,
      },
      { title: 'Standby', value: status.standby.join(', ') || 'none' },
      { title: 'Problems', value: problemsOf(address).join('\n'), tone: 'warn' },
    ];
  },
  problem: (address, { nodes }) => {
    const conflict = conflictOf(address);
    if (conflict !== undefined) return { tone: 'bad', state: [span('conflict', 'bad')], why: conflict };
    if (isKeptAddress(address)) return problemOfKept(address);
    const { state, standby } = address.status;
    if (state === 'active' && (standby.length > 0 || workersOf(nodes.values()).length === 1))
      return undefined;
    const tone = state === 'active' ? 'warn' : 'bad';
    const summary = state === 'active' ? 'no other node can take over' : 'no node holds it';
    return { tone, state: [span(state, tone)], why: [summary, ...problemsOf(address)].join('; ') };
  },
};
