// Updates `device` and `mirror` in the status of a synchronous volume, for the commands that give it other
// data or another mirror. The rules are in src/model/volumes/mirrors.ts.

import type { Volume } from '../../../model/objects.ts';
import { currentMirrorOf, obstacleToImages } from '../../../model/volumes/mirrors.ts';
import type { Device } from '../../../model/volumes/status-schema.ts';
import type { Overlay } from '../../../server/state/overlay.ts';

type Status = Volume['status'];

export const withoutDevice = ({ device: _device, mirror: _mirror, ...status }: Status): Status => status;

/**
 * The status with a new device and no mirror yet, for data that no mirror has. With `keepsEarlier`, nodes
 * keep their images of earlier epochs, since the former owner may not have kept the data that this replaces.
 */
export function withNewDevice(overlay: Overlay, volume: Volume, keepsEarlier = false): Status {
  const { spec, status } = volume;
  const node = overlay.get('node', status.node ?? '');
  if (spec.sync !== true || node === undefined || obstacleToImages(node, [volume], overlay) !== undefined)
    return withoutDevice(status);
  const { index, clusterId, time } = overlay;
  const keepsBefore = keepsEarlier || status.device === undefined ? status.epoch : status.device.keepsBefore;
  const device: Device = {
    id: `${clusterId.slice(0, 16)}-${index.toString(36)}`,
    since: status.epoch,
    link: index,
    pair: index,
    ...(keepsBefore !== undefined && { keepsBefore }),
  };
  return { ...status, device, mirror: { state: 'missing', since: time } };
}

/** Begins a link to `node`, which is not current (M2). The former owner takes the place of a promoted mirror (M3). */
export function withNewLink(
  { index, time }: Overlay,
  volume: Volume,
  node: string,
): Pick<Status, 'device' | 'mirror'> {
  const { node: owner, device, mirror } = volume.status;
  if (device === undefined) return {};
  const { isSpoiled, ...rest } = device;
  const lastCurrent = node === owner ? owner : currentMirrorOf(volume);
  return {
    device: {
      ...rest,
      link: index,
      ...(node !== owner && node !== mirror?.node && { pair: index }),
      ...(lastCurrent !== undefined && isSpoiled !== true && { stale: { node: lastCurrent, time } }),
    },
    mirror: { node, state: 'missing', since: time },
  };
}
