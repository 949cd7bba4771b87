// The form that creates or replaces a setting, a secret or a certificate. A write fails if another user changed the object meanwhile.

import type { VNode } from 'preact';
import type { PutOptions } from '../../src/client/options.ts';
import { isOrionError } from '../../src/lib/errors.ts';
import { withLineEndsOf } from '../../src/lib/line-ends.ts';
import type { Certificate, Secret, Setting } from '../../src/model/objects.ts';
import { client } from '../session/session.ts';
import { type Field, Form } from '../ui/form.tsx';
import { closeDialog } from '../ui/modal.tsx';
import { toast } from '../ui/toast.tsx';

export interface Value {
  readonly noun: 'setting' | 'secret' | 'certificate';
  /** Absent for a new one. */
  readonly before: Setting | Secret | Certificate | undefined;
}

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

const textOf = (before: Value['before']): string => (before?.kind === 'Setting' ? before.spec.data : '');

function fieldsOf({ noun, before }: Value): readonly VNode[] {
  if (noun === 'secret') return [textField('data', 'Value (cannot be read back)')];
  if (noun === 'setting') return [textField('data', 'Value', textOf(before))];
  return [textField('chain', 'Certificate chain (PEM)'), textField('key', 'Private key (PEM)')];
}

const writes: Readonly<
  Record<Value['noun'], (name: string, field: Field, options: PutOptions) => Promise<unknown>>
> = {
  setting: (name, field, options) => client.putSetting(name, field('data'), options),
  secret: (name, field, options) => client.putSecret(name, field('data'), options),
  certificate: (name, field, options) =>
    client.putCertificate(name, { chain: field('chain'), key: field('key') }, options),
};

export function ValueForm({ noun, before }: Value): VNode {
  const submit = async (field: Field): Promise<void> => {
    const name = before?.metadata.name ?? field('name');
    const condition =
      before === undefined ? { ifNoneMatch: true } : { ifMatch: before.metadata.resourceVersion };
    const typed: Field = (key) => withLineEndsOf(textOf(before), field(key));
    await writes[noun](name, typed, condition).catch((error: unknown) => {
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
  return (
    <Form verb="Save" submit={submit}>
      {before === undefined ? nameField() : <p class="notice warn">{effect}</p>}
      {fieldsOf({ noun, before })}
    </Form>
  );
}
