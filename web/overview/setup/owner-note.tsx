// Warns that the manifest of an object would undo its edit.

import type { VNode } from 'preact';
import type { BackupTarget, Channel } from '../../../src/model/objects.ts';
import { setupOwner } from '../../../src/model/volumes/target-logins.ts';

export function OwnerNote({ of }: { readonly of: BackupTarget | Channel | undefined }): VNode | null {
  const owner = of?.metadata.owner ?? setupOwner;
  if (owner === setupOwner) return null;
  return (
    <p class="notice warn">
      It comes from the manifest {owner}. Change it there too, or the next apply undoes this edit.
    </p>
  );
}
