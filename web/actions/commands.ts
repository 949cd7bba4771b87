// The writes that the user's role allows on an object: one list for buttons, shortcuts and the palette. Keys, questions and effects are
// those of the terminal UI.

import { kindView } from '../../src/views/kinds/list.ts';
import { actions } from '../../src/views/model/actions.ts';
import { objectOf, type Ref } from '../../src/views/model/refs.ts';
import { store } from '../live/store.ts';
import { may } from '../session/session.ts';
import { capitalized } from '../ui/text.tsx';
import { editCertificate, editSecret, editSetting } from './forms.tsx';
import { settle } from './settle.tsx';

export interface Command {
  readonly label: string;
  readonly key?: string;
  readonly run: () => void;
}

export const deleteKey = 'ctrl-d';

/** By the word with which the terminal UI urges an action; others keep that word. */
const urgedLabels: Readonly<Record<string, string>> = {
  hold: 'Pause rollout',
  resume: 'Resume rollout',
  abort: 'Abort rollout',
  promote: 'Promote canary',
};

export const mayChange = (kind: Ref['kind']): boolean =>
  may(['Node', 'Peer', 'Token'].includes(kind) ? 'admin' : 'developer');

export const commandsFor = (ref: Ref): readonly Command[] =>
  mayChange(ref.kind) ? candidatesFor(ref).filter((one) => one !== false) : [];

function candidatesFor(ref: Ref): readonly (Command | false)[] {
  const { world } = store;
  /** The terminal UI's action of `key`. Without a `usual` label, it is offered only while the object waits for it. */
  const shared = (key: string, usual?: string): Command | false => {
    const action = actions.find((one) => one.key === key);
    const urged = action?.urge?.(ref, world);
    const label = urged === undefined ? usual : (urgedLabels[urged] ?? capitalized(urged));
    return label !== undefined && { key, label, run: () => settle(action?.run([ref], store.world)) };
  };
  if (ref.kind === 'Peer') {
    const peer = store.peer(ref.name);
    if (peer === undefined) return [];
    return [
      peer.voter ? peer.role !== 'leader' && shared('T', 'Transfer leadership') : shared('P', 'Promote'),
      shared(deleteKey, 'Remove'),
    ];
  }
  const object = objectOf(world, ref);
  const remove = shared(deleteKey, 'Delete');
  switch (object?.kind) {
    case 'Service':
      return [
        shared('P'),
        shared('H'),
        object.status.revision > 1 && shared('A'),
        object.spec.everyNode !== true && object.spec.scale === undefined && shared('S', 'Scale'),
        shared('e', 'Edit'),
        shared('R', 'Restart'),
        object.status.revision > 1 && shared('U', 'Undo'),
        shared('O', 'Stop'),
        remove,
      ];
    case 'Assignment':
      return [shared('s', 'Shell')];
    case 'Node':
      return [
        shared('e', 'Label'),
        shared('C', 'Cordon'),
        shared('D', 'Drain'),
        object.status.state === 'down' && remove,
      ];
    case 'Job':
      return [shared('r'), shared('c'), remove];
    case 'Run':
      return [shared('r', 'Run again'), shared('c')];
    case 'Setting':
      return [{ label: 'Set', key: 'e', run: () => editSetting(object) }, remove];
    case 'Secret':
      return [{ label: 'Set', key: 'e', run: () => editSecret(object) }, remove];
    case 'Certificate':
      return [
        object.spec.issuer === 'file' && { label: 'Replace', key: 'e', run: () => editCertificate(object) },
        remove,
      ];
    case 'Token':
      return [shared(deleteKey, 'Revoke')];
    default:
      return [object !== undefined && kindView(object.kind).remove !== undefined && remove];
  }
}
