// The stored images that peers and nodes must keep, and the pulled ones that an agent may remove.

import type { Service } from '../../model/objects.ts';
import type { RevisionRow } from '../../model/records.ts';
import { fullImageName } from '../../model/services/image-name.ts';
import type { ImageId } from '../../model/services/image-pin.ts';
import { engineNameOf, type StoredImage } from '../../model/services/stored-image.ts';
import { activeUpdate, partsOfImage } from '../../model/services/updates.ts';
import { versionChangesOf } from '../../model/volumes/version-changes.ts';
import type { NamedImage } from '../../protocol/agent/replicas.ts';
import type { View } from './view.ts';

/** Selects the revisions of a service whose images are needed. */
type Selection = (service: Service) => readonly RevisionRow[];

const allRevisionsIn =
  (view: View): Selection =>
  ({ metadata }) =>
    view.revisionsOf(metadata.name);

/** Those of Image objects, kept revisions and replicas, with repetitions. */
export function* usedImages(
  view: View,
  revisionsOf: Selection = allRevisionsIn(view),
): Generator<StoredImage, void, undefined> {
  for (const { spec } of view.table('image').values()) yield* spec.variants;
  for (const service of view.services.values())
    for (const { pushed = [] } of revisionsOf(service)) yield* pushed;
  for (const { spec } of view.assignments.values())
    if (spec.storedImage !== undefined) yield spec.storedImage;
}

/** The ids of those that no service, kept revision, job, replica, update or restore names or is pinned to, on any node: services move. */
export function unusedImages(
  view: View,
  images: readonly NamedImage[],
  revisionsOf: Selection = allRevisionsIn(view),
): string[] {
  const needed = new Set<string>();
  const keep = (name: string | undefined, pin?: ImageId): void => {
    if (name !== undefined) needed.add(fullImageName(name));
    if (pin !== undefined) for (const one of [pin.id, ...pin.digests.map(fullImageName)]) needed.add(one);
  };
  for (const service of view.services.values()) {
    keep(service.spec.image);
    const next = activeUpdate(service)?.image;
    if (next !== undefined) keep(`${partsOfImage(next).name}@${partsOfImage(next).digest}`);
    for (const revision of revisionsOf(service)) {
      keep(revision.spec.image, revision.image);
      for (const id of Object.values(revision.image?.nodes ?? {})) needed.add(id);
    }
  }
  for (const { spec, status } of view.table('job').values()) keep(spec.image, status.lastImage);
  for (const { spec, status } of view.assignments.values())
    keep(spec.workload.image, status.image ?? spec.pin);
  for (const { image } of versionChangesOf([...view.table('volume').values()])) keep(undefined, image);
  for (const image of usedImages(view, revisionsOf)) needed.add(image.config.digest).add(engineNameOf(image));
  return images.filter(({ id, names }) => ![id, ...names].some((one) => needed.has(one))).map(({ id }) => id);
}
