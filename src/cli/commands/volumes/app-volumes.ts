// Resolves the app that a volume command names, and finds the groups of its volumes.

import type { OrionClient } from '../../../client/index.ts';
import { isOrionError, OrionError } from '../../../lib/errors.ts';
import { type AppMember, membersOf } from '../../../model/apps.ts';
import type { Volume } from '../../../model/objects.ts';
import { activeBindings } from '../../../model/services/binding.ts';
import { volumeGroupsOfApp } from '../../../model/volumes/app-volumes.ts';
import { leftOutNames } from '../../../views/apps/left-out.ts';
import { listed } from '../../../views/apps/survival.ts';
import { appNameIn, findApp } from '../../apps.ts';
import { listItems } from '../../connection/endpoints.ts';
import { findObject } from '../inspect/observe.ts';

export interface AppVolumes {
  readonly name: string;
  /** At least one. */
  readonly volumes: readonly Volume[];
  readonly members: readonly AppMember[];
}

/** Undefined if `word` is not an app. Throws `NOT_FOUND` for an app without volumes, with a hint for the command `verb`. */
export async function findAppVolumes(
  client: OrionClient,
  word: string,
  verb: string,
): Promise<AppVolumes | undefined> {
  const name = appNameIn(word) ?? word;
  if (/[ /]/.test(name)) return undefined;
  if (name === word && (await findObject(client, 'volumes', name)) !== undefined) return undefined;
  const all = await listItems(client, 'volumes');
  // An app may have no services yet, or none any more.
  const isOwner = all.some(({ metadata, status }) => metadata.owner === name && status.usedBy.length === 0);
  const app = await findApp(client, word, ['Volume']).catch((error: unknown) => {
    if (!isOwner || !isOrionError(error, 'NOT_FOUND')) throw error;
  });
  const members = app === undefined ? [] : membersOf(app);
  const volumes = volumeGroupsOfApp(name, members, all)?.flat();
  if (volumes?.length === 0)
    throw new OrionError('NOT_FOUND', `app/${name} has no volumes. ${withoutVolumes(name, members, verb)}`);
  return volumes && { name, volumes, members };
}

/** The hint for `orion volume VERB` on an app without volumes. */
function withoutVolumes(app: string, members: readonly AppMember[], verb: string): string {
  const services = members.filter((one) => one.kind === 'Service');
  const [binding] = services.flatMap((one) => activeBindings(one));
  if (binding !== undefined)
    return `Its data is on ${binding.node}, where orion neither copies nor backs it up: start its Compose file with --protect, or mount volumes in its manifest.`;
  if (verb === 'failover')
    return `When its node is down, it starts on another one that can run it: see \`orion why app/${app}\`.`;
  if (verb === 'move')
    return 'It runs on any node that fits: set `placement` in its manifest, or drain its node.';
  const leftOut = leftOutNames(members);
  if (leftOut.length > 0) return `Its data is in ${listed(leftOut, 'and')}, which orion does not back up.`;
  return 'It keeps no data, and the backups of the cluster have its configuration: see `orion get backups`.';
}
