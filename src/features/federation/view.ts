// The views of a hub's members, and of a member's hub.

import { ageColumn, nameColumn } from '../../views/kinds/columns.ts';
import type { Fact, KindColumn, KindView } from '../../views/kinds/kind-view.ts';
import { type Span, span } from '../../views/model/cells.ts';
import { timeText } from '../../views/time.ts';
import type { Cluster, Hub } from './schema.ts';

const tones = {
  connected: 'good',
  invited: 'dim',
  connecting: 'warn',
  away: 'bad',
  disconnected: 'bad',
} as const;

export const linkSpan = ({ status }: Cluster | Hub): Span => span(status.state, tones[status.state]);

const stateColumn: KindColumn<Cluster | Hub> = {
  title: 'STATE',
  cell: ({ status }) => status.state,
  tone: ({ status }) => tones[status.state],
};

const stateFacts = ({ status }: Cluster | Hub): readonly Fact[] => [
  { title: 'State', value: status.state, tone: tones[status.state] },
  { title: 'Since', value: timeText(status.since) },
];

export const clusterView: KindView<Cluster> = {
  page: {
    id: 'clusters',
    title: 'Clusters',
    aliases: [],
    description: 'the hub and its members; Enter switches',
  },
  area: 'Overview',
  empty: 'no members: `orion federation invite NAME` adds one',
  columns: [
    nameColumn,
    stateColumn,
    { title: 'ALLOWS', cell: ({ status }) => status.allow ?? '' },
    ageColumn(),
  ],
  state: linkSpan,
  facts: (one) => [
    ...stateFacts(one),
    { title: 'Allows', value: one.status.allow ?? '' },
    { title: 'Dials', value: one.spec.addresses?.join(', ') ?? '' },
    { title: 'Expires', value: timeText(one.status.invitation?.expires) },
  ],
};

export const hubView: KindView<Hub> = {
  page: { id: 'hubs', title: 'Hub', aliases: ['hub'], description: 'the cluster that manages this one' },
  area: 'Settings',
  empty: 'this cluster has no hub',
  columns: [
    nameColumn,
    stateColumn,
    { title: 'ALLOWED', cell: ({ spec }) => spec.allow },
    ageColumn(),
    { title: 'MESSAGE', cell: ({ status }) => status.error ?? '', isMessage: true },
  ],
  state: linkSpan,
  facts: (one) => [
    ...stateFacts(one),
    { title: 'Error', value: one.status.error ?? '', tone: 'bad' },
    { title: 'Joined as', value: one.spec.member },
    { title: 'Allowed', value: one.spec.allow },
    { title: 'Addresses', value: one.status.addresses.join(', ') },
  ],
  problem: (one) =>
    one.status.state === 'disconnected'
      ? { tone: 'warn', state: [linkSpan(one)], why: one.status.error ?? '' }
      : undefined,
};
