// The writes that the user's role allows on an object: one list for buttons, shortcuts and the palette. Keys, questions and effects are
// those of the terminal UI.

import { collectionOf, type ObjectKind } from '../../src/model/kinds.ts';
import { actions } from '../../src/views/model/actions.ts';
import { span } from '../../src/views/model/cells.ts';
import { objectOf, type Ref, refText } from '../../src/views/model/refs.ts';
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
    case 'Route':
      return [remove];
    case 'Setting':
      return [{ label: 'Set', key: 'e', run: () => editSetting(object) }, remove];
    case 'Secret':
      return [
        { label: 'Set', key: 'e', run: () => editSecret(object) },
        deletion('Delete', object.kind, ref, 'its value is lost for good'),
      ];
    case 'Certificate':
      return [
        object.spec.issuer === 'file' && { label: 'Replace', key: 'e', run: () => editCertificate(object) },
        deletion('Delete', object.kind, ref, `proxies stop using it for ${object.spec.hosts.join(', ')}`),
      ];
    case 'Token':
      return [deletion('Revoke', object.kind, ref, 'every user and program that has it loses access')];
    default:
      return [];
  }
}

function deletion(label: string, kind: ObjectKind, ref: Ref, effect: string): Command {
  const question = {
    title: `${label} ${kind.toLowerCase()}`,
    lines: [span(`${refText(ref)}: ${effect}`)],
    writes: [{ kind: 'delete', collection: collectionOf(kind), name: ref.name }],
  } as const;
  return { label, key: deleteKey, run: () => settle({ kind: 'ask', question }) };
}
