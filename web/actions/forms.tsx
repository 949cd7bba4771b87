// Dialogs that create or replace settings, secrets, certificates and tokens. A write fails if another user changed the object meanwhile.

import type { ComponentChildren, VNode } from 'preact';
import type { PutOptions } from '../../src/client/options.ts';
import { parseLifetime } from '../../src/lib/duration.ts';
import type { OrionObject } from '../../src/protocol/objects.ts';
import { type Role, roles } from '../../src/protocol/roles.ts';
import { client } from '../session/session.ts';
import { Form } from '../ui/form.tsx';
import { closeDialog, openDialog } from '../ui/modal.tsx';
import { toast } from '../ui/toast.tsx';

type Field = (name: string) => string;

const nameField = (): VNode => (
  <label class="field">
    Name
    <input name="name" required />
  </label>
);

const textField = (name: string, label: string, text = ''): VNode => (
  <label class="field">
    {label}
    <textarea class="mono" name={name} rows={6} defaultValue={text} />
  </label>
);

function edit(
  noun: string,
  before: OrionObject | undefined,
  fields: ComponentChildren,
  put: (name: string, field: Field, options: PutOptions) => Promise<unknown>,
): void {
  const submit = async (field: Field): Promise<void> => {
    const name = before?.metadata.name ?? field('name');
    await put(
      name,
      field,
      before === undefined ? { ifNoneMatch: true } : { ifMatch: before.metadata.resourceVersion },
    );
    closeDialog();
    toast.set({ text: `Saved ${noun}/${name}`, tone: 'good' });
  };
  openDialog(before === undefined ? `New ${noun}` : `Set ${noun}/${before.metadata.name}`, () => (
    <Form verb="Save" submit={submit}>
      {before === undefined ? (
        nameField()
      ) : (
        <p class="notice warn">Every service that uses this {noun} rolls out a new revision.</p>
      )}
      {fields}
    </Form>
  ));
}

export function editSetting(before?: OrionObject): void {
  const fields = textField('data', 'Value', before?.kind === 'Setting' ? before.spec.data : '');
  edit('setting', before, fields, (name, field, options) => client.putSetting(name, field('data'), options));
}

export function editSecret(before?: OrionObject): void {
  const fields = textField('data', 'Value (cannot be read back)');
  edit('secret', before, fields, (name, field, options) => client.putSecret(name, field('data'), options));
}

export function addCertificate(): void {
  const fields = [textField('chain', 'Certificate chain (PEM)'), textField('key', 'Private key (PEM)')];
  edit('certificate', undefined, fields, (name, field, options) =>
    client.putCertificate(name, { chain: field('chain'), key: field('key') }, options),
  );
}

export function addToken(): void {
  openDialog('New token', () => (
    <Form verb="Create" submit={createToken}>
      {nameField()}
      <label class="field">
        Role
        <select name="role">
          {roles.map((role) => (
            <option>{role}</option>
          ))}
        </select>
      </label>
      <label class="field">
        Lifetime (empty: until revoked)
        <input name="ttl" defaultValue="30d" />
      </label>
    </Form>
  ));
}

async function createToken(field: Field): Promise<void> {
  const ttlSeconds = field('ttl') === '' ? undefined : parseLifetime(field('ttl'), 'The lifetime');
  const { token } = await client.createToken({
    name: field('name'),
    role: field('role') as Role,
    ttlSeconds,
  });
  openDialog(`Created token/${field('name')}`, () => (
    <>
      <label class="field">
        Copy the token now. It is not shown again.
        <input class="mono" readOnly value={token} />
      </label>
      <footer class="row">
        <button class="primary" onClick={closeDialog}>
          Done
        </button>
      </footer>
    </>
  ));
}
