// The view of events.

import { isAttempt } from '../../model/jobs/jobs.ts';
import type { Event } from '../../model/objects.ts';
import { ageSeconds, plural } from '../model/wording.ts';
import { eventsOf, regardingText } from '../pages/events.ts';
import { ageOf } from '../text.ts';
import { timeText } from '../time.ts';
import { countColumn } from './columns.ts';
import type { KindView, Fact } from './kind-view.ts';

export const eventView: KindView<Event> = {
  page: {
    id: 'events',
    title: 'Events',
    digit: '5',
    aliases: ['event', 'ev'],
    description: 'events of services, replicas and nodes, newest first',
    sort: { column: 'LAST', descending: false },
  },
  area: 'Activity',
  empty: 'no events yet',
  columns: [
    {
      title: 'LAST',
      cell: (one, { nowMs }) => ageOf(one.status.lastSeen, nowMs),
      leaves: 2,
      ui: { sort: (one, { now }) => ageSeconds(one.status.lastSeen, now.wallMs), align: 'right' },
    },
    {
      title: 'FIRST',
      cell: (one, { nowMs }) => ageOf(one.status.firstSeen, nowMs),
      isWide: true,
      ui: { sort: (one, { now }) => ageSeconds(one.status.firstSeen, now.wallMs), align: 'right', from: 100 },
    },
    {
      title: 'TYPE',
      cell: (one) => one.spec.type,
      tone: (one) => (one.spec.type === 'Warning' ? 'warn' : undefined),
      leaves: 3,
    },
    { title: 'REASON', cell: (one) => one.spec.reason, leaves: 1, ui: { max: 22 } },
    { title: 'OBJECT', cell: objectText, ui: { cell: regardingText, max: 28 } },
    { ...countColumn('COUNT', (one: Event) => one.status.count), leaves: 4 },
    { title: 'SOURCE', cell: (one) => one.spec.source, isWide: true, ui: { from: 110 } },
    {
      title: 'MESSAGE',
      cell: (one) => one.spec.message,
      isMessage: true,
      ui: { cell: (one) => one.spec.message.split('\n')[0] ?? '' },
    },
  ],
  order: (a, b) => (a.status.lastSeen < b.status.lastSeen ? -1 : 1),
  items: eventsOf,
  facts: eventFacts,
  owner({ spec }, world) {
    const { kind, name } = spec.regarding;
    if (kind === 'Service' || kind === 'Job') return { kind, name };
    const replica = kind === 'Assignment' ? world.assignments.get(name) : undefined;
    return replica === undefined || isAttempt(replica)
      ? undefined
      : { kind: 'Service', name: replica.spec.service };
  },
};

function objectText({ spec: { regarding } }: Event): string {
  return `${regarding.kind.toLowerCase()}/${regarding.name}`;
}

function eventFacts(event: Event): readonly Fact[] {
  const { spec, status } = event;
  return [
    { title: 'Object', value: objectText(event) },
    { title: 'Type', value: spec.type, tone: spec.type === 'Warning' ? 'warn' : undefined },
    { title: 'Reason', value: spec.reason },
    { title: 'Message', value: spec.message },
    { title: 'Source', value: spec.source },
    {
      title: 'Seen',
      value: `${plural(status.count, 'time')}, from ${timeText(status.firstSeen)} to ${timeText(status.lastSeen)}`,
    },
  ];
}
