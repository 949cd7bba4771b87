// Reads what guards the data of an app, for `orion start` and `orion why`: its backups, and its stop without a quorum.

import type { OrionClient } from '../../../client/index.ts';
import { appNameOf } from '../../../model/apps.ts';
import type { Service, Volume } from '../../../model/objects.ts';
import { groupsOf } from '../../../model/volumes/groups.ts';
import { automaticFailoverOf, reliesOnCopy } from '../../../model/volumes/policy.ts';
import { sparedUsersOf } from '../../../model/volumes/spared.ts';
import type { AppView } from '../../../protocol/api/apps.ts';
import { type BackupLine, backupLine } from '../../../views/apps/backup-line.ts';
import { fencingText } from '../../../views/explain/quorum.ts';
import { listItems } from '../../connection/endpoints.ts';

export interface Safeguards {
  readonly backup: BackupLine | undefined;
  readonly fence: string | undefined;
}

export async function readSafeguards(client: OrionClient, app: AppView): Promise<Safeguards> {
  const { name } = app.metadata;
  const [services, volumes, targets] = await Promise.all([
    listItems(client, 'services'),
    listItems(client, 'volumes'),
    listItems(client, 'backuptargets'),
  ]);
  const members = services.filter((one) => appNameOf(one) === name);
  return {
    backup: backupLine(app, { members, volumes, targets }),
    fence: isFenced(name, services, volumes) ? `note: ${fencingText(`${name} stops`)}` : undefined,
  };
}

/** Whether a member of `app` stops without a leader, now or once the cluster is large enough for its automatic failover. */
const isFenced = (app: string, services: readonly Service[], volumes: readonly Volume[]): boolean =>
  groupsOf({ services: () => services, volumes: () => volumes, jobs: () => [] }).some(
    (group) =>
      automaticFailoverOf(group.volumes) !== undefined &&
      group.volumes.some(reliesOnCopy) &&
      group.users.some((one) => appNameOf(one) === app && !sparedUsersOf(group).includes(one.metadata.name)),
  );
