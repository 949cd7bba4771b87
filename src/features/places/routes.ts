// `POST /api/nodes/NAME/accept-disk` and `POST /api/volumes/NAME/accept`.

import { OrionError } from '../../lib/errors.ts';
import type { CommandBody } from '../../model/command.ts';
import type { Volume } from '../../model/objects.ts';
import { defaultPlace } from '../../model/volumes/places.ts';
import { sendObject } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { findObject } from '../../server/api/resources/reading.ts';
import { action } from '../../server/api/spec/object-writes.ts';
import { objectResponse, type Spec } from '../../server/api/spec/route.ts';
import { originOf } from '../../server/api/submit.ts';
import { volumeEpoch, type VolumeFacts } from '../volumes/control/copies.ts';
import { isHeldBack } from '../volumes/control/faults.ts';
import { groupIn } from '../volumes/control/groups.ts';
import { directoryIn, type VolumeStates } from '../volumes/control/states.ts';

type Acceptance = Extract<CommandBody, { kind: 'volume.accept' }>;

export const placeSpec = {
  acceptDisk: action('Node', 'accept-disk', {
    access: 'admin',
    summary: 'Let the disk that a node has take the place of its missing one',
    description: 'The volumes and copies on the missing disk are given up. Refused unless a disk is missing.',
    body: { schema: 'AcceptDiskBody', required: false },
    responses: { 200: objectResponse('Node', 'the node') },
  }),
  acceptVolume: action('Volume', 'accept', {
    linked: true,
    summary: 'Release a volume that is held back',
    description:
      'It continues with the files on its node, which then replace its copies. So do the other volumes of its group that are held back.',
    body: { schema: 'AcceptVolumeBody', required: false },
    responses: { 200: objectResponse('Volume', 'the volume') },
  }),
} as const satisfies Spec;

export const placeRoutes = (states: VolumeStates): readonly Handler[] => [
  handle(placeSpec.acceptDisk, async (call) => {
    const { reply, view } = call;
    const { name } = call.params;
    const { disk = defaultPlace } = await call.readBody();
    if (!call.isLeader()) return call.forward();
    await call.commit({ kind: 'node.acceptDisk', name, disk });
    return sendObject(reply, 200, findObject(view, 'Node', name));
  }),

  handle(placeSpec.acceptVolume, async (call) => {
    const { context, request, reply, params, view } = call;
    const { epoch } = await call.readBody();
    const { operation } = originOf(request);
    if (!call.isLeader()) return call.forward();
    await context.controlPlane.readBarrier();
    // The log answers a repeated request with its first result. Planning it again would find nothing held back.
    const command: Acceptance =
      view.operation(operation) === undefined
        ? planAcceptance(findObject(view, 'Volume', params.name), epoch, { view, states })
        : { kind: 'volume.accept', volumes: [] };
    await call.commit(command);
    return sendObject(reply, 200, findObject(view, 'Volume', params.name));
  }),
];

/** Throws CONFLICT. */
export function planAcceptance(
  volume: Volume,
  seenEpoch: number | undefined,
  facts: VolumeFacts,
): Acceptance {
  const { metadata, status } = volume;
  const report = facts.states.current.get(status.node ?? '');
  const volumes = groupIn(facts.view, volume).volumes.flatMap((one) => {
    const directoryEpoch = directoryIn(report, one.metadata)?.epoch;
    return directoryEpoch !== undefined && isHeldBack(one, facts)
      ? Object.assign(volumeEpoch(one), { directoryEpoch })
      : [];
  });
  const isAsSeen = (seenEpoch ?? status.epoch) === status.epoch;
  if (volumes.length > 0 && isAsSeen) return { kind: 'volume.accept', volumes };
  throw new OrionError(
    'CONFLICT',
    `The volume "${metadata.name}" ${isAsSeen ? 'is not held back' : 'has changed'}: see \`orion describe volume ${metadata.name}\`.`,
  );
}
