// The routes that add, remove and accept the disks of a node, and `POST /api/volumes/NAME/accept`.

import { OrionError } from '../../lib/errors.ts';
import { isWithin } from '../../lib/posix-path.ts';
import type { CommandBody } from '../../model/command.ts';
import type { Node, Volume } from '../../model/objects.ts';
import { defaultPlace, hasNamedDisk, placeProblem } from '../../model/volumes/places.ts';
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

type Acceptance = Extract<CommandBody, { kind: 'volume.accept' | 'volume.acceptLosses' }>;

const systemDirectories =
  'bin boot dev etc lib lib32 lib64 proc run sbin sys usr var/run var/lib/containers var/lib/docker var/lib/orion'.split(
    ' ',
  );

export const placeSpec = {
  addDisk: action('Node', 'add-disk', {
    access: 'admin',
    summary: 'Give a node a named disk for volumes and copies',
    body: { schema: 'AddDiskBody', required: true },
    responses: { 200: objectResponse('Node', 'the node') },
  }),
  removeDisk: action('Node', 'remove-disk', {
    access: 'admin',
    summary: 'Remove a named disk from a node',
    description: 'Refused while a volume, a copy or kept data uses it. No file is deleted.',
    body: { schema: 'RemoveDiskBody', required: true },
    responses: { 200: objectResponse('Node', 'the node') },
  }),
  acceptDisk: action('Node', 'accept-disk', {
    access: 'admin',
    summary: 'Let the disk that a node has take the place of its missing one',
    description: 'The volumes and copies on the missing disk are given up. Refused unless a disk is missing.',
    body: { schema: 'AcceptDiskBody', required: false },
    responses: { 200: objectResponse('Node', 'the node') },
  }),
  acceptVolume: action('Volume', 'accept', {
    linked: true,
    summary: 'Release a volume that is held back, or accept its losses',
    description:
      'It continues with the files on its node, which then replace its copies. So do the other volumes of its group that are held back. If none is, this ends `status.losses`, and the backups from before them expire as usual.',
    body: { schema: 'AcceptVolumeBody', required: false },
    responses: { 200: objectResponse('Volume', 'the volume') },
  }),
} as const satisfies Spec;

export const placeRoutes = (states: VolumeStates): readonly Handler[] => [
  handle(placeSpec.addDisk, async (call) => {
    const { name } = call.params;
    const { disk, path } = await call.readBody();
    if (!call.isLeader()) return call.forward();
    await call.commit({ kind: 'node.addDisk', name, disk: { name: disk, path: parseDiskPath(path) } });
    return sendObject(call.reply, 200, findObject(call.view, 'Node', name));
  }),

  handle(placeSpec.removeDisk, async (call) => {
    const { name } = call.params;
    const { disk } = await call.readBody();
    if (!call.isLeader()) return call.forward();
    await call.context.controlPlane.readBarrier();
    assertUnused(findObject(call.view, 'Node', name), disk, states);
    await call.commit({ kind: 'node.removeDisk', name, disk });
    return sendObject(call.reply, 200, findObject(call.view, 'Node', name));
  }),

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

/** Returns it without needless slashes. Throws INVALID. */
function parseDiskPath(path: string): string {
  const parts = path.split('/').filter((part) => part !== '' && part !== '.');
  if (!path.startsWith('/') || parts.includes('..') || /[\p{Cc}:,]/u.test(path))
    throw new OrionError(
      'INVALID',
      'The path of a disk must be absolute, without "..", ":" or ",", such as /mnt/hdd.',
    );
  if (systemDirectories.some((one) => isWithin(path, [one]) || isWithin(one, [path])))
    throw new OrionError('INVALID', `${path} is a system directory: use one such as /mnt/hdd.`);
  return `/${parts.join('/')}`;
}

/** Data may be on another disk than its spec names, so only the node knows. Throws CONFLICT. */
function assertUnused(node: Node, disk: string, states: VolumeStates): void {
  if (!hasNamedDisk(node, disk)) return;
  const { name } = node.metadata;
  const refusal = (text: string): OrionError =>
    new OrionError('CONFLICT', `The disk ${disk} of ${name} ${text}.`);
  const report = states.current.get(name);
  if (report === undefined) throw refusal('may have data: start the agent of that node first');
  const isOnDisk = (one: { readonly disk?: string | undefined }): boolean => one.disk === disk;
  const data = [...report.directories, ...report.copies, ...report.kept].filter(isOnDisk);
  if (data.length > 0 && data.every(({ uid }) => states.isDeleted(uid)))
    throw new OrionError('BUSY', `${name} is still removing a deleted volume from its disk ${disk}.`);
  const used = [...report.directories, ...report.copies].find(isOnDisk);
  if (used !== undefined)
    throw refusal(
      `has data of the volume ${used.name}: delete that, or run \`orion node drain ${name}\` first`,
    );
  const kept = report.kept.find(isOnDisk);
  if (kept !== undefined)
    throw refusal(`has kept data: \`orion volume forget ${kept.name} ${kept.id}\` deletes it`);
  const [missing] = placeProblem(node, disk) === undefined ? [] : report.missing;
  if (missing !== undefined)
    throw refusal(`may have a missing volume: see \`orion describe volume ${missing.name}\``);
}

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
  if (status.losses !== undefined && isAsSeen) return { kind: 'volume.acceptLosses', ...volumeEpoch(volume) };
  throw new OrionError(
    'CONFLICT',
    `The volume "${metadata.name}" ${isAsSeen ? 'is not held back' : 'has changed'}: see \`orion describe volume ${metadata.name}\`.`,
  );
}
