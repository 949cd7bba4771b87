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

export const renderPlan = ({ rows, offers, node = 'NODE' }: ProtectionPlan, style: TableStyle): string =>
  [renderTable(columns, rows, style).trimEnd(), ...offers.map((one) => printable(offerText(one, node)))].join(
    '\n',
  );

/** What a user weighs before agreeing to the plan. */
export function consequencesOf(
  { conversions, node = 'NODE' }: ProtectionPlan,
  { isRunning, isSecure }: Readonly<Record<'isRunning' | 'isSecure', boolean>>,
): readonly string[] {
  const copied = conversions.filter(({ isMove }) => isMove !== true);
  return [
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
}
