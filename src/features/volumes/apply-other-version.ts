// Remembers that a restore has put the data of one version under another, so that `orion why` can explain a failure that follows.

import type { Volume } from '../../model/objects.ts';
import { registryDigestsOf } from '../../model/services/same-image.ts';
import type { OtherVersionRequest } from '../../model/volumes/operation-commands.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { withField } from '../../server/state/with-field.ts';

/** Adds `request` to the restore `id`, which has just begun, with the images that its services have now. */
export function planOtherVersion(overlay: Overlay, id: string, request: OtherVersionRequest): void {
  const services = request.services.map((name) => {
    const pin = overlay.revisionsOf(name).at(-1)?.image;
    // The id differs on a node of another architecture.
    const image = pin && (registryDigestsOf(pin)[0]?.replace(/^.*@/, '') ?? pin.id);
    return { name, ...(image !== undefined && { image }) };
  });
  const otherVersion = { ...request, services, time: overlay.time };
  for (const volume of overlay.volumes()) {
    const { operation } = volume.status;
    if (operation?.id !== id) continue;
    overlay.put('volume', {
      ...volume,
      status: { ...volume.status, operation: { ...operation, otherVersion } },
    });
  }
}

/** `volume` as the commit of its operation leaves it. A move keeps the data, and so what is known about it. */
export function withOtherVersion(volume: Volume): Volume {
  const { operation, otherVersion } = volume.status;
  if (operation?.kind === 'move' || operation?.otherVersion === otherVersion) return volume;
  return { ...volume, status: withField(volume.status, 'otherVersion', operation?.otherVersion) };
}
