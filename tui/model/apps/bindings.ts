// The keys that open a view about an app. Those of its actions are in src/views/apps/actions.ts.

import type { ViewId } from '../../../src/views/model/view-ids.ts';

/** The same keys as on a service. */
export const appViewKeys = [
  {
    key: 'w',
    hint: 'why',
    view: 'why',
    description: 'explain why it fails, or would not survive its machine',
  },
  { key: 'l', hint: 'logs', view: 'logs', description: 'show the logs of all its services, merged' },
  { key: 'd', hint: 'describe', view: 'describe', description: 'show its URLs, services, data and events' },
  { key: 'v', hint: 'history', view: 'revisions', description: 'list its changes' },
  { key: 't', hint: 'top', view: 'top', description: 'show the resource usage of its replicas' },
  { key: 'y', hint: 'yaml', view: 'yaml', description: 'show the app as the API returns it' },
] as const satisfies readonly { key: string; hint: string; view: ViewId; description: string }[];

export const appMenuKey = 'x';

/** The keys of lazydocker for restart, logs and shell. */
export const appKeyAliases: Readonly<Record<string, string>> = { r: 'R', m: 'l', E: 's' };
