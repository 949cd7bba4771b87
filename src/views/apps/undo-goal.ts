// Data goes back only for a whole app. This translates the undo of a service into that of its app, for the CLI and the UIs.

import type { OrionClient } from '../../client/client.ts';
import { OrionError } from '../../lib/errors.ts';
import { appNameOf } from '../../model/apps.ts';
import { appRevisionWith, undoTarget } from '../../model/services/undo-target.ts';

export interface AppGoal {
  readonly app: string;
  /** A revision of the app. Undefined: the one before its last change. */
  readonly revision: number | undefined;
}

export const keptDataText =
  'The data stays as it is. The earlier version may not read what a newer one has migrated.';

/** `wanted`: a revision of `service`, by default the previous one. Throws NOT_FOUND if that is not kept. */
export async function appGoalOf(
  client: OrionClient,
  service: string,
  wanted: number | undefined,
): Promise<AppGoal> {
  const app = appNameOf(await client.get('services', service));
  const own = (await client.revisions(service)).items.toReversed();
  const target = undoTarget(own, wanted);
  if (target === undefined)
    throw new OrionError('NOT_FOUND', `That revision is not kept: see \`orion rollout history ${service}\`.`);
  const members = (await client.listAll('services')).items.filter((one) => appNameOf(one) === app);
  const lists = await Promise.all(members.map(({ metadata }) => client.revisions(metadata.name)));
  return {
    app,
    revision: appRevisionWith(
      target,
      own,
      lists.flatMap(({ items }) => items),
    ),
  };
}
