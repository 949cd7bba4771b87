// The commands of synchronous volumes (M1 to M8 of src/model/volumes/mirrors.ts). A promotion is a failover or a move.

import type { ApplyResult } from '../../model/command.ts';
import { blockingHold } from '../../model/holds/admission.ts';
import { scopeOfData } from '../../model/holds/scope.ts';
import { resumeApp, suspendApp } from '../../server/state/apply/suspension.ts';
import { type CommandOf, stale } from '../../server/state/apply/validate.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { volumeAtEpoch, recordVolumeEvent } from './apply-failover.ts';
import { withNewDevice, withNewLink, withoutDevice } from './state/devices.ts';

export const mirrorAppliers = { 'volume.switch': switchVolume, 'volume.mirror': changeMirror };

/** The next replicas wait until the owner has copied the rest. */
function switchVolume(
  overlay: Overlay,
  { volume: expected, isSync }: CommandOf<'volume.switch'>,
): ApplyResult {
  const volume = volumeAtEpoch(overlay, expected);
  if (volume === undefined || blockingHold('switchMirror', scopeOfData([volume], overlay)) !== undefined)
    return stale(`volume "${expected.name}" has changed`);
  const status = isSync ? withNewDevice(overlay, volume) : withoutDevice(volume.status);
  if (
    isSync !== (volume.spec.sync === true) ||
    (status.device === undefined) === (volume.status.device === undefined)
  )
    return stale(`volume "${expected.name}" needs no switch`);
  overlay.put('volume', { ...volume, status });
  suspendApp(overlay, { kind: 'replacement', volume });
  resumeApp(overlay, { kind: 'volumes', volumes: [volume], node: status.node ?? '' });
  const message = `its services restart, with its files ${isSync ? 'on a mirrored device' : 'in a plain directory'}`;
  recordVolumeEvent(overlay, volume, { type: 'Normal', reason: 'VolumeConverted', message });
  return { kind: 'done' };
}

function changeMirror(
  overlay: Overlay,
  { volume: expected, link, change }: CommandOf<'volume.mirror'>,
): ApplyResult {
  const volume = volumeAtEpoch(overlay, expected);
  const { device, mirror } = volume?.status ?? {};
  if (volume === undefined || mirror === undefined || device?.link !== link)
    return stale(`volume "${expected.name}" has another link`); // M4
  const { status } = volume;
  const node = change.kind === 'pair' ? change.node : mirror.node;
  if (node === undefined || node === status.node)
    return stale(`volume "${expected.name}" has no such mirror`);
  if (device.isSpoiled === true) return stale('only its mirror has all writes'); // M6
  if (change.kind === 'spoil') {
    overlay.put('volume', { ...volume, status: { ...status, device: { ...device, isSpoiled: true } } });
    return { kind: 'done' };
  }
  if (change.kind === 'renew') {
    const renewed = withNewDevice(overlay, volume);
    if (renewed.device === undefined) return stale('it cannot get a new device');
    const former = { id: device.id, node, since: mirror.since, until: overlay.time };
    const keeping = { ...renewed.device, keepsBefore: status.epoch + 1, former };
    const missing = { node, state: 'missing', since: overlay.time } as const;
    overlay.put('volume', { ...volume, status: { ...status, device: keeping, mirror: missing } });
    const message = `it continues on ${status.node} after a crash; its mirror on ${node} may differ in the last writes, and keeps its data`;
    recordVolumeEvent(overlay, volume, { type: 'Warning', reason: 'MirrorLost', message });
    return { kind: 'done' };
  }
  if (change.kind !== 'state') {
    overlay.put('volume', { ...volume, status: { ...status, ...withNewLink(overlay, volume, node) } });
    const message = `it continues without its mirror on ${mirror.node}, so its writes are only on ${status.node}`;
    if (mirror.state === 'current')
      recordVolumeEvent(overlay, volume, { type: 'Warning', reason: 'MirrorLost', message });
    return { kind: 'done' };
  }
  if (mirror.state === 'current') return stale('only a new link ends that'); // M2
  const { state } = change;
  const { stale: _stale, former: _former, ...caughtUp } = device;
  overlay.put('volume', {
    ...volume,
    status: {
      ...status,
      device: state === 'current' ? caughtUp : device,
      mirror: { node, state, since: overlay.time },
    },
  });
  const message = `each synced write is on ${status.node} and ${node}`;
  if (state === 'current')
    recordVolumeEvent(overlay, volume, { type: 'Normal', reason: 'MirrorCurrent', message });
  return { kind: 'done' };
}
