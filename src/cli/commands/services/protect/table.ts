// The table that `orion start` shows before it asks.

import type { DiskOffer, ProtectionPlan, Row } from '../../../../importing/protection.ts';
import { formatBytes, printable } from '../../../../views/text.ts';
import { type Column, renderTable, type TableStyle } from '../../../output/table.ts';

const columns: readonly Column<Row>[] = [
  { title: 'PATH', cell: ({ title }) => title },
  { title: 'SIZE', cell: ({ bytes }) => (bytes === undefined ? '-' : formatBytes(bytes)) },
  {
    title: 'RESULT', // The row has the name by which a terminal shows the volume later.
    cell: ({ result, conversion }, { cells }) =>
      cells === undefined ? result : result.replace(`the volume ${conversion?.volume}`, 'a volume'),
    isMessage: true,
  },
];

function offerText({ title, mountPoint, disk, isWholeDisk }: DiskOffer, node: string): string {
  const setting = `add \`x-orion: { volumes: { ${JSON.stringify(title)}: { disk: ${disk ?? 'NAME'} } } }\``;
  const naming = `name it with \`orion node disk add ${node} NAME ${mountPoint}\`, and `;
  const move = isWholeDisk ? 'move its files into a subdirectory and mount that, ' : '';
  return `To keep ${title} on the disk at ${mountPoint}, ${move}${disk === undefined ? naming : ''}${setting}. Its copy then needs a disk of that name on another node.`;
}

export function renderPlan(
  { rows, conversions, offers, node = 'NODE' }: ProtectionPlan,
  { isRunning, isSecure }: Readonly<Record<'isRunning' | 'isSecure', boolean>>,
  style: TableStyle,
): string {
  const copied = conversions.filter(({ isMove }) => isMove !== true);
  const remarks = [
    ...offers.map((offer) => printable(offerText(offer, node))),
    ...(conversions.some(({ source }) => source.kind === 'path')
      ? [`Each path shows its volume while the app is on ${node}.`]
      : []),
    ...(copied.length > 0 ? ['The originals are kept.'] : []),
    ...(conversions.length > 0 && isSecure
      ? ['The role developer can use these volumes, unless the app has other options that need admin.']
      : []),
    ...(conversions.length > 0 && isRunning
      ? ['The app keeps running during the copy, and restarts once at its end.']
      : []),
  ];
  return [renderTable(columns, rows, style).trimEnd(), ...remarks].join('\n');
}
