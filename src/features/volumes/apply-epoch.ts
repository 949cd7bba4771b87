// Commits a new *epoch*, the only step by which a ready volume gets another node or other data (V3 of
// schema.ts). Moves, restores, imports and failovers all end in `commitEpoch`. The epoch works as a fencing
// token: replicas start only on a directory of the current one, and holders accept data only in it.

import { present } from '../../lib/assert.ts';
import type { Volume } from '../../model/objects.ts';
import { isInherited, isUnconfirmed } from '../../model/volumes/inheritance.ts';
import { isAlive } from '../../model/volumes/operations.ts';
import type { Origin } from '../../model/volumes/status-schema.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { withField } from '../../server/state/with-field.ts';
import { withResult } from './apply-tasks.ts';
import { volumeLimits } from './limits.ts';
import { withNewDevice, withNewLink } from './state/devices.ts';

interface NewEpoch {
  readonly node: string;
  readonly origin: Origin;
  /** Why the operation in progress has failed. Absent: this commit completes it. */
  readonly error?: string;
  /** The former owner sets its image aside, even if its current mirror takes over (M8 of mirrors.ts). */
  readonly keepsImage?: boolean;
}

/** Call it for each volume of a group in one command. The volume need not be ready. Its tasks fail, and its operation ends. */
export function commitEpoch(overlay: Overlay, volume: Volume, change: NewEpoch): void {
  const { node, origin, error, keepsImage = false } = change;
  const { node: former = node, epoch, holders = [], device, operation } = volume.status;
  // A former owner that is up takes the place of the holder that becomes the owner.
  const successors = former !== node && isAlive(former, overlay) ? [former] : [];
  const swapped = holders.flatMap((one) => (one === node ? successors : one));
  const latest = Math.max(epoch, origin.kind === 'copy' ? origin.generation.epoch : 0);
  const isFirstAfterRestore = isUnconfirmed(volume, overlay.clusterId); // V7
  const next = latest + (isFirstAfterRestore ? volumeLimits.epochsSkippedAfterRestore : 1);
  const { lagSeconds: _lagSeconds, ...rest } = withoutWork(overlay, volume.status, error);
  const idle = withField(
    rest,
    'displacedFrom',
    overlay.level < 6 ? displacedFrom(volume, change) : undefined,
  );
  const status: Volume['status'] = {
    ...withVersionCheck(overlay, volume, withField(idle, 'holders', swapped), origin),
    ...(isFirstAfterRestore && { confirmedIn: overlay.clusterId }),
    phase: 'ready',
    node,
    epoch: next,
    origin,
  };
  const isSwap = !keepsImage && origin.kind === 'mirror' && origin.since === device?.since;
  const isOrderly =
    error === undefined &&
    operation !== undefined &&
    operation.isOwnerOutdated !== true &&
    isAlive(former, overlay);
  overlay.put('volume', {
    ...volume,
    status: isSwap
      ? { ...status, ...withNewLink(overlay, volume, former) }
      : withNewDevice(overlay, { ...volume, status }, device !== undefined && !isOrderly),
  });
}

/** A leader of level 5 moves it back there. Of several failovers and drains, the first counts. Any other move is a user's choice of a node, or the return. */
function displacedFrom(
  { status: { node: former, displacedFrom: earlier, operation } }: Volume,
  { node, error }: NewEpoch,
): string | undefined {
  const isForced = error !== undefined || operation?.isForDrain === true;
  if (!isForced && operation?.kind === 'move') return undefined;
  const from = isForced ? (earlier ?? former) : earlier;
  return from === node ? undefined : from;
}

/** A restore decides the version itself. Other data that turns up after a restore of the cluster is checked again. */
function withVersionCheck(
  { clusterId }: Overlay,
  volume: Volume,
  status: Volume['status'],
  origin: Origin,
): Volume['status'] {
  if (!isInherited(volume.metadata.uid, clusterId)) return status;
  if (origin.kind === 'staged') return { ...status, versionCheckedIn: clusterId };
  return isUnconfirmed(volume, clusterId) ? withField(status, 'versionCheckedIn', undefined) : status;
}

/** A mirror that is not current continues none of the earlier epochs. */
export function mirrorOriginOf(
  { status: { device, epoch } }: Volume,
  node: string,
  isCurrent: boolean,
): Origin {
  const { id, since, former } = present(device, 'a volume with a mirror has a device');
  return {
    kind: 'mirror',
    device: former?.node === node ? former.id : id,
    since: isCurrent ? since : epoch + 1,
  };
}

/** `status` after its tasks and the move of a copy have failed, and its operation has ended with `error`. */
export function withoutWork(
  { time }: Overlay,
  status: Volume['status'],
  error: string | undefined,
): Volume['status'] {
  const { tasks = [], operation } = status;
  const failure = 'the volume got another node or other data meanwhile';
  const idle = tasks.reduce(
    (rest, { id, kind }) => withResult(rest, { id, kind, time, error: failure }),
    withField(status, 'leavingHolder', undefined),
  );
  if (operation === undefined) return idle;
  return withResult(idle, {
    id: operation.id,
    kind: operation.kind,
    time,
    ...(error !== undefined && { error }),
  });
}
