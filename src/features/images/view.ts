// The view of images.

import type { Image } from '../../model/objects.ts';
import type { ImageVariant } from '../../model/services/stored-image.ts';
import { ageColumn, nameColumn } from '../../views/kinds/columns.ts';
import type { KindView } from '../../views/kinds/kind-view.ts';
import { formatBytes } from '../../views/text.ts';

const sizeOf = (variants: readonly ImageVariant[]): string =>
  formatBytes(variants.flatMap(({ layers }) => layers).reduce((sum, { bytes }) => sum + bytes, 0));

const referenceOf = ({ spec }: Image): string => spec.reference ?? '(built)';

function variantText(variant: ImageVariant): string {
  const { arch, config, layers, builtOn, byDeveloper } = variant;
  return [
    `${arch}: ${config.digest.slice(0, 'sha256:'.length + 12)}`,
    `${sizeOf([variant])} in ${layers.length} ${layers.length === 1 ? 'layer' : 'layers'}`,
    ...(builtOn === undefined ? [] : [`built on ${builtOn}`]),
    ...(byDeveloper === undefined || builtOn !== undefined ? [] : ['pushed by a developer']),
  ].join(', ');
}

export const imageView: KindView<Image> = {
  page: {
    id: 'images',
    title: 'Images',
    aliases: ['image'],
    description: 'container images that the cluster stores',
  },
  area: 'Data',
  empty: 'no images: `orion image push IMAGE` adds one',
  columns: [
    nameColumn,
    { title: 'REFERENCE', cell: referenceOf },
    { title: 'ARCH', cell: ({ spec }) => spec.variants.map(({ arch }) => arch).join(',') },
    { title: 'SIZE', cell: ({ spec }) => sizeOf(spec.variants), leaves: 1 },
    ageColumn(),
  ],
  facts: (image) => [
    { title: 'Reference', value: referenceOf(image) },
    { title: 'Variants', value: image.spec.variants.map(variantText).join('\n') },
  ],
};
