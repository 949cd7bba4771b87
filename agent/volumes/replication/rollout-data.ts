// Decides where the data of a group is kept before a rollout, and keeps it there (../history/rollouts.ts says when).
//
// A small group gets a local copy, so that a restore leaves it on its node. The holders keep a large one as thin data. Without a
// holder, a large volume is copied only with reflinks, or if its manifest asks for that.
// A volume without copies ties a restore to this node, so the others of its group then get a local copy, too, if they all allow one.

import { dirname } from 'node:path';
import { isOrionError, messageOf } from '../../../src/lib/errors.ts';
import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import type { GroupOrder } from '../../../src/protocol/agent/volume-orders.ts';
import { hasReflinks } from '../../file-systems/traits.ts';
import { areWithin, type Size } from '../copier/sizes.ts';
import { Work } from '../copier/work.ts';
import { localCopyIn } from '../layout.ts';
import type { JobContext, RolloutData, RolloutRequest } from './jobs.ts';

interface Ways extends Pick<JobContext, 'signal' | 'copyLocally'> {
  readonly order: GroupOrder | undefined;
  readonly dataOf: (volume: VolumeId) => string;
  /** Resolves when one of the group's keepers has kept a new generation. It waits a moment for a holder to become one. */
  readonly askKeepers: () => Promise<void>;
}

export async function keepForRollout(
  { volumes, directory }: RolloutRequest,
  ways: Ways,
): Promise<RolloutData> {
  const { order, dataOf, signal } = ways;
  const ordered = ({ uid }: VolumeId): GroupOrder['volumes'][number] | undefined =>
    order?.volumes.find((one) => one.uid === uid);
  const are = (size: Size, some: readonly VolumeId[]): Promise<boolean> =>
    areWithin(
      size,
      some.map((one) => ({ data: dataOf(one), exclude: ordered(one)?.exclude })),
      new Work(directory, { signal }),
    );
  if (order?.keepers === undefined || (await are('small', volumes)))
    return ways.copyLocally(volumes, directory);
  const tooLargeOf = async (some: readonly VolumeId[]): Promise<readonly VolumeId[]> => {
    const tooLarge: VolumeId[] = [];
    for (const volume of some) {
      const isCopied =
        ordered(volume)?.isKeepRequired === true ||
        hasReflinks(dirname(localCopyIn(directory, volume.uid))) ||
        (await are('awaited', [volume]));
      if (!isCopied) tooLarge.push(volume);
    }
    return tooLarge;
  };
  // A new leader names no keeper until the holders have reported. Only data that would not be kept otherwise is worth that wait.
  const awaitsHolder = async (): Promise<boolean> =>
    order.holders.some(({ port }) => port === undefined) && (await tooLargeOf(volumes)).length > 0;
  let obstacle = 'no holder can keep it';
  let onHolders: readonly VolumeId[] = [];
  try {
    if (order.keepers.length > 0 || (await awaitsHolder())) {
      await ways.askKeepers();
      onHolders = volumes.filter((one) => ordered(one)?.isCopied);
    }
  } catch (error) {
    if (signal.aborted || isOrionError(error, 'TIMEOUT')) throw error;
    obstacle = `its holder has not kept it (${messageOf(error)})`;
  }
  const isAlsoLocal =
    order.volumes.some(({ isCopied }) => !isCopied) && (await tooLargeOf(onHolders)).length === 0;
  const left = volumes.filter((one) => isAlsoLocal || !onHolders.includes(one));
  const tooLarge = await tooLargeOf(left);
  const local = left.filter((one) => !tooLarge.includes(one));
  const { time } =
    local.length > 0 ? await ways.copyLocally(local, directory) : { time: new Date().toISOString() };
  const reason = `it is too large for a full copy, and ${obstacle}; set keepBeforeRollout: 1 to copy it anyway`;
  return {
    time,
    onHolders,
    isAlsoLocal,
    ...(tooLarge.length > 0 && { skipped: { volumes: tooLarge, reason } }),
  };
}
