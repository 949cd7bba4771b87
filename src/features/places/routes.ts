// `POST /api/nodes/NAME/accept-disk` and `POST /api/volumes/NAME/accept`.

import { OrionError } from '../../lib/errors.ts';
import type { CommandBody } from '../../model/command.ts';
import type { Volume } from '../../model/objects.ts';
import { defaultPlace } from '../../model/volumes/places.ts';
import { accepted, sendObject } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { passOn } from '../../server/api/pass-on.ts';
import { queryOf } from '../../server/api/request.ts';
import { absent } from '../../server/api/resources/reading.ts';
import { idempotencyKey, objectResponse, type Spec, submitting } from '../../server/api/spec/route.ts';
import { originOf, submit } from '../../server/api/submit.ts';
import { volumeEpoch, type VolumeFacts } from '../../server/control/volumes/copies.ts';
import { isHeldBack } from '../../server/control/volumes/faults.ts';
import { groupIn } from '../../server/control/volumes/groups.ts';
import { directoryIn, type VolumeStates } from '../../server/control/volumes/states.ts';
import { volumeNamed } from '../volumes/access.ts';

type Acceptance = Extract<CommandBody, { kind: 'volume.accept' }>;

export const placeSpec = {
  acceptDisk: {
    method: 'post',
    path: '/api/nodes/{name}/accept-disk',
    access: 'admin',
    tag: 'nodes',
    summary: 'Let the disk that a node has take the place of its missing one',
    description: 'The volumes and copies on the missing disk are given up. Refused unless a disk is missing.',
    headers: [idempotencyKey],
    body: { schema: 'AcceptDiskBody', required: false },
    responses: { 200: objectResponse('Node', 'the node') },
    errors: ['NOT_FOUND', 'INVALID', ...submitting],
  },
  acceptVolume: {
    method: 'post',
    path: '/api/volumes/{name}/accept',
    access: 'developer',
    linked: true,
    tag: 'volumes',
    summary: 'Release a volume that is held back',
    description:
      'It continues with the files on its node, which then replace its copies. So do the other volumes of its group that are held back.',
    headers: [idempotencyKey],
    body: { schema: 'AcceptVolumeBody', required: false },
    responses: { 200: objectResponse('Volume', 'the volume') },
    errors: ['NOT_FOUND', 'INVALID', ...submitting],
  },
} as const satisfies Spec;

export const placeRoutes = (states: VolumeStates): readonly Handler[] => [
  handle(placeSpec.acceptDisk, async ({ context, request, reply, params: { name }, readBody }) => {
    queryOf(request, []);
    const { disk = defaultPlace } = await readBody();
    if (context.controlPlane.controlTerm() === undefined) return passOn(context, request, reply);
    accepted((await submit(context, request, { kind: 'node.acceptDisk', name, disk })).result);
    const node = context.viewOf(request.raw).nodes.get(name);
    if (node === undefined) throw absent('nodes', name);
    return sendObject(reply, 200, node);
  }),

  handle(placeSpec.acceptVolume, async ({ context, request, reply, params: { name }, readBody }) => {
    const { controlPlane } = context;
    queryOf(request, []);
    const { epoch } = await readBody();
    const { operation } = originOf(request);
    if (controlPlane.controlTerm() === undefined) return passOn(context, request, reply);
    await controlPlane.readBarrier();
    const view = context.viewOf(request.raw);
    // The log answers a repeated request with its first result. Planning it again would find nothing held back.
    const command: Acceptance =
      view.operation(operation) === undefined
        ? planAcceptance(volumeNamed(view, name), epoch, { view, states })
        : { kind: 'volume.accept', volumes: [] };
    accepted((await submit(context, request, command)).result);
    return sendObject(reply, 200, volumeNamed(view, name));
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
