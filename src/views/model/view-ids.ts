// Names of the views: what places, memory and commands call them by.

import { type Collection, firstKinds, kinds, type ObjectKind } from '../../model/kinds.ts';

/** What the screen hears of. Peers of the first release know only the first kinds. */
export const shownKinds: readonly ObjectKind[] = [...firstKinds, 'Route', 'Job', 'Run', 'Plugin'];

/** Beside the lists, of which each kind of objects has one. */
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
