// Records the places of nodes, gives a missing one up, and releases volumes that are held back.

import type { CommandResult } from '../../model/command.ts';
import type { Event, Node, Volume } from '../../model/objects.ts';
import type { Place, RecordedPlace } from '../../model/volumes/place-schema.ts';
import { placeHint, placeOf, recordAfter } from '../../model/volumes/places.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { type CommandOf, notFound, refused, stale } from '../../server/state/apply/validate.ts';
import { protectionOfVolumes } from '../../server/state/authorization.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { withField } from '../../server/state/with-field.ts';
import { commitEpoch } from '../volumes/apply-epoch.ts';
import type { PlaceCommand } from './schema.ts';

export const placeState = {
  appliers: { 'node.places': recordPlaces, 'node.acceptDisk': acceptDisk, 'volume.accept': acceptVolumes },
  needsAdmin: (view, command) =>
    command.kind === 'volume.accept'
      ? protectionOfVolumes(
          view,
          command.volumes.map(({ name }) => name),
        )
      : undefined,
} satisfies FeatureState<PlaceCommand>;

export const recordsAfter = (node: Node, places: readonly Place[], clusterId: string): RecordedPlace[] =>
  places.flatMap((place) => recordAfter(placeOf(node, place.name), place, clusterId) ?? []);

function recordPlaces(overlay: Overlay, command: CommandOf<'node.places'>): CommandResult {
  const node = overlay.get('node', command.node);
  if (node === undefined) return stale(`node "${command.node}" is gone`);
  const places = recordsAfter(node, command.places, overlay.clusterId);
  overlay.put('node', { ...node, status: withField(node.status, 'places', places) });
  for (const { name, problem } of places) {
    if (problem?.kind === placeOf(node, name)?.problem?.kind) continue;
    if (problem === undefined) {
      report(overlay, node, {
        type: 'Normal',
        reason: 'DiskReady',
        message: 'it has a disk for volumes again',
      });
    } else {
      const message = `its disk for volumes is ${problem.kind}: ${problem.message}`;
      report(overlay, node, { type: 'Warning', reason: 'DiskUnavailable', message });
    }
  }
  return { kind: 'done' };
}

function acceptDisk(overlay: Overlay, { name, disk }: CommandOf<'node.acceptDisk'>): CommandResult {
  const node = overlay.get('node', name);
  if (node === undefined) return notFound('Node', name);
  const obstacle = obstacleToAccept(node, disk);
  if (obstacle !== undefined) return refused('CONFLICT', `Nothing was accepted: ${obstacle}.`);
  const places = (node.status.places ?? []).map((one) =>
    one.name === disk ? Object.assign({ isGivenUp: true } as const, one) : one,
  );
  const accepted = { ...node, status: { ...node.status, places } };
  overlay.put('node', accepted);
  const message = 'its missing disk for volumes was given up, and the one that is there takes its place';
  report(overlay, node, { type: 'Warning', reason: 'DiskAccepted', message });
  return { kind: 'done' };
}

function obstacleToAccept(node: Node, disk: string): string | undefined {
  const { name } = node.metadata;
  const { id, problem } = placeOf(node, disk) ?? {};
  if (node.status.state !== 'ready') return `${name} is ${node.status.state}: start its agent first`;
  if (problem === undefined) return `${name} misses no disk`;
  if (problem.kind === 'failing') return `the disk of ${name} is failing: ${placeHint(name, problem)}`;
  return id === undefined ? `${problem.message}: mount its disk` : undefined;
}

/** The new epoch begins with the owner's directory, so the holders take its next copy, whatever they have. */
function acceptVolumes(overlay: Overlay, { volumes }: CommandOf<'volume.accept'>): CommandResult {
  for (const { name, uid, epoch, directoryEpoch } of volumes) {
    const volume = overlay.get('volume', name);
    if (volume?.metadata.uid !== uid || volume.status.epoch !== epoch)
      return refused('CONFLICT', `The volume "${name}" has changed: see \`orion describe volume ${name}\`.`);
    const { node = '', operation } = volume.status;
    if (operation !== undefined)
      return refused('CONFLICT', `The ${operation.kind} of the volume "${name}" has not ended: wait for it.`);
    commitEpoch(overlay, volume, { node, origin: { kind: 'directory', epoch: directoryEpoch } });
    const message = `it continues with the files on ${node}, which replace its copies`;
    report(overlay, volume, { type: 'Warning', reason: 'VolumeAccepted', message });
  }
  return { kind: 'done' };
}

function report(
  overlay: Overlay,
  { kind, metadata: { name, uid } }: Node | Volume,
  event: Pick<Event['spec'], 'type' | 'reason' | 'message'>,
): void {
  recordEvent(overlay, { regarding: { kind, name, uid }, ...event, source: 'node' });
}
