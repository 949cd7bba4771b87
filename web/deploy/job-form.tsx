// The form that adds a scheduled job, to an app or as an app of its own.

import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { argumentsOf, parseLine } from '../../src/importing/command-line.ts';
import { fieldError, type Variable } from '../../src/importing/form/fields.ts';
import { canBeCopied, jobManifest } from '../../src/importing/form/job.ts';
import { splitVariables, variablesOf } from '../../src/importing/form/variables.ts';
import { isOrionError } from '../../src/lib/errors.ts';
import { appNamed, appNameOf } from '../../src/model/apps.ts';
import { namePattern, nameRule } from '../../src/model/names.ts';
import type { Service } from '../../src/model/objects.ts';
import { mayChangeApp } from '../actions/abilities.ts';
import { store } from '../live/store.ts';
import { client, useSession } from '../session/session.ts';
import { Form } from '../ui/form.tsx';
import { scheduleHint, Select, Text, type TextProps, Variables } from './inputs.tsx';
import { announceSaved } from './saved.ts';

interface Fields extends Readonly<Record<'name' | 'image' | 'command' | 'schedule' | 'timeZone', string>> {
  /** The service whose container it copies. */
  readonly service: Service | undefined;
  readonly variables: readonly Variable[];
}

const basedOn = (service: Service | undefined): Pick<Fields, 'service' | 'variables'> => ({
  service,
  variables: service === undefined ? [] : variablesOf(service.spec),
});

/** `app`: offers only its services, and owns the job. */
export function JobForm({ app }: { readonly app: string | undefined }): VNode {
  const isSecure = useSession().isLocked;
  const services = [...store.world.services.values()]
    .filter((one) => mayChangeApp(appNameOf(one)))
    .filter((one) => canBeCopied(one) && (app ?? appNameOf(one)) === appNameOf(one));
  const [form, setForm] = useState<Fields>(() => ({
    name: '',
    image: '',
    command: '',
    schedule: '0 3 * * *',
    timeZone: Intl.DateTimeFormat().resolvedOptions().timeZone,
    ...basedOn(app === undefined ? undefined : services[0]),
  }));
  const edit = (change: Partial<Fields>): void => setForm({ ...form, ...change });
  const text = (
    field: Exclude<keyof Fields, 'service' | 'variables'>,
    props: Omit<TextProps, 'value' | 'onText'>,
  ): VNode => (
    <Text
      key={field}
      {...props}
      name={field}
      value={form[field]}
      onText={(value) => edit({ [field]: value })}
    />
  );
  const isCopy = form.service !== undefined;
  return (
    <Form verb="Save" progress="Saving…" submit={() => save(form, app, isSecure)}>
      {text('name', { label: 'Name', required: true })}
      <Select
        label="Container"
        value={form.service?.metadata.name ?? ''}
        options={[
          ['', 'A new one, from an image'],
          ...services.map(({ metadata: { name } }) => [name, `A copy of ${name}, with its volumes`] as const),
        ]}
        onChoice={(name) => edit(basedOn(store.world.services.get(name)))}
      />
      {!isCopy && text('image', { label: 'Image', required: true, placeholder: 'alpine:3' })}
      {text('command', {
        label: 'Command',
        class: 'mono',
        required: isCopy,
        placeholder: isCopy ? '' : 'that of the image',
        hint: 'As in a crontab. It replaces the entrypoint of the image.',
      })}
      <div class="field-pairs">
        {text('schedule', { label: 'Schedule', required: true, hint: scheduleHint })}
        {text('timeZone', { label: 'Time zone' })}
      </div>
      <Variables variables={form.variables} onChange={(variables) => edit({ variables })} />
    </Form>
  );
}

async function save(form: Fields, app: string | undefined, isSecure: boolean): Promise<void> {
  const { services, objects } = store.world;
  const name = form.name.trim();
  if (!namePattern.test(name)) throw fieldError('Name', nameRule);
  const owner = form.service === undefined ? app : appNameOf(form.service);
  const { env, values } = splitVariables(form.variables, {
    owner: name,
    isSecure,
    taken: objects.Secret.keys(),
  });
  const job = {
    ...form,
    name,
    env,
    base: form.service ?? form.image,
    command: argumentsOf(parseLine(form.command), []),
  };
  const members =
    owner === undefined ? undefined : appNamed(owner, [...services.values(), ...objects.Job.values()]);
  const body = {
    manifests: JSON.stringify(jobManifest(job, members)),
    values: [...values],
    isNew: members === undefined,
  };
  const response = await client.deploy(body, { ifNoneMatch: true }).catch((error: unknown) => {
    throw isOrionError(error, 'PRECONDITION_FAILED') ? fieldError('Name', 'another job has it') : error;
  });
  announceSaved(`job/${name}`, response);
}
