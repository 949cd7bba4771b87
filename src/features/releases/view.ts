// The view of releases.

import type { Release } from '../../model/objects.ts';
import { ageColumn, nameColumn } from '../../views/kinds/columns.ts';
import type { KindView } from '../../views/kinds/kind-view.ts';
import { formatBytes } from '../../views/text.ts';

export const releaseView: KindView<Release> = {
  page: {
    id: 'releases',
    title: 'Releases',
    aliases: ['release'],
    description: 'builds of orion for installing and upgrading machines',
  },
  area: 'Machines',
  empty: 'no releases: `orion release upload FILE` adds one',
  columns: [
    nameColumn,
    { title: 'BUILD', cell: ({ spec }) => spec.build },
    { title: 'ARCH', cell: ({ spec }) => spec.arch },
    { title: 'NODE', cell: ({ spec }) => spec.node, leaves: 2 },
    { title: 'SIZE', cell: ({ spec }) => formatBytes(spec.bytes), leaves: 1 },
    ageColumn(),
  ],
  facts: ({ spec }) => [
    { title: 'Build', value: spec.build },
    { title: 'Architecture', value: spec.arch },
    { title: 'Feature level', value: String(spec.level) },
    { title: 'Node', value: spec.node },
    { title: 'Size', value: formatBytes(spec.bytes) },
    { title: 'Digest', value: spec.digest },
  ],
};
