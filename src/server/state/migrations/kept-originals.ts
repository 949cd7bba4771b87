// Marks the services of apps that an earlier release has adopted or converted. It has promised to keep their original containers.

import { keepsOriginalsAnnotation } from '../../../model/services/compose-names.ts';
import { volumeNamesOf } from '../../../model/services/volumes.ts';
import { adoptedLabel } from '../../../model/volumes/conversion.ts';
import type { Overlay } from '../overlay.ts';

export function keepOriginals(overlay: Overlay): void {
  for (const service of overlay.services()) {
    const { metadata, spec } = service;
    const isConverted = (name: string): boolean => overlay.get('volume', name)?.status.original !== undefined;
    if (!(adoptedLabel in metadata.labels) && !volumeNamesOf(spec).some(isConverted)) continue;
    const annotations = { ...metadata.annotations, [keepsOriginalsAnnotation]: 'true' };
    overlay.put('service', { ...service, metadata: { ...metadata, annotations } });
  }
}
