// The ids of views, as used in navigation, commands and the saved state.

import { type Collection, objectKinds, kinds, type ObjectKind } from '../../model/kinds.ts';
import { kindView } from '../kinds/list.ts';

/** The kinds that the terminal UI watches: those that every role may read. */
export const shownKinds: readonly ObjectKind[] = objectKinds.filter(
  (kind) => kindView(kind).role === undefined,
);

/** The views other than the list of each kind. */
const otherIds = [
  'pulse',
  'raft',
  'timeline',
  'xray',
  'help',
  'logs',
  'describe',
  'yaml',
  'why',
  'revisions',
  'plan',
  'top',
  'schedule',
] as const;

export type ViewId = (typeof otherIds)[number] | Collection;

const viewIds: readonly ViewId[] = [...otherIds, ...shownKinds.map((kind) => kinds[kind].plural)];

export const isViewId = (text: string): text is ViewId => viewIds.some((id) => id === text);
