// Edits the image, replicas, schedule and variables of a service or job. All its other fields stay as they are.

import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { fieldError, type Variable } from '../../src/importing/form/fields.ts';
import { schedulesIn } from '../../src/importing/form/job.ts';
import { splitVariables, variablesOf } from '../../src/importing/form/variables.ts';
import { appNameOf } from '../../src/model/apps.ts';
import { singleManifest } from '../../src/model/manifest/single.ts';
import type { Job, Service } from '../../src/model/objects.ts';
import { applyOver } from '../../src/views/live/apply-over.ts';
import { store } from '../live/store.ts';
import { client, useSession } from '../session/session.ts';
import { Form } from '../ui/form.tsx';
import { closeDialog } from '../ui/modal.tsx';
import { scheduleHint, Text, type TextProps, Variables } from './inputs.tsx';
import { hasPastedCompose } from './pasted.ts';
import { announceSaved } from './saved.ts';

/** Undefined: the object has no such field to edit. */
interface Edits {
  readonly image: string | undefined;
  readonly replicas: string | undefined;
  readonly schedule: string | undefined;
  readonly variables: readonly Variable[];
}

const editsOf = ({ kind, spec }: Service | Job): Edits => ({
  image: spec.image,
  replicas:
    kind === 'Service' && (spec.scale ?? spec.everyNode) === undefined ? String(spec.replicas) : undefined,
  schedule: kind === 'Job' ? (spec.schedule ?? []).join('; ') : undefined,
  variables: variablesOf(spec),
});

export function ProgramForm({ opened }: { readonly opened: Service | Job }): VNode {
  const isSecure = useSession().isLocked;
  const [edits, setEdits] = useState(() => editsOf(opened));
  const text = (
    field: Exclude<keyof Edits, 'variables'>,
    props: Omit<TextProps, 'value' | 'onText'>,
  ): VNode | false =>
    edits[field] !== undefined && (
      <Text {...props} value={edits[field]} onText={(value) => setEdits({ ...edits, [field]: value })} />
    );
  return (
    <Form verb="Save" progress="Saving…" submit={() => save(opened, edits, isSecure)}>
      {text('image', { label: 'Image and tag', required: true })}
      {text('replicas', { label: 'Replicas', required: true })}
      {text('schedule', { label: 'Schedule', hint: scheduleHint })}
      <Variables variables={edits.variables} onChange={(variables) => setEdits({ ...edits, variables })} />
      <p class="dim small">
        {!hasPastedCompose(store.world, appNameOf(opened)) &&
          'If it comes from a manifest or Compose file, the next deployment of that file overrides these changes. '}
        <a href={`/apply?${opened.kind.toLowerCase()}=${opened.metadata.name}`} onClick={closeDialog}>
          Edit all fields as YAML
        </a>
      </p>
    </Form>
  );
}

async function save(opened: Service | Job, edits: Edits, isSecure: boolean): Promise<void> {
  const { image, replicas, schedule, variables } = edits;
  const { name } = opened.metadata;
  const title = `${opened.kind.toLowerCase()}/${name}`;
  if (replicas !== undefined && !/^\d+$/.test(replicas.trim()))
    throw fieldError('Replicas', 'must be a whole number');
  // A new value gets a new secret: other services may share the old one, and an undo needs it.
  const taken = store.world.objects.Secret.keys();
  const { env, values } = splitVariables(variables, { owner: name, isSecure, taken });
  const manifests = JSON.stringify(
    singleManifest(opened, (fields) => ({
      ...fields,
      ...(replicas !== undefined && { replicas: Number(replicas) }),
      image: image?.trim(),
      schedule: schedulesIn(schedule ?? ''),
      env,
    })),
  );
  const response = await applyOver(client, opened, (ifMatch) =>
    values.length === 0
      ? client.apply(manifests, { format: 'json', ifMatch })
      : client.deploy({ manifests, values: [...values] }, { ifMatch }),
  );
  if (response === undefined)
    throw new Error(`${title} has changed meanwhile, so nothing was saved. Open this form again.`);
  announceSaved(title, response);
}
