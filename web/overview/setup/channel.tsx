// The form that adds or edits a channel, and then offers a test message. In a secure cluster its URL or password becomes a secret.

import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { fieldError } from '../../../src/importing/form/fields.ts';
import {
  type ChannelType,
  channelTypeOf,
  channelTypes,
  isWebUrl,
  secretsIn,
} from '../../../src/model/channels.ts';
import type { Channel } from '../../../src/model/objects.ts';
import { client, useSession } from '../../session/session.ts';
import { type Field, Form } from '../../ui/form.tsx';
import { closeDialog, openDialog } from '../../ui/modal.tsx';
import { toast } from '../../ui/toast.tsx';
import { Input } from './input.tsx';
import { OwnerNote } from './owner-note.tsx';
import { assertFree, nameCharsMax, save } from './save.ts';

type Email = NonNullable<Channel['spec']['email']>;

const hints: Readonly<Record<Exclude<ChannelType, 'email'>, string>> = {
  ntfy: 'The URL of a topic, such as https://ntfy.sh/YOUR-TOPIC.',
  gotify: 'https://HOST/message?token=TOKEN',
  slack: 'The URL of an incoming webhook.',
  discord: 'The URL of a webhook.',
  telegram: 'https://api.telegram.org/botTOKEN/sendMessage?chat_id=CHAT',
  webhook: 'It receives each alert as JSON.',
  alertmanager: 'The base URL, such as http://nas.lan:9093.',
  heartbeat: 'The leader requests it regularly. It gets no alerts.',
};

/** The fields that the form lacks. Headers may have credentials, so they do not follow to another type. */
function otherFieldsOf(spec: Channel['spec'], type: ChannelType): object {
  if (channelTypeOf(spec) === type) return spec;
  return type === 'heartbeat' ? {} : { minSeverity: spec.minSeverity };
}

export function ChannelForm({ before }: { readonly before?: Channel }): VNode {
  const { isLocked } = useSession();
  const [type, setType] = useState<ChannelType>(before === undefined ? 'ntfy' : channelTypeOf(before.spec));
  /** An empty field keeps it. */
  const kept = type === 'email' ? before?.spec.email?.password : before?.spec[type];
  const submit = async (field: Field): Promise<void> => {
    const name = field('name').trim();
    if (before === undefined) assertFree('Channel', name);
    const typed = type === 'email' ? field('password') : field('url').trim();
    const isChanged = typed !== '' && typed !== kept;
    if (isChanged && type !== 'email' && !isWebUrl(typed))
      throw fieldError('URL', 'must start with http:// or https://');
    await save('Channel', name, (addSecret) => {
      const stored = (): string => (isLocked ? `\${secrets.${addSecret('channel', typed)}}` : typed);
      const value = isChanged ? stored() : kept;
      return {
        ...(before && otherFieldsOf(before.spec, type)),
        [type]: type === 'email' ? emailOf(field, value, before?.spec.email) : value,
      };
    });
    offerTest(name);
  };
  return (
    <Form verb="Save" submit={submit}>
      <OwnerNote of={before} />
      <Input
        name="name"
        label="Name"
        defaultValue={before?.metadata.name ?? 'alerts'}
        maxLength={nameCharsMax}
        readOnly={before !== undefined}
      />
      <label class="field">
        Type
        <select value={type} onChange={(event) => setType(event.currentTarget.value as ChannelType)}>
          {channelTypes.map((one) => (
            <option>{one}</option>
          ))}
        </select>
      </label>
      {type === 'email' ? (
        <EmailFields before={before?.spec.email} />
      ) : (
        <Input
          name="url"
          label="URL"
          hint={hints[type]}
          defaultValue={kept !== undefined && secretsIn(kept).length === 0 ? kept : ''}
          placeholder={kept === undefined ? '' : 'unchanged'}
          required={kept === undefined}
        />
      )}
      {!isLocked && (
        <p class="notice warn">An insecure cluster has no secrets: all users can read these values.</p>
      )}
    </Form>
  );
}

const EmailFields = ({ before }: { readonly before: Email | undefined }): VNode => (
  <>
    <Input name="host" label="SMTP server" defaultValue={before?.host ?? ''} />
    <Input
      name="port"
      label="Port"
      type="number"
      defaultValue={before === undefined ? '587' : String(before.port ?? '')}
      required={false}
      hint="465 uses TLS, and others STARTTLS."
    />
    <Input name="user" label="User" defaultValue={before?.user ?? ''} required={false} />
    <Input
      name="password"
      label="Password"
      type="password"
      autocomplete="new-password"
      placeholder={before?.password === undefined ? '' : 'unchanged'}
      required={false}
    />
    <Input name="from" label="Sender" defaultValue={before?.from ?? ''} />
    <Input
      name="to"
      label="Recipients"
      defaultValue={before?.to.join(', ') ?? ''}
      hint="Separated by commas."
    />
  </>
);

function emailOf(field: Field, password: string | undefined, before: Email | undefined): Email {
  const port = Number(field('port')) || undefined;
  const user = field('user') || undefined;
  const usualTls = port === 465 ? 'implicit' : 'starttls';
  return {
    host: field('host').trim(),
    port,
    tls: before !== undefined && port === before.port ? before.tls : usualTls,
    user,
    password: user === undefined && field('password') === '' ? undefined : password,
    from: field('from').trim(),
    to: field('to')
      .split(',')
      .map((one) => one.trim()),
  };
}

function offerTest(name: string): void {
  const submit = async (): Promise<void> => {
    await client.testChannel(name);
    closeDialog();
    toast.set({ text: `Sent a test to the channel ${name}`, tone: 'good' });
  };
  openDialog(`Saved the channel ${name}`, () => (
    <Form verb="Send a test" submit={submit} isSaved>
      <p>Check that its messages reach you.</p>
    </Form>
  ));
}
