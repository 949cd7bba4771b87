// Which services and jobs `orion start` may replace for an imported file. An equal owner is not enough: the owner
// defaults to the name of the directory, and many directories are called `docker`.

import type { OrionClient } from '../../../client/index.ts';
import type { ManifestDraft } from '../../../importing/draft.ts';
import { OrionError } from '../../../lib/errors.ts';
import type { Job, Service } from '../../../model/objects.ts';
import { isImportedFrom, isStartedFrom } from '../../../project/detect/origin.ts';
import { listItems } from '../../connection/endpoints.ts';
import { objectName } from '../../kinds.ts';

export async function programsIn(client: OrionClient): Promise<readonly (Service | Job)[]> {
  const [services, jobs] = await Promise.all([client.listAll('services'), listItems(client, 'jobs')]);
  return [...services.items, ...jobs];
}

export const ownerOf = ({ metadata }: Pick<Service, 'metadata'>): string => metadata.owner ?? metadata.name;

export const isListed = (draft: ManifestDraft, { kind, metadata }: Service | Job): boolean =>
  (kind === 'Job' ? (draft.jobs ?? []) : draft.services).some(({ name }) => name === metadata.name);

/** Throws `CONFLICT` if `draft` would take the names, and so the data, of another project. `isNamed`: `--name` was given. */
export async function assertSameProject(
  client: OrionClient,
  draft: ManifestDraft,
  { programs, isNamed }: { readonly programs: readonly (Service | Job)[]; readonly isNamed: boolean },
): Promise<void> {
  for (const one of programs) {
    const isOwned = ownerOf(one) === draft.name;
    const isSame =
      isImportedFrom(one, draft.directory) || (!isListed(draft, one) && isStartedFrom(one, draft.directory));
    if (isOwned ? isNamed || isSame : !isListed(draft, one)) continue;
    const where = draft.together || !isListed(draft, one) ? 'with --name' : 'in the file';
    const replace = isOwned ? `, or take over that project and its data with --name ${draft.name}` : '';
    const origin = await (await import('./kept-compose.ts')).readOrigin(client, ownerOf(one));
    const from = origin === undefined ? 'was not started' : `was started from ${origin}, not`;
    const message = `${objectName(one.kind, one.metadata.name)} exists, and ${from} from ${draft.directory}: choose another name ${where}${replace}`;
    throw new OrionError('CONFLICT', message);
  }
}
