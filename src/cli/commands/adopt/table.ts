// The plan that `orion adopt` shows before it asks: a row for each project, with a reason only if it stays or does not survive.

import { formatBytes, printable } from '../../../views/text.ts';
import { wrapped } from '../../output/fit.ts';
import type { Views } from '../../output/output.ts';
import { type Column, renderTable, type TableStyle } from '../../output/table.ts';
import { becomesApp, type Item, verdictOf } from './plan.ts';

const durationText = (seconds: number): string =>
  seconds < 90 ? `~${seconds}s` : `~${Math.round(seconds / 60)}m`;

const ifAdopted =
  (cell: (item: Item) => string) =>
  (item: Item): string =>
    becomesApp(item) ? cell(item) : '';

const columns: readonly Column<Item>[] = [
  { title: 'PROJECT', cell: ({ project }) => project },
  { title: 'ACTION', cell: ({ action, isReplaced }) => (isReplaced ? 'replace' : action) },
  { title: 'FROM', cell: ifAdopted(({ source }) => source), isWide: true },
  {
    title: 'SURVIVES',
    cell: ifAdopted((item) => (item.outlook === 'yes' ? 'not yet' : verdictOf(item))),
  },
  { title: 'SPACE', cell: ifAdopted(({ bytes }) => (bytes === undefined ? '?' : formatBytes(bytes))) },
  {
    title: 'DOWNTIME',
    cell: ifAdopted(({ downtimeSeconds: time }) => (time === undefined ? '?' : durationText(time))),
  },
];

const causeOf = (item: Item): string | undefined => (verdictOf(item) === 'yes' ? undefined : item.reasons[0]);

/** Each reason appears once, beside the first project that has it. */
function reasonOf(item: Item, items: readonly Item[]): string {
  const cause = causeOf(item);
  if (cause === undefined) return '';
  const first = items.find((one) => causeOf(one) === cause) ?? item;
  return first === item ? cause : `same as ${first.project}`;
}

function tableOf(items: readonly Item[], style: TableStyle): string {
  const reason: Column<Item> = { title: 'REASON', cell: (item) => reasonOf(item, items), isMessage: true };
  return renderTable(items.some(causeOf) ? [...columns, reason] : columns, items, style);
}

/** The plan and the result end with this sentence. `isSmall`: the cluster cannot replace this machine yet. */
export const survivorsText = (count: number, all: number, isSmall: boolean): string =>
  `${count} of ${all} would survive the loss of this machine${isSmall ? ', once there are three machines, or two and a witness' : ''}.`;

function summaryOf(items: readonly Item[]): readonly string[] {
  const apps = items.filter(becomesApp);
  if (apps.length === 0) return [];
  const surviving = apps.filter((one) => verdictOf(one) === 'yes');
  const isMeasured = apps.every(({ bytes }) => bytes !== undefined);
  const total = apps.reduce((sum, { bytes = 0 }) => sum + bytes, 0);
  const space =
    isMeasured || total > 0
      ? `${isMeasured ? '' : 'at least '}${formatBytes(total)} here and as much`
      : 'space for their data here and';
  const isSmall = apps.some(({ outlook }) => outlook !== undefined);
  return [
    `Adopts ${apps.length} of ${items.length}, and needs ${space} on other machines.`,
    ...(isMeasured ? [] : ['?: too many files to measure, or only root may read them.']),
    survivorsText(surviving.length, apps.length, isSmall),
    'Your own backup tools will miss apps that move away, and any named volumes.',
  ];
}

/** `isVerbose`: with every reason and change of each project. */
export const planViews = (isVerbose: boolean): Views<{ readonly items: readonly Item[] }> => ({
  table({ items }, style) {
    const details = items.flatMap((item) =>
      item.reasons.filter((one) => one !== causeOf(item)).map((one) => `${item.project}: ${one}`),
    );
    const paragraphs = [isVerbose || style.isWide ? details.map(printable) : [], summaryOf(items)]
      .filter((lines) => lines.length > 0)
      .map((lines) => `${lines.flatMap((line) => wrapped(line, style.cells)).join('\n')}\n`);
    return [tableOf(items, style), ...paragraphs].join('\n');
  },
  names: ({ items }) => items.filter(becomesApp).map(({ project }) => `app/${project}`),
});
