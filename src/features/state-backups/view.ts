// The view of the backups of the state.

import type { Backup } from '../../model/objects.ts';
import {
  type BackupCopy,
  failuresOf,
  placeOf,
  retentionWarningOf,
  storedCopies,
} from '../../model/state-backups.ts';
import { ageColumn, nameColumn } from '../../views/kinds/columns.ts';
import type { KindView } from '../../views/kinds/kind-view.ts';
import { span } from '../../views/model/cells.ts';
import { formatBytes } from '../../views/text.ts';

const tones = { running: 'warn', complete: 'good', partial: 'warn', failed: 'bad' } as const;
const toneOf = ({ status }: Backup): 'good' | 'warn' | 'bad' => tones[status.state];

const storedAt = (backup: Backup, kind: BackupCopy['kind']): string =>
  storedCopies(backup)
    .flatMap((copy) => (copy.kind === kind ? [copy.name] : []))
    .join(',');

function sizeOf(backup: Backup): string {
  const bytes = storedCopies(backup)[0]?.bytes;
  return bytes === undefined ? '' : formatBytes(bytes);
}

export const backupView: KindView<Backup> = {
  page: {
    id: 'backups',
    title: 'Backups',
    aliases: ['backup'],
    description: 'backups of the state of the cluster',
  },
  area: 'Data',
  empty: 'no backups yet: `orion cluster backup` takes one now',
  columns: [
    nameColumn,
    { title: 'STATE', cell: ({ status }) => status.state, tone: toneOf },
    { title: 'SIZE', cell: sizeOf, leaves: 1 },
    ageColumn(),
    { title: 'TARGETS', cell: (backup) => storedAt(backup, 'target') },
    { title: 'PEERS', cell: (backup) => storedAt(backup, 'peer'), isCut: true, leaves: 2 },
  ],
  state: (backup) => span(backup.status.state, toneOf(backup)),
  facts: (backup) => [
    { title: 'State', value: backup.status.state, tone: toneOf(backup) },
    { title: 'Size', value: sizeOf(backup) },
    {
      title: 'Copies',
      value: backup.status.copies
        .map((copy) => `${placeOf(copy)}: ${copy.location ?? copy.state}`)
        .join('\n'),
    },
    {
      title: 'Problems',
      value: [
        ...failuresOf(backup),
        ...backup.status.copies.flatMap((copy) => retentionWarningOf(copy) ?? []),
      ].join('\n'),
      tone: 'warn',
    },
  ],
  problem: (backup) => {
    const { state, isNewest } = backup.status;
    if (!isNewest || state === 'running' || state === 'complete') return undefined;
    return { tone: tones[state], state: [span(state, tones[state])], why: failuresOf(backup).join('; ') };
  },
};
