// Resolves `image` to the images that the cluster stores (src/features/images/).
// S1. A pushed image takes precedence over registries.
// S2. A revision copies the variants when it begins, so it outlives later pushes and the deletion of the image.

import type { Assignment, Image, Job, Service } from '../../../model/objects.ts';
import { pushedImageName } from '../../../model/services/image-name.ts';
import type { ImageVariant } from '../../../model/services/stored-image.ts';
import type { Overlay } from '../overlay.ts';

type Variants = readonly ImageVariant[] | undefined;

/** A pushed image takes precedence over registries (S1). */
export function findPushed(overlay: Overlay, image: string | undefined): Image | undefined {
  if (image === undefined) return undefined;
  const reference = pushedImageName(image);
  return overlay.images().find(({ spec }) => spec.reference === reference);
}

/** Creates the image if needed, and adds or replaces one architecture. */
export function putVariant(
  overlay: Overlay,
  {
    name,
    labels = {},
    reference,
  }: { readonly name: string; readonly labels?: Image['metadata']['labels']; readonly reference?: string },
  variant: ImageVariant,
): Image {
  const existing = overlay.get('image', name);
  const others = existing?.spec.variants.filter(({ arch }) => arch !== variant.arch) ?? [];
  const variants = [...others, variant].toSorted((a, b) => (a.arch < b.arch ? -1 : 1));
  const image: Image = {
    kind: 'Image',
    metadata: existing?.metadata ?? overlay.metadata({ name, labels }),
    spec: { ...(reference !== undefined && { reference }), variants },
    status: {},
  };
  overlay.put('image', image);
  return image;
}

export function storedImageFor(
  overlay: Overlay,
  variants: Variants,
  node: string,
): Pick<Assignment['spec'], 'storedImage'> {
  const storedImage = variants?.find(({ arch }) => arch === overlay.get('node', node)?.status.arch);
  return storedImage === undefined ? {} : { storedImage };
}

/** `status` with what placement and authorization need to know about `variants`. */
export function withPushed<T extends (Service | Job)['status']>(status: T, variants: Variants): T {
  const pushedImage = variants && {
    architectures: variants.map(({ arch }) => arch),
    ...(variants.some(({ byDeveloper }) => byDeveloper) && { byDeveloper: true }),
  };
  const changed: T = { ...status, pushedImage };
  if (pushedImage === undefined) delete changed.pushedImage;
  return changed;
}
