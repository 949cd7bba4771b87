// Dialogs that create or replace settings, secrets, certificates and tokens, and edit services and jobs.
// A write fails if another user changed the object meanwhile.

import type { ComponentChildren, VNode } from 'preact';
import type { PutOptions } from '../../src/client/options.ts';
import { isOrionError } from '../../src/lib/errors.ts';
import type { Certificate, Job, OrionObject, Secret, Service, Setting } from '../../src/model/objects.ts';
import { client } from '../session/session.ts';
import { type Field, Form } from '../ui/form.tsx';
import { lazy } from '../ui/lazy.tsx';
import { closeDialog, openDialog } from '../ui/modal.tsx';
import { toast } from '../ui/toast.tsx';

const nameField = (): VNode => (
  <label class="field">
    Name
    <input name="name" required />
  </label>
);

/** Without `text` to start from, it must be filled in: saving an untouched form must not empty a secret. */
const textField = (name: string, label: string, text?: string): VNode => (
  <label class="field">
    {label}
    <textarea class="mono" name={name} rows={6} defaultValue={text} required={text === undefined} />
  </label>
);

/** Creates an object, or replaces `before`. */
function edit(
  noun: 'setting' | 'secret' | 'certificate',
  before: OrionObject | undefined,
  fields: ComponentChildren,
  put: (name: string, field: Field, options: PutOptions) => Promise<unknown>,
): void {
  const submit = async (field: Field): Promise<void> => {
    const name = before?.metadata.name ?? field('name');
    const condition =
      before === undefined ? { ifNoneMatch: true } : { ifMatch: before.metadata.resourceVersion };
    await put(name, field, condition).catch((error: unknown) => {
      if (!isOrionError(error, 'PRECONDITION_FAILED')) throw error;
      throw new Error(
        before === undefined
          ? `There is already a ${noun}/${name}: choose another name.`
          : `Another user has changed ${noun}/${name}, so nothing was saved. Open this form again.`,
      );
    });
    closeDialog();
    toast.set({ text: `Saved ${noun}/${name}`, tone: 'good' });
  };
  const effect =
    noun === 'certificate'
      ? 'Every route that uses this certificate serves the new one.'
      : `Every service that uses this ${noun} rolls out a new revision.`;
  openDialog(before === undefined ? `New ${noun}` : `Set ${noun}/${before.metadata.name}`, () => (
    <Form verb="Save" submit={submit}>
      {before === undefined ? nameField() : <p class="notice warn">{effect}</p>}
      {fields}
    </Form>
  ));
}

export function editSetting(before?: Setting): void {
  const fields = textField('data', 'Value', before?.spec.data ?? '');
  edit('setting', before, fields, (name, field, options) => client.putSetting(name, field('data'), options));
}

export function editSecret(before?: Secret): void {
  const fields = textField('data', 'Value (cannot be read back)');
  edit('secret', before, fields, (name, field, options) => client.putSecret(name, field('data'), options));
}

export function editCertificate(before?: Certificate): void {
  const fields = [textField('chain', 'Certificate chain (PEM)'), textField('key', 'Private key (PEM)')];
  edit('certificate', before, fields, (name, field, options) =>
    client.putCertificate(name, { chain: field('chain'), key: field('key') }, options),
  );
}

const ProgramForm = lazy(async () => (await import('../deploy/edit.tsx')).ProgramForm);

export function editProgram(opened: Service | Job | undefined): void {
  if (opened !== undefined)
    openDialog(`Edit ${opened.kind.toLowerCase()}/${opened.metadata.name}`, () => (
      <ProgramForm opened={opened} />
    ));
}

const TokenForm = lazy(async () => (await import('./token-form.tsx')).TokenForm);

export const addToken = (): void => openDialog('New token', () => <TokenForm />);
