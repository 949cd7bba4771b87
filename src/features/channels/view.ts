// The view of channels.

import { channelTypeOf, isWebUrl, secretsIn } from '../../model/channels.ts';
import type { Channel } from '../../model/objects.ts';
import { ageColumn, nameColumn } from '../../views/kinds/columns.ts';
import type { KindView } from '../../views/kinds/kind-view.ts';
import { span } from '../../views/model/cells.ts';
import { timeText } from '../../views/time.ts';
import { channelLimits } from './limits.ts';

/** Omits the path of a URL, which is often a credential. */
function targetOf({ spec }: Channel): string {
  const target = spec[channelTypeOf(spec)] ?? '';
  if (typeof target !== 'string') return target.to.join(',');
  return isWebUrl(target) ? new URL(target).host : `secret/${secretsIn(target).join(',')}`;
}

function contentOf({ spec: { heartbeat, everySeconds, minSeverity } }: Channel): string {
  if (heartbeat !== undefined) return `every ${everySeconds ?? channelLimits.heartbeatSeconds}s`;
  return minSeverity === undefined ? 'all alerts' : `from ${minSeverity}`;
}

const stateOf = ({ status }: Channel): string => (status.failure === undefined ? 'ok' : 'failing');
const toneOf = ({ status }: Channel): 'good' | 'bad' => (status.failure === undefined ? 'good' : 'bad');

export const channelView: KindView<Channel> = {
  page: {
    id: 'channels',
    title: 'Channels',
    aliases: ['channel'],
    description: 'where alerts are sent, and why a delivery fails',
  },
  area: 'Activity',
  empty: 'no channels',
  columns: [
    nameColumn,
    { title: 'TYPE', cell: ({ spec }) => channelTypeOf(spec) },
    { title: 'TARGET', cell: targetOf, leaves: 3 },
    { title: 'SENDS', cell: contentOf, leaves: 2 },
    { title: 'STATE', cell: stateOf, tone: toneOf },
    { ...ageColumn(100), leaves: 1 },
    {
      title: 'ERROR',
      cell: ({ status }) => status.failure?.message ?? '',
      tone: () => 'bad',
      isMessage: true,
    },
  ],
  state: (channel) => span(stateOf(channel), toneOf(channel)),
  facts: (channel) => [
    { title: 'Type', value: channelTypeOf(channel.spec) },
    { title: 'Target', value: targetOf(channel) },
    { title: 'Sends', value: contentOf(channel) },
    { title: 'State', value: stateOf(channel), tone: toneOf(channel) },
    { title: 'Since', value: timeText(channel.status.failure?.since) },
    { title: 'Error', value: channel.status.failure?.message ?? '', tone: 'bad' },
  ],
  problem: ({ status: { failure } }) =>
    failure && { tone: 'bad', state: [span('failing', 'bad')], why: failure.message },
};
