// Derives from the orders and the disk which volumes the copier sends and holds, and which others need to be
// measured.

import type { VolumeEpoch } from '../../../src/model/services/volume-schema.ts';
import type { Members } from '../../../src/platform/pki/members.ts';
import type { SharedParts } from '../../shared-parts.ts';
import { placementsIn } from '../places/named-disks.ts';
import type { VolumeParts } from './parts.ts';

interface CopierIdentity extends Pick<SharedParts, 'nodeId' | 'credentials' | 'insecure'> {
  readonly members: () => Members | undefined;
}

/** Returns whether the copier must run. */
export function configureCopier(
  { place, disks, layout, directories, orders, ownership, faults, copier, sizes }: VolumeParts,
  { nodeId, credentials, members, insecure }: CopierIdentity,
): boolean {
  const { groups, discard, keptTransfers = [] } = orders.current;
  const owned = ownership.owned.filter((group) => faults.stampsOf(group) !== undefined);
  const unusable = ownership.owned.filter((group) => !owned.includes(group));
  const takesCopies = place.problem === undefined;
  const held = groups.filter(
    ({ owner, holders, volumes }) =>
      takesCopies &&
      owner !== nodeId &&
      holders.some(({ node }) => node === nodeId) &&
      !volumes.some(
        ({ uid, isCopied, operation }) =>
          (isCopied || operation?.to === nodeId) && disks.isFaulty(layout.sites.ofCopy(uid)),
      ),
  );
  const sent = owned.filter(({ holders }) => holders.length > 0);
  const hasFiles = layout.entriesOf('copies').length + layout.entriesOf('sending').length > 0;
  const isWanted = sent.length + held.length > 0 || ((hasFiles || keptTransfers.length > 0) && takesCopies);
  const elsewhere = groups.filter((group) => !owned.includes(group));
  copier.process.configure(
    {
      owned,
      held,
      discard: discard.filter(({ uid }) => !orders.abandoned.includes(uid)),
      keptTransfers: takesCopies ? keptTransfers : [],
      unready: held.flatMap(({ volumes }) =>
        volumes.flatMap((one) =>
          ownership.mayBecomeCopy(one) || orders.abandoned.includes(one.uid) ? one.uid : [],
        ),
      ),
      placements: placementsIn(orders.current).map(({ name, uid, disk }) => ({ name, uid, disk })),
      awaited: elsewhere.flatMap(({ volumes }) => volumes.map(({ uid }) => uid)),
      stamps: Object.fromEntries(owned.flatMap((group) => Object.entries(faults.stampsOf(group) ?? {}))),
      handedOver: [
        ...directories.list().flatMap(({ uid, handedOver }) => (handedOver ? uid : [])),
        ...orders.abandoned,
        ...unusable.flatMap(({ volumes }) => volumes.map(({ uid }) => uid)),
      ],
      credentials: credentials.current,
      members: members(),
      insecure,
    },
    isWanted,
  );
  const isMeasured = ({ uid, epoch }: VolumeEpoch): boolean =>
    copier.state?.directories.some(
      (one) => one.uid === uid && one.epoch === epoch && one.sizeBytes !== undefined,
    ) === true;
  sizes.want(
    owned.flatMap(({ volumes, holders }) =>
      volumes.filter((one) => !one.isCopied || holders.length === 0 || !isMeasured(one)),
    ),
  );
  return isWanted;
}
