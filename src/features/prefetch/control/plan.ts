// Decides which nodes need which images for a failover. These **standbys** are the holders and the mirror of a unit's volumes, or for a
// unit without copies, some other nodes on which it fits.
//
// F1. A standby needs the images of all services of the unit: those of their current revisions, and of earlier ones that
//     still have a replica. A revision counts once it has run, because only that resolves its tag.
// F2. Only a trusted node gets the credentials of a registry, or an image that the cluster stores. No node gets anything else of a service.
// F3. Images are fetched by their digest. A pull of the tag would move it under the other services of the standby.

import { hash128 } from '../../../lib/hash.ts';
import type { Node, Service, Workload } from '../../../model/objects.ts';
import type { RevisionRow } from '../../../model/records.ts';
import { mayEntrust } from '../../../model/security/node-trust.ts';
import { usedSecrets } from '../../../model/security/secret-references.ts';
import { activeBindings } from '../../../model/services/binding.ts';
import { keptSecret } from '../../../model/services/kept-values.ts';
import { prefetchOn } from '../../../model/services/prefetched.ts';
import { isLive } from '../../../model/services/replica.ts';
import { holdersOf } from '../../../model/volumes/groups.ts';
import type { Assigned } from '../../../protocol/agent/agent.ts';
import { builtImageName } from '../../../server/state/apply/built-images.ts';
import { pinFor } from '../../../server/state/apply/image-pin.ts';
import { exactImageFor } from '../../../server/state/later-images.ts';
import { rowsOf } from '../../../server/state/rows.ts';
import type { View } from '../../../server/state/view.ts';
import { fitsOn, openNodes } from '../../apps/control/misfits.ts';
import { nodesOf, type Unit, unitOf } from '../../apps/control/units.ts';
import { isCopied } from '../../volumes/control/copies.ts';
import { prefetchLimits } from '../limits.ts';

export interface Prefetch {
  /** Changes whenever another attempt could have another result. */
  readonly key: string;
  readonly node: string;
  /** The id of the image. */
  readonly image: string;
  /** It never starts, and has only what selects its image. */
  readonly replica: Assigned;
}

/** What selects the image of a revision, apart from its pin. */
export type ImageSource = Pick<RevisionRow, 'service' | 'revision' | 'spec' | 'kept' | 'pushed'>;

export function planPrefetches(view: View): readonly Prefetch[] {
  const seen = new Set<string>();
  const open = openNodes({ view });
  return [...view.services.values()].flatMap((service) => {
    if (service.spec.runtime !== 'container' || seen.has(service.metadata.name)) return [];
    const unit = unitOf(service, view);
    for (const { metadata } of unit.members) seen.add(metadata.name);
    return prefetchesOf(view, unit, open);
  });
}

/** `open`: the nodes that take replicas. */
export function prefetchesOf(view: View, unit: Unit, open: readonly string[]): readonly Prefetch[] {
  const rows = unit.members.flatMap((member) => revisionsInUse(view, member));
  if (!rows.some((row) => isFromRegistry(view, row) || variantsOf(view, row) !== undefined)) return [];
  const on = (name: string): readonly Prefetch[] => {
    const node = view.nodes.get(name);
    if (node?.status.runtimes?.includes('container') !== true) return [];
    return rows.flatMap((row) => prefetchOf(view, row, node) ?? []);
  };
  const mirrors = unit.volumes.flatMap(({ status }) => status.mirror?.node ?? []);
  if (mirrors.length > 0 || unit.volumes.some(isCopied))
    return [...new Set([...mirrors, ...holdersOf(unit)])].flatMap(on);
  const isSuitable = (name: string): boolean =>
    !rows.some((row) => lacksTrust(view, row, name)) && on(name).length > 0 && fitsOn(unit, name, { view });
  return chooseStandbys(view, unit, open, isSuitable).flatMap(on);
}

/**
 * For a unit without copies. It keeps the standbys that it has. One has the most memory, since few units declare what they need. The others
 * follow from its name, so that units spread over the nodes.
 */
