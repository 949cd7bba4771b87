// The deletion of a secret or a setting, which the cluster refuses while an object uses it.

import type { OrionObject } from '../../model/objects.ts';
import { say } from '../model/outcome.ts';
import { deleteAction } from '../model/questions.ts';
import { refText } from '../model/refs.ts';
import type { KindAction } from './kind-view.ts';
import { usersText, type ValueKind } from './value-users.ts';

export function deleteUnused(kind: ValueKind): KindAction<OrionObject> {
  const deletion = deleteAction(kind, () => 'its value is lost permanently');
  return {
    ...deletion,
    label: ({ metadata }, world) => (usersText(world, kind, metadata.name) === '' ? 'Delete' : undefined),
    run(names, world) {
      const name = names.find((one) => usersText(world, kind, one) !== '');
      return name === undefined
        ? deletion.run(names, world)
        : say(`${refText({ kind, name })} is used by ${usersText(world, kind, name)}`);
    },
  };
}
