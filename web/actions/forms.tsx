// Opens the dialogs for settings, secrets, certificates, tokens, services, jobs and routes. Their code is loaded after the first view.

import type { Certificate, Job, Route, Secret, Service, Setting } from '../../src/model/objects.ts';
import { lazy } from '../ui/lazy.tsx';
import { openDialog } from '../ui/modal.tsx';
import type { Value } from './value-form.tsx';

const ValueForm = lazy(async () => (await import('./value-form.tsx')).ValueForm);

function edit(noun: Value['noun'], before: Value['before']): void {
  const title = before === undefined ? `New ${noun}` : `Set ${noun}/${before.metadata.name}`;
  openDialog(title, () => <ValueForm noun={noun} before={before} />);
}

export const editSetting = (before?: Setting): void => edit('setting', before);
export const editSecret = (before?: Secret): void => edit('secret', before);
export const editCertificate = (before?: Certificate): void => edit('certificate', before);

const ProgramForm = lazy(async () => (await import('../deploy/edit.tsx')).ProgramForm);

export function editProgram(opened: Service | Job | undefined): void {
  if (opened !== undefined)
    openDialog(`Edit ${opened.kind.toLowerCase()}/${opened.metadata.name}`, () => (
      <ProgramForm opened={opened} />
    ));
}

const RouteForm = lazy(async () => (await import('../deploy/route-form.tsx')).RouteForm);

export const addRoute = (app?: string): void => openDialog('New route', () => <RouteForm app={app} />);

export const editRoute = (opened: Route): void =>
  openDialog(`Edit route/${opened.metadata.name}`, () => <RouteForm opened={opened} />);

const JobForm = lazy(async () => (await import('../deploy/job-form.tsx')).JobForm);

export const addJob = (app?: string): void => openDialog('New job', () => <JobForm app={app} />);

const TokenForm = lazy(async () => (await import('./token-form.tsx')).TokenForm);

export const addToken = (): void => openDialog('New token', () => <TokenForm />);

const InvitationForm = lazy(async () => (await import('./invitation-form.tsx')).InvitationForm);

export const inviteUser = (): void => openDialog('Invite a person', () => <InvitationForm />);
