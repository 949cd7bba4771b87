// Records the places of nodes, and gives a missing one up.

import type { ApplyResult } from '../../model/command.ts';
import type { Event, Node, Volume } from '../../model/objects.ts';
import type { Reason } from '../../model/refusals/reason.ts';
import { defaultPlace, placeOf, placeText, placesAfterReport } from '../../model/volumes/places.ts';
import { isCache } from '../../model/volumes/policy.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { type CommandOf, notFound, refused, stale } from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { withField } from '../../server/state/with-field.ts';
import { addDisk, removeDisk } from './apply-disks.ts';
import type { PlaceCommand } from './schema.ts';

export const placeState = {
  appliers: {
    'node.places': recordPlaces,
    'node.addDisk': addDisk,
    'node.removeDisk': removeDisk,
    'node.acceptDisk': acceptDisk,
  },
  roles: { 'node.addDisk': 'admin', 'node.removeDisk': 'admin', 'node.acceptDisk': 'admin' },
  afterCommand: acceptReinstalled,
} satisfies FeatureState<PlaceCommand>;

function recordPlaces(overlay: Overlay, command: CommandOf<'node.places'>): ApplyResult {
  const node = overlay.get('node', command.node);
  if (node === undefined) return stale(`node "${command.node}" is gone`);
  const places = placesAfterReport(node, command.places, overlay.clusterId);
  overlay.put('node', { ...node, status: withField(node.status, 'places', places) });
  for (const { name, problem } of places) {
    if (problem?.kind === placeOf(node, name)?.problem?.kind) continue;
    if (problem === undefined) {
      report(overlay, node, {
        type: 'Normal',
        reason: 'DiskReady',
        message: `it has a ${placeText(name)} again`,
      });
    } else {
      const message = `its ${placeText(name)} is ${problem.kind}: ${problem.message}`;
      report(overlay, node, { type: 'Warning', reason: 'DiskUnavailable', message });
    }
  }
  return { kind: 'done' };
}

function acceptDisk(overlay: Overlay, { name, disk }: CommandOf<'node.acceptDisk'>): ApplyResult {
  const node = overlay.get('node', name);
  if (node === undefined) return notFound('Node', name);
  const obstacle = obstacleToAccept(node, disk);
  if (obstacle !== undefined) return refused('CONFLICT', ['disk-not-accepted', obstacle]);
  giveUp(overlay, node, disk, 'was given up');
  return { kind: 'done' };
}

/**
 * Gives up the disk that a reinstalled machine misses, once no volume waits for it. Until then, that disk may still be mounted, and its
 * volumes fail over as from any missing disk.
 */
function acceptReinstalled(overlay: Overlay): void {
  const isChanged =
    overlay.changes('node', ({ status }) => status.places && [status.places, status.state]) ||
    overlay.changes('volume', ({ status }) => status.node);
  if (!isChanged) return;
  for (const node of overlay.nodes()) {
    const { isReinstalled, isGivenUp } = placeOf(node) ?? {};
    if (!isReinstalled || isGivenUp || obstacleToAccept(node, defaultPlace) !== undefined) continue;
    const waits = (volume: Volume): boolean =>
      volume.status.node === node.metadata.name &&
      volume.status.phase === 'ready' &&
      volume.spec.disk === undefined &&
      !isCache(volume);
    if (!overlay.volumes().some(waits))
      giveUp(overlay, node, defaultPlace, 'was lost with its former installation');
  }
}

function giveUp(overlay: Overlay, node: Node, disk: string, fate: string): void {
  const places = (node.status.places ?? []).map((one) =>
    one.name === disk ? Object.assign({ isGivenUp: true } as const, one) : one,
  );
  const accepted = { ...node, status: { ...node.status, places } };
  overlay.put('node', accepted);
  const message = `its missing ${placeText(disk)} ${fate}, and the one that is there takes its place`;
  report(overlay, node, { type: 'Warning', reason: 'DiskAccepted', message });
}

function obstacleToAccept(node: Node, disk: string): Reason | undefined {
  const { name } = node.metadata;
  const { id, problem } = placeOf(node, disk) ?? {};
  if (node.status.state !== 'ready') return ['agent-not-ready', name, node.status.state];
  if (problem === undefined) return ['no-disk-missing', name];
  if (problem.kind === 'failing') return ['disk-failing', name];
  return id === undefined ? ['disk-not-mounted', problem.message] : undefined;
}

function report(
  overlay: Overlay,
  { kind, metadata: { name, uid } }: Node,
  event: Pick<Event['spec'], 'type' | 'reason' | 'message'>,
): void {
  recordEvent(overlay, { regarding: { kind, name, uid }, ...event, source: 'node' });
}
