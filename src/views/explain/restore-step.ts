// What a user should do about a service that fails on restored data of another version.

import { appNameOf } from '../../model/apps.ts';
import type { Service } from '../../model/objects.ts';
import { isSameImage } from '../../model/services/same-image.ts';
import type { WhyObjects } from './why.ts';

/** A much later failure has another cause, and repeating the restore would set aside all that was written since. */
const suspectedMs = 7 * 24 * 3_600_000;

/** Undefined unless a recent restore has brought `service` the data of another version, and it still has the image of that time. */
export function stepAfterRestore(
  service: Service,
  { volumes = [], assignments, wallMs }: WhyObjects,
): string | undefined {
  const { metadata, status } = service;
  const pins = assignments
    .filter(({ spec }) => spec.serviceUid === metadata.uid && spec.revision === status.revision)
    .flatMap(({ spec }) => spec.pin ?? []);
  const restore = volumes
    .flatMap((volume) => volume.status.otherVersion ?? [])
    .filter(({ time }) => wallMs - Date.parse(time) < suspectedMs)
    .find(({ services }) =>
      services.some(
        ({ name, image }) =>
          name === metadata.name &&
          (image === undefined || pins.every((pin) => isSameImage(pin, { id: image, digests: [] }))),
      ),
    );
  if (restore === undefined) return undefined;
  const app = `app/${appNameOf(service)}`;
  const cause = `The restore of ${restore.time} has brought the data of another version, which this one may be unable to read.`;
  return restore.entry === undefined
    ? `${cause} Deploy that version, or restore the replaced data, which \`orion volume history ${app}\` lists.`
    : `${cause} \`orion volume restore ${app} --at ${restore.entry} --with-version\` restores that data with its version, and moves the present data to the history.`;
}
