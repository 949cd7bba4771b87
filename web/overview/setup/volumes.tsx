// The form that chooses the default target, which gets the backups of all volumes that name none. It tests the target first.

import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { defaultTargetOf, targetProblems } from '../../../src/model/volumes/targets.ts';
import { store } from '../../live/store.ts';
import { client } from '../../session/session.ts';
import { Form } from '../../ui/form.tsx';
import { closeDialog } from '../../ui/modal.tsx';
import { toast } from '../../ui/toast.tsx';
import { startFirstBackups } from './backups.ts';
import { TargetForm } from './target.tsx';

async function makeDefault(name: string): Promise<void> {
  const { nodes, problems } = await client.testTarget(name);
  if (nodes.length === 0) throw new Error(`The target ${name} does not work: ${problems.join('; ')}.`);
  await client.setDefaultTarget(name);
  await startFirstBackups(name);
  closeDialog();
  toast.set({ text: `Scheduled daily backups to ${name}`, tone: 'good' });
}

export function VolumesForm(): VNode {
  const { BackupTarget: targets } = store.world.objects;
  const current = defaultTargetOf(targets.values())?.metadata.name;
  const [name, setName] = useState(current ?? [...targets.keys()][0] ?? '');
  const [isEditing, setEditing] = useState(targets.size === 0);
  const chosen = targets.get(name);
  if (isEditing) return <TargetForm {...(chosen && { before: chosen })} />;
  return (
    <Form verb="Save" submit={() => makeDefault(name)} progress="Testing the target…">
      <label class="field">
        Daily at 03:00, to the target
        <select value={name} onChange={(event) => setName(event.currentTarget.value)}>
          {[...targets.keys()].map((one) => (
            <option key={one} value={one}>
              {one === current ? `${one} (default)` : one}
            </option>
          ))}
        </select>
      </label>
      {chosen && targetProblems(chosen).length > 0 && (
        <p class="notice warn row spread">
          This target has a problem.
          <button type="button" onClick={() => setEditing(true)}>
            Edit it
          </button>
        </p>
      )}
      {current !== undefined && name !== current && (
        <p class="notice warn">
          All apps switch from {current} to {name}. Their backups at {current} stay, and can be restored.
        </p>
      )}
      <p class="dim">
        The default gets the backups of all apps, also later ones. Caches and previews are left out.
      </p>
    </Form>
  );
}
