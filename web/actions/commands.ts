// The commands that the user's role allows on an object, for buttons, shortcuts and the palette. They come from the actions of its kind.

import type { Role } from '../../src/model/security/roles.ts';
import { kindActions } from '../../src/views/kinds/action-list.ts';
import type { KindAction } from '../../src/views/kinds/kind-view.ts';
import { neededRole } from '../../src/views/model/needed-role.ts';
import { deleteKey } from '../../src/views/model/questions.ts';
import type { Listed, Ref } from '../../src/views/model/refs.ts';
import { itemOf } from '../../src/views/model/world.ts';
import { store } from '../live/store.ts';
import { editDestination } from '../overview/setup/edit.tsx';
import { may } from '../session/session.ts';
import { mayDo } from './abilities.ts';
import { editCertificate, editProgram, editRoute, editSecret, editSetting } from './forms.tsx';
import { settle } from './settle.tsx';

export interface Command {
  readonly label: string;
  readonly key?: string;
  /** For the command of a section, if it needs a higher role than the section. */
  readonly role?: Role;
  /** For the command of a section: whether this session can use it at all. */
  readonly isPossible?: () => boolean;
  readonly isDestructive?: true;
  readonly run: () => void;
}

const actionsOf = (kind: Ref['kind']): readonly KindAction<Listed>[] =>
  kind === 'Revision' || kind === 'App' ? [] : kindActions(kind);

export const mayChange = (ref: Ref): boolean =>
  actionsOf(ref.kind).some(({ role }) => role !== undefined && may(role)) && mayDo(ref, 'change');

export function commandsFor(ref: Ref): readonly Command[] {
  const item = itemOf(store.world, ref);
  if (item === undefined) return [];
  const commands = actionsOf(ref.kind).flatMap((action) => {
    const { key, label, run } = action;
    const text = typeof label === 'function' ? label(item, store.world) : label;
    if (text === undefined || !may(neededRole(store.world, [ref], action) ?? 'readonly')) return [];
    return [
      {
        key,
        label: text,
        ...(key === deleteKey && { isDestructive: true as const }),
        run: () => settle(run([ref.name], store.world)),
      },
    ];
  });
  return [...(mayDo(ref, 'change') ? formsFor(item) : []), ...commands];
}

/** Forms for values that do not fit a one-line prompt. Only the dashboard has them. */
function formsFor(item: Listed): readonly Command[] {
  if (!('kind' in item)) return [];
  if (item.kind === 'BackupTarget' || item.kind === 'Channel')
    return may('admin') ? [{ label: 'Edit', key: 'e', run: () => editDestination(item) }] : [];
  if (item.kind === 'Job') return [{ label: 'Edit', key: 'e', run: () => editProgram(item) }];
  if (item.kind === 'Route') return [{ label: 'Edit', key: 'e', run: () => editRoute(item) }];
  if (item.kind === 'Setting') return [{ label: 'Set', key: 'e', run: () => editSetting(item) }];
  if (item.kind === 'Secret') return [{ label: 'Set', key: 'e', run: () => editSecret(item) }];
  if (item.kind !== 'Certificate' || item.spec.issuer !== 'file') return [];
  return [{ label: 'Replace', key: 'e', run: () => editCertificate(item) }];
}
