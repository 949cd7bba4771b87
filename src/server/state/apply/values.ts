// Stores the secrets and settings that come with a manifest. They share its entry, so a dry run or a refusal leaves none behind.

import type { ObjectChange, Refusal } from '../../../model/command.ts';
import type { Secret, Setting } from '../../../model/objects.ts';
import { pastedFormName } from '../../../model/pasted-form.ts';
import { secretBytesOf } from '../../../protocol/api/secrets.ts';
import type { SectionApplier } from '../feature.ts';
import { putSecret } from './secret.ts';
import { deleteSetting, putSetting } from './setting.ts';
import { refused } from './validate.ts';

export const storeValues: SectionApplier = (overlay, { manifests, values }) => {
  const owner = manifests[0]?.owner;
  const from = { owner, manifests };
  const changes: ObjectChange[] = [];
  for (const sealed of values?.secrets ?? []) {
    const existing = overlay.get('secret', sealed.name);
    const result =
      refusedReplacement(existing, owner) ??
      putSecret(overlay, { kind: 'secret.put', sealed, bytes: secretBytesOf(sealed.data) }, from);
    if (result.kind === 'refused') return result;
    changes.push({ kind: 'Secret', name: sealed.name, action: existing ? 'updated' : 'created' });
  }
  for (const { name, data, isGenerated } of values?.settings ?? []) {
    // A pasted file replaces the one that the CLI has kept, which has no owner.
    const isKept = owner !== undefined && name === pastedFormName(owner);
    if (isKept && overlay.get('setting', name)?.metadata.owner === undefined)
      deleteSetting(overlay, { kind: 'setting.delete', name });
    const existing = overlay.get('setting', name);
    if (isGenerated && existing !== undefined) continue;
    const result =
      refusedReplacement(existing, owner) ?? putSetting(overlay, { kind: 'setting.put', name, data }, from);
    if (result.kind === 'refused') return result;
  }
  return { kind: 'applied', changes };
};

function refusedReplacement(
  existing: Secret | Setting | undefined,
  owner: string | undefined,
): Refusal | undefined {
  if (existing === undefined) return undefined;
  const { kind, metadata, spec } = existing;
  if (metadata.owner === owner && !('generated' in spec)) return undefined;
  return refused(
    'CONFLICT',
    metadata.owner === owner
      ? ['value-generated', kind, metadata.name]
      : ['value-of-other-owner', kind, metadata.name, String(owner)],
  );
}
