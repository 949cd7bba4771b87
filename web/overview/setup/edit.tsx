// Opens the form of a backup target or a channel that exists.

import type { BackupTarget, Channel } from '../../../src/model/objects.ts';
import { lazy } from '../../ui/lazy.tsx';
import { openDialog } from '../../ui/modal.tsx';

export const TargetForm = lazy(async () => (await import('./target.tsx')).TargetForm);
export const ChannelForm = lazy(async () => (await import('./channel.tsx')).ChannelForm);

export function editDestination(before: BackupTarget | Channel): void {
  const { name } = before.metadata;
  if (before.kind === 'Channel')
    openDialog(`Edit the channel ${name}`, () => <ChannelForm before={before} />);
  else openDialog(`Edit the backup target ${name}`, () => <TargetForm before={before} />);
}
