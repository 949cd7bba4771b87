// Where a volume is, for the lists of an app's data in both UIs.

import type { Volume } from '../../model/objects.ts';
import { type Span, span } from '../model/cells.ts';
import { formatBytes } from '../text.ts';

/** `1.2Gi on pi-1`, in red while it is unavailable. */
export function volumePlaceOf({ status: { node, sizeBytes, outage } }: Volume): Span {
  if (node === undefined) return span('Not created yet', 'dim');
  const size = sizeBytes === undefined ? 'Stored' : formatBytes(sizeBytes);
  return span(`${size} on ${node}`, outage === undefined ? 'dim' : 'bad');
}
