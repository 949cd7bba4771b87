// The form that adds a channel, and then offers a test message. In a secure cluster its URL or password becomes a secret.

import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { type ChannelType, channelTypes, isWebUrl } from '../../../src/model/channels.ts';
import { client, useSession } from '../../session/session.ts';
import { type Field, Form } from '../../ui/form.tsx';
import { closeDialog, openDialog } from '../../ui/modal.tsx';
import { toast } from '../../ui/toast.tsx';
import { Input } from './input.tsx';
import { create, nameCharsMax } from './save.ts';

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

export function ChannelForm(): VNode {
  const { isLocked } = useSession();
  const [type, setType] = useState<ChannelType>('ntfy');
  const submit = async (field: Field): Promise<void> => {
    const name = field('name').trim();
    const value = type === 'email' ? field('password') : field('url').trim();
    if (type !== 'email' && !isWebUrl(value)) throw new Error('The URL must start with http:// or https://.');
    const secret = `${name}-channel`;
    const isSecret = isLocked && value !== '';
    const stored = isSecret ? `\${secrets.${secret}}` : value;
    const entry = { name, [type]: type === 'email' ? emailOf(field, stored) : stored };
    await create('Channel', entry, isSecret ? { [secret]: value } : {});
    offerTest(name);
  };
  return (
    <Form verb="Save" submit={submit}>
      <Input name="name" label="Name" defaultValue="alerts" maxLength={nameCharsMax} />
      <label class="field">
        Type
        <select value={type} onChange={(event) => setType(event.currentTarget.value as ChannelType)}>
          {channelTypes.map((one) => (
            <option>{one}</option>
          ))}
        </select>
      </label>
      {type === 'email' ? <EmailFields /> : <Input name="url" label="URL" hint={hints[type]} />}
      {!isLocked && (
        <p class="notice warn">An insecure cluster has no secrets: all users can read these values.</p>
      )}
    </Form>
  );
}

const EmailFields = (): VNode => (
  <>
    <Input name="host" label="SMTP server" />
    <Input
      name="port"
      label="Port"
      type="number"
      defaultValue="587"
      hint="465 uses TLS, and others STARTTLS."
    />
    <Input name="user" label="User" required={false} />
    <Input name="password" label="Password" type="password" autocomplete="new-password" required={false} />
    <Input name="from" label="Sender" type="email" />
    <Input name="to" label="Recipients" type="email" multiple hint="Separated by commas." />
  </>
);

const emailOf = (field: Field, password: string): object => ({
  host: field('host').trim(),
  port: Number(field('port')),
  tls: field('port') === '465' ? 'implicit' : 'starttls',
  user: field('user') || undefined,
  password: password || undefined,
  from: field('from'),
  to: field('to').split(','),
});

function offerTest(name: string): void {
  const submit = async (): Promise<void> => {
    await client.testChannel(name);
    closeDialog();
    toast.set({ text: `Sent a test to channel/${name}`, tone: 'good' });
  };
  openDialog(`Saved channel/${name}`, () => (
    <Form verb="Send a test" submit={submit}>
      <p>Check that its messages reach you.</p>
    </Form>
  ));
}