function chooseStandbys(
  view: View,
  unit: Unit,
  open: readonly string[],
  isSuitable: (node: string) => boolean,
): readonly string[] {
  const { members } = unit;
  if (members.some((member) => activeBindings(member).length > 0)) return []; // It cannot leave its node.
  const homes = nodesOf(unit);
  const known = new Set(
    members.flatMap(({ status }) => status.prefetched?.nodes ?? []).map(({ name }) => name),
  );
  const standbys = open.filter((node) => known.has(node) && !homes.includes(node) && isSuitable(node));
  const failed = standbys.filter((node) => members.some((one) => prefetchOn(one, node)?.error !== undefined));
  const { nodesWithImage, replacedNodesMax } = prefetchLimits;
  const wanted = nodesWithImage - homes.length + Math.min(failed.length, replacedNodesMax);
  const start = Number.parseInt(hash128(members[0]?.metadata.name ?? '').slice(0, 8), 16) % open.length;
  const others = [...open.slice(start), ...open.slice(0, start)].filter(
    (node) => !known.has(node) && !homes.includes(node),
  );
  const memoryOf = (node: string): number => view.nodes.get(node)?.status.capacity.memory ?? 0;
  const largest = others
    .filter((node) => wanted > 0 && standbys.every((one) => memoryOf(one) < memoryOf(node)))
    .sort((a, b) => memoryOf(b) - memoryOf(a))
    .find(isSuitable);
  if (largest !== undefined) standbys.push(largest);
  for (const node of others) {
    if (standbys.length >= wanted) break;
    if (node !== largest && isSuitable(node)) standbys.push(node);
  }
  return standbys;
}

export const variantsOf = (view: View, { pushed, spec }: ImageSource): RevisionRow['pushed'] =>
  pushed ?? view.table('image').get(builtImageName(spec) ?? '')?.spec.variants;

/** False until the revision has run. */
export const isFromRegistry = (view: View, row: RevisionRow): boolean =>
  (variantsOf(view, row) ?? row.spec.dockerfile) === undefined &&
  (row.image?.digests.length ?? 0) > 0 &&
  row.spec.container?.pull !== 'never';

/** F2. Whether the image needs credentials that `node` may not get. */
export const lacksTrust = (view: View, row: RevisionRow, node: string): boolean =>
  row.spec.container?.credentials !== undefined && isFromRegistry(view, row) && !mayEntrust(view, node);

/** The current revision, and earlier ones that still have a replica (F1). */
function revisionsInUse(view: View, { metadata: { name, uid }, status }: Service): readonly RevisionRow[] {
  const live = view.assignmentsOfService(name).filter(isLive);
  const used = new Set([status.revision, ...live.map(({ spec }) => spec.revision)]);
  return view.revisionsOf(name).filter((row) => row.serviceUid === uid && used.has(row.revision));
}

function prefetchOf(view: View, row: RevisionRow, standby: Node): Prefetch | undefined {
  const [node, { status }, { image }] = [standby.metadata.name, standby, row];
  if (image === undefined) return undefined; // F1
  const storedImage = variantsOf(view, row)?.find(({ arch }) => arch === status.arch);
  const isPulled = isFromRegistry(view, row);
  if (storedImage === undefined && !isPulled) return undefined;
  if (isPulled ? lacksTrust(view, row, node) : !mayEntrust(view, node)) return undefined; // F2
  const { pin = { id: image.id, digests: image.digests } } = pinFor(row, node); // F3
  const service = view.services.get(row.service);
  const replica: Assigned = {
    ...imageReplicaOf(view, row, image.id, isPulled),
    ...(storedImage === undefined
      ? { pin, ...(service && exactImageFor(service, rowsOf(view))) }
      : { storedImage }),
  };
  const key = JSON.stringify([
    node,
    row.serviceUid,
    row.service,
    row.revision,
    image.id,
    replica.needsExactImage,
    replica.workload.usedSecrets?.versions,
  ]);
  return { key, node, image: image.id, replica };
}

/** F2. A replica that never starts, and has only what selects the image of `row`. `key` tells it from others on its node. */
export const imageReplicaOf = (view: View, row: ImageSource, key: string, isPulled = true): Assigned => ({
  assignmentId: `prefetch.${hash128(key)}`, // No real assignment has a dot in its name.
  service: row.service,
  index: 0,
  revision: row.revision,
  desired: 'running',
  workload: bareWorkload(view, row, isPulled ? row.spec.container?.credentials : undefined),
});

function bareWorkload(view: View, { spec, kept }: ImageSource, credentials: string | undefined): Workload {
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
