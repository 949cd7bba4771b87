// What a cluster still commits while its quorum needs voters whose disks are full.
//
// F1. A peer with a full disk accepts no entries while the others have a quorum with space. Otherwise it takes part with what it has
//     left, and with its reserve (src/platform/fs/reserve.ts).
// F2. So that this lasts until a user comes, the cluster then takes only the commands that free space, and the registrations of the
//     agents that carry them out. After each such command, the controllers may write for `peerLimits.freeingMs`.

import type { Membership, PeerId, StoreId } from '../../../raft/types.ts';
import type { CommandBody } from '../../model/command.ts';
import type { Alarms } from './alarms.ts';
import { countQuorum } from './quorum.ts';

/** The peers with full disks, if the quorum needs one of them. Empty without a quorum. */
export function neededFullDisks(
  configuration: Pick<Membership, 'voters' | 'outgoing'>,
  alarms: Pick<Alarms, 'isActive' | 'list'>,
  isReached: (storeId: StoreId) => boolean,
): readonly PeerId[] {
  if (!alarms.isActive('disk-full')) return [];
  const full = alarms.list().flatMap(({ kind, peer }) => (kind === 'disk-full' ? peer : []));
  const all = countQuorum(configuration, ({ storeId }) => isReached(storeId));
  const free = countQuorum(
    configuration,
    ({ peerId, storeId }) => isReached(storeId) && !full.includes(peerId),
  );
  return all.have >= all.need && free.have < free.need ? full : [];
}

/** Whether it deletes something, or stops a program that may fill the disk. */
export const freesSpace = (body: CommandBody): boolean =>
  body.kind.endsWith('.delete') ||
  ['app.stop', 'service.stop', 'run.cancel'].includes(body.kind) ||
  (body.kind === 'service.scale' && body.replicas === 0);
