// Decides which images the holders of volumes need for a failover. The node of a mirror counts as a holder.
//
// F1. A holder needs the images of all services that move with a volume: those of their current revisions, and of earlier ones that
//     still have a replica. A revision counts once it has run, because only that resolves its tag.
// F2. Only a trusted node gets the credentials of a registry, or an image that the cluster stores. No node gets anything else of a service.
// F3. Images are fetched by their digest. A pull of the tag would move it under the other services of the holder.

import { hash128 } from '../../lib/hash.ts';
import { agentSupports } from '../../model/capabilities.ts';
import type { Node, Service, Workload } from '../../model/objects.ts';
import type { RevisionRow } from '../../model/records.ts';
import { mayEntrust } from '../../model/security/node-trust.ts';
import { usedSecrets } from '../../model/security/secret-references.ts';
import { keptSecret } from '../../model/services/kept-values.ts';
import { isLive } from '../../model/services/replica.ts';
import { holdersOf } from '../../model/volumes/groups.ts';
import type { Assigned } from '../../protocol/agent/agent.ts';
import { builtImageName } from '../../server/state/apply/built-images.ts';
import { pinFor } from '../../server/state/apply/image-pin.ts';
import type { View } from '../../server/state/view.ts';
import { unitOf } from '../apps/control/units.ts';

export interface Prefetch {
  /** Changes whenever another attempt could have another result. */
  readonly key: string;
  readonly node: string;
  /** It never starts, and has only what selects its image. */
  readonly replica: Assigned;
}

export function planPrefetches(view: View): readonly Prefetch[] {
  const seen = new Set<string>();
  return [...view.services.values()].flatMap((service) => {
    if (service.spec.volumes === undefined || seen.has(service.metadata.name)) return [];
    const unit = unitOf(service, view);
    for (const { metadata } of unit.members) seen.add(metadata.name);
    const rows = unit.members.flatMap((member) => revisionsInUse(view, member));
    const mirrors = unit.volumes.flatMap(({ status }) => status.mirror?.node ?? []);
    return [...new Set([...mirrors, ...holdersOf(unit)])]
      .flatMap((name) => view.nodes.get(name) ?? [])
      .filter((node) => agentSupports(node, 'level4') && node.status.runtimes?.includes('container'))
      .flatMap((node) => rows.flatMap((row) => prefetchOf(view, row, node) ?? []));
  });
}

/** F1. */
function revisionsInUse(view: View, { metadata: { name, uid }, status }: Service): readonly RevisionRow[] {
  const live = view.assignmentsOfService(name).filter(isLive);
  const used = new Set([status.revision, ...live.map(({ spec }) => spec.revision)]);
  return view.revisionsOf(name).filter((row) => row.serviceUid === uid && used.has(row.revision));
}

function prefetchOf(
  view: View,
  row: RevisionRow,
  { metadata: { name: node }, status }: Node,
): Prefetch | undefined {
  const { spec, image } = row;
  if (image === undefined) return undefined; // F1
  const variants = row.pushed ?? view.table('image').get(builtImageName(spec) ?? '')?.spec.variants;
  const storedImage = variants?.find(({ arch }) => arch === status.arch);
  const isPulled =
    (variants ?? spec.dockerfile) === undefined &&
    image.digests.length > 0 &&
    spec.container?.pull !== 'never';
  if (storedImage === undefined && !isPulled) return undefined;
  const credentials = isPulled ? spec.container?.credentials : undefined;
  if ((storedImage ?? credentials) !== undefined && !mayEntrust(view, node)) return undefined; // F2
  const { pin = { id: image.id, digests: image.digests } } = pinFor(row, node); // F3
  const replica: Assigned = {
    ...imageReplicaOf(view, row, image.id, isPulled),
    ...(storedImage === undefined ? { pin } : { storedImage }),
  };
  const key = JSON.stringify([
    node,
    replica.workload.image,
    image.id,
    replica.workload.usedSecrets?.versions,
  ]);
  return { key, node, replica };
}

/** F2. A replica that never starts, and has only what selects the image of `row`. `key` tells it from others on its node. */
export const imageReplicaOf = (view: View, row: RevisionRow, key: string, isPulled = true): Assigned => ({
  assignmentId: `prefetch.${hash128(key)}`, // No real assignment has a dot in its name.
  service: row.service,
  index: 0,
  revision: row.revision,
  desired: 'running',
  workload: bareWorkload(view, row, isPulled ? row.spec.container?.credentials : undefined),
});

function bareWorkload(view: View, { spec, kept }: RevisionRow, credentials: string | undefined): Workload {
  const { runtime, resources, restart, stop } = spec;
  const secret =
    credentials && (keptSecret(kept, credentials) ?? view.table('secret').get(credentials)?.spec);
  const container = secret ? { credentials } : {};
  return {
    runtime,
    image: builtImageName(spec) ?? spec.image,
    container,
    ...(secret && {
      usedSecrets: usedSecrets(
        { container },
        () => '',
        () => secret,
      ),
    }),
    path: '',
    args: [],
    env: {},
    ports: [],
    resources,
    restart,
    stop,
  };
}
