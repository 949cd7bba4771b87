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
    item.action === 'adopt' ? cell(item) : '';

const columns: readonly Column<Item>[] = [
  { title: 'PROJECT', cell: ({ project }) => project },
  { title: 'ACTION', cell: ({ action }) => action },
  { title: 'FROM', cell: ifAdopted(({ source }) => source) },
  { title: 'SURVIVES', cell: ifAdopted(({ survives }) => survives) },
  { title: 'COPIES', cell: ifAdopted(({ bytes }) => (bytes === undefined ? '?' : formatBytes(bytes))) },
  {
    title: 'DOWNTIME',
    cell: ifAdopted(({ downtimeSeconds: time }) => (time === undefined ? '?' : durationText(time))),
  },
  { title: 'NOTES', cell: ({ reasons }) => reasons.join('; '), isMessage: true },
];

export const planViews: Views<{ readonly items: readonly Item[] }> = {
  table: ({ items }, style) => renderTable(columns, items, style),
  names: ({ items }) => items.flatMap(({ project, action }) => (action === 'adopt' ? `app/${project}` : [])),
};
