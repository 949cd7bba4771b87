// The problem of data that no backup has.

import { groupBy } from '../../lib/group-by.ts';
import { appNameOf } from '../../model/apps.ts';
import { lacksTarget, noBackupLabel } from '../../model/volumes/unsaved-data.ts';
import { hasUndeclaredData } from '../apps/left-out.ts';
import type { World } from '../model/world.ts';
import { appsText } from './headline.ts';
import type { StatusProblem } from './status-problem.ts';

/** The `object` of this problem. */
export const unsavedObject = 'backuptargets';

/** The apps that write outside of volumes, without having said that they need no backup of that. */
export function appsWithLeftOutData(world: World): readonly string[] {
  const apps = groupBy([...world.services.values(), ...world.objects.Job.values()], appNameOf);
  return [...apps].flatMap(([name, members]) => (hasUndeclaredData(members) ? name : [])).sort();
}

export function unsavedDataProblem(world: World, isInsecure: boolean): StatusProblem | undefined {
  const [target] = world.objects.BackupTarget.keys();
  const ofVolumes = [...world.objects.Volume.values()].filter(lacksTarget).map(appNameOf);
  const apps = [
    ...new Set([...ofVolumes, ...(target === undefined ? appsWithLeftOutData(world) : [])]),
  ].sort();
  if (apps.length === 0) return undefined;
  const lock = isInsecure ? [{ command: 'orion cluster lock', note: 'a target needs secrets' }] : [];
  const command =
    target === undefined ? 'orion target add NAME REPOSITORY' : `orion target default ${target}`;
  return {
    object: unsavedObject,
    severity: 'warning',
    summary: `The data of ${appsText(apps)} has no backup`,
    detail: `The cluster has no ${target === undefined ? 'backup' : 'default'} target. A volume that needs no backup takes \`backup: off\`, and other data the label \`${noBackupLabel}\` on its service.`,
    apps,
    steps: [...lock, { command }],
  };
}
