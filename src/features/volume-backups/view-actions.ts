// The actions on backup targets.

import type { OrionClient } from '../../client/client.ts';
import type { BackupTarget } from '../../model/objects.ts';
import type { KindAction } from '../../views/kinds/kind-view.ts';
import { deleteAction, testAction } from '../../views/model/questions.ts';

async function test(client: OrionClient, name: string): Promise<string> {
  const { nodes, problems } = await client.testTarget(name);
  if (problems.length > 0) throw new Error(problems.join('; '));
  return `it works on ${nodes.join(', ')}`;
}

export const backupTargetActions: readonly KindAction<BackupTarget>[] = [
  testAction('backup target', 'test whether the nodes can write to it', test),
  {
    ...deleteAction('BackupTarget', () => 'its backups stay where they are'),
    role: 'admin',
    label: ({ metadata }, { objects }) =>
      [...objects.Volume.values()].some(({ spec }) => spec.backup?.to === metadata.name)
        ? undefined
        : 'Delete',
  },
];
