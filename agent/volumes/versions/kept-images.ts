// Finds the images that have run on the data which this node keeps. That data can outlast its revision, which
// is all that the leader knows.

import type { ImageId } from '../../../src/model/services/image-pin.ts';
import { parseRecord } from '../../../src/model/volumes/versions.ts';
import type { VolumeReconciler } from '../orders/reconciler.ts';

export const imagesOfKeptData = (reconciler: VolumeReconciler): readonly ImageId[] =>
  [...reconciler.keptVersions()]
    .flatMap((id) => parseRecord(reconciler.layout.versions.read(id) ?? '')?.members ?? [])
    .flatMap(({ image }) => image ?? []);
