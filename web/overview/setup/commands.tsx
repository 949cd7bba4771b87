// Opens the forms that set up a cluster, from the checklist, from problems, and from the pages of their kinds.

import type { VNode } from 'preact';
import type { SetupForm } from '../../../src/views/setup-steps.ts';
import type { Command } from '../../actions/commands.ts';
import { may, mayGrant } from '../../session/session.ts';
import { lazy } from '../../ui/lazy.tsx';
import { openDialog } from '../../ui/modal.tsx';
import { ChannelForm, TargetForm } from './edit.tsx';

const AddressForm = lazy(async () => (await import('./address.tsx')).AddressForm);
const VolumesForm = lazy(async () => (await import('./volumes.tsx')).VolumesForm);
const SheetForm = lazy(async () => (await import('./sheet.tsx')).SheetForm);

const opening = (label: string, content: () => VNode): Command => ({
  label,
  role: 'admin',
  run: () => openDialog(label, content),
});

export const setupCommands: Readonly<Record<SetupForm, Command>> = {
  address: opening('Set the address', () => <AddressForm />),
  target: opening('Add a backup target', () => <TargetForm />),
  volumes: opening('Schedule backups', () => <VolumesForm />),
  sheet: opening('Get the recovery sheet', () => <SheetForm />),
  channel: opening('Add a channel', () => <ChannelForm />),
};

/** Empty if the user may not use the form. */
export const setupCommandsFor = (form: SetupForm): readonly Command[] =>
  (form === 'sheet' ? mayGrant() : may('admin')) ? [setupCommands[form]] : [];
