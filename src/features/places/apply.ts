// Records the places of nodes, and gives a missing one up.

import type { ApplyResult } from '../../model/command.ts';
import type { Event, Node } from '../../model/objects.ts';
import type { Reason } from '../../model/refusals/reason.ts';
import { placeOf, placeText, recordsAfter } from '../../model/volumes/places.ts';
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
} satisfies FeatureState<PlaceCommand>;

function recordPlaces(overlay: Overlay, command: CommandOf<'node.places'>): ApplyResult {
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
  const places = (node.status.places ?? []).map((one) =>
    one.name === disk ? Object.assign({ isGivenUp: true } as const, one) : one,
  );
  const accepted = { ...node, status: { ...node.status, places } };
  overlay.put('node', accepted);
  const message = `its missing ${placeText(disk)} was given up, and the one that is there takes its place`;
  report(overlay, node, { type: 'Warning', reason: 'DiskAccepted', message });
  return { kind: 'done' };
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
