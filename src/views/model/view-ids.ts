// The ids of views, as used in navigation, commands and the saved state.

import type { Collection } from '../../model/kinds.ts';

/** The views other than the list of each kind. */
export const otherViewIds = [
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
  'apps',
  'data',
  'top',
  'schedule',
] as const;

export type ViewId = (typeof otherViewIds)[number] | Collection;
