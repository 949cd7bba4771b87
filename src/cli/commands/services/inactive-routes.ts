// A start without a profile leaves the services of that profile running, as Compose does. Their routes must then stay, too.

import type { OrionClient } from '../../../client/index.ts';
import type { ManifestDraft } from '../../../importing/draft.ts';
import { writtenRoute } from '../../../model/manifest/routes.ts';
import { placeOfRoute } from '../../../model/network/route-names.ts';
import type { Route } from '../../../model/objects.ts';
import { listItems } from '../../connection/endpoints.ts';

export async function withInactiveRoutes(client: OrionClient, draft: ManifestDraft): Promise<ManifestDraft> {
  const { name, inactive = [], lists } = draft;
  if (inactive.length === 0) return draft;
  const listed = (lists?.['routes'] ?? []) as readonly Partial<Route['spec']>[];
  const taken = new Set(listed.map((one) => placeOfRoute({ path: '/', ...one })));
  const kept = (await listItems(client, 'routes'))
    .filter(({ metadata, status }) => metadata.owner === name && status.appliedWith?.length)
    .filter(({ spec }) => inactive.includes(spec.service ?? '') && !taken.has(placeOfRoute(spec)))
    .map(({ metadata, spec }) => writtenRoute({ name: metadata.name, spec }));
  return { ...draft, lists: { ...lists, routes: [...listed, ...kept] } };
}
