// The form that chooses the default target, which gets the backups of all volumes that name none.

import type { VNode } from 'preact';
import { store } from '../../live/store.ts';
import { client } from '../../session/session.ts';
import { type Field, Form } from '../../ui/form.tsx';
import { closeDialog } from '../../ui/modal.tsx';
import { toast } from '../../ui/toast.tsx';
import { TargetForm } from './target.tsx';

async function submit(field: Field): Promise<void> {
  await client.setDefaultTarget(field('target'));
  closeDialog();
  toast.set({ text: `Scheduled daily backups to ${field('target')}`, tone: 'good' });
}

export function VolumesForm(): VNode {
  const targets = [...store.world.objects.BackupTarget.keys()];
  if (targets.length === 0) return <TargetForm />;
  return (
    <Form verb="Save" submit={submit}>
      <label class="field">
        Daily at 03:00, to the target
        <select name="target">
          {targets.map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      </label>
      <p class="dim">
        It becomes the default for all apps, also later ones. Caches and previews are left out.
      </p>
    </Form>
  );
}
