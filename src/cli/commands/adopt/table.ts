// The table that `orion adopt` shows before it asks.

import { formatBytes } from '../../../views/text.ts';
import type { Views } from '../../output/output.ts';
import { type Column, renderTable } from '../../output/table.ts';
import type { Item } from './plan.ts';

const durationText = (seconds: number): string =>
  seconds < 90 ? `~${seconds}s` : `~${Math.round(seconds / 60)}m`;

const ifAdopted =
  (cell: (item: Item) => string) =>
  (item: Item): string =>
    item.action === 'adopt' && !item.isReplaced ? cell(item) : '';

const columns: readonly Column<Item>[] = [
  { title: 'PROJECT', cell: ({ project }) => project },
  { title: 'ACTION', cell: ({ action, isReplaced }) => (isReplaced ? 'replace' : action) },
  { title: 'FROM', cell: ifAdopted(({ source }) => source) },
  { title: 'SURVIVES', cell: ifAdopted(({ survives }) => survives) },
  { title: 'SPACE', cell: ifAdopted(({ bytes }) => (bytes === undefined ? '?' : formatBytes(bytes))) },
  {
    title: 'DOWNTIME',
    cell: ifAdopted(({ downtimeSeconds: time }) => (time === undefined ? '?' : durationText(time))),
  },
  { title: 'NOTES', cell: ({ reasons }) => reasons.join('; '), isMessage: true },
];

function summaryOf(items: readonly Item[]): string {
  const adopted = items.filter(({ action }) => action === 'adopt');
  if (adopted.length === 0) return '';
  const surviving = adopted.filter(({ survives }) => survives === 'yes').length;
  const bytes = adopted.reduce((sum, one) => sum + (one.bytes ?? 0), 0);
  const isMeasured = adopted.every((one) => one.bytes !== undefined);
  return [
    '',
    `Adopts ${adopted.length} of ${items.length}; ${surviving} of them would survive the loss of this machine.`,
    `Needs ${isMeasured ? '' : 'at least '}${formatBytes(bytes)} here, and as much on other machines.`,
    ...(isMeasured ? [] : ['?: too many files to measure, or only root may read them.']),
    'Backups of the original directories will lack all later changes.',
    '',
  ].join('\n');
}

export const planViews: Views<{ readonly items: readonly Item[] }> = {
  table: ({ items }, style) => renderTable(columns, items, style) + (style.hasTitles ? summaryOf(items) : ''),
  names: ({ items }) =>
    items.flatMap(({ project, action, isReplaced }) =>
      action === 'adopt' && !isReplaced ? `app/${project}` : [],
    ),
};
