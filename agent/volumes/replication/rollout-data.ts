// Decides where the data of a group is kept before a rollout, and keeps it there (../history/rollouts.ts says when).
//
// A small group gets a local copy, so that a restore leaves it on its node. The holders keep any other as thin data, and a volume
// that they do not keep is copied locally. That is quick with reflinks or up to 2 GiB. A *slow* copy is made only before a new image
// and if it fits, or if the manifest asks for it. While the old version runs, it is only drafted.
// A volume without copies ties a restore to this node, so the others of its group then get a local copy, too, if none of them is slow.

import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isOrionError, messageOf } from '../../../src/lib/errors.ts';
import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import type { GroupOrder } from '../../../src/protocol/agent/volume-orders.ts';
import { hasReflinks } from '../../file-systems/traits.ts';
import { areWithin, type SizeClass } from '../copier/sizes.ts';
import { Work } from '../copier/work.ts';
import { localCopyIn } from '../layout.ts';
import { dataName } from '../paths.ts';
import type { JobContext, RolloutData, RolloutRequest } from './jobs.ts';

/** What owning.ts provides. A *keeper* is a holder that the leader has named to keep thin data. */
interface KeepContext extends Pick<JobContext, 'signal' | 'copyLocally'> {
  readonly order: GroupOrder | undefined;
  readonly dataOf: (volume: VolumeId) => string;
  readonly draftLocally: (volumes: readonly VolumeId[], directory: string) => Promise<unknown>;
  /** Resolves when one of the group's keepers has kept a new generation. It waits a moment for a holder to become one. */
  readonly askKeepers: () => Promise<void>;
}

type Volumes = readonly VolumeId[];

const now = (): string => new Date().toISOString();

export async function keepForRollout(request: RolloutRequest, context: KeepContext): Promise<RolloutData> {
  const { volumes, directory, stage, isNewImage } = request;
  const { order } = context;
  const costs = new LocalCosts(directory, context);
  if (order?.keepers === undefined || (await costs.are('small', volumes)))
    return stage === 'draft' ? { time: now() } : copyThoseThatFit(volumes, directory, context);
  const hasOptionalSlowCopy = async (some: Volumes): Promise<boolean> =>
    (await costs.filterSlow(some.filter((one) => !costs.isRequired(one)))).length > 0;
  // A new leader names no keeper until the holders have reported. Only a slow copy is worth that wait.
  const awaitsHolder = async (): Promise<boolean> =>
    order.holders.some(({ port }) => port === undefined) && (await hasOptionalSlowCopy(volumes));
  let obstacle = 'no holder can keep it';
  let onHolders: Volumes = [];
  try {
    if (order.keepers.length > 0 || (await awaitsHolder())) {
      if (stage !== 'draft') await context.askKeepers();
      onHolders = volumes.filter((one) => costs.orderOf(one)?.isCopied);
    }
  } catch (error) {
    if (context.signal.aborted || isOrionError(error, 'TIMEOUT')) throw error;
    obstacle = `its holder has not kept it (${messageOf(error)})`;
  }
  const isAlsoLocal =
    order.volumes.some(({ isCopied }) => !isCopied) && !(await hasOptionalSlowCopy(onHolders));
  const left = volumes.filter((one) => isAlsoLocal || !onHolders.includes(one));
  const slow = await costs.filterSlow(left);
  const optional = slow.filter((one) => !costs.isRequired(one));
  const fitting = await costs.filterFitting(optional);
  // An edit warns, too, so that the user can make space before the next new image.
  const tooLarge = optional.filter((one) => !fitting.includes(one));
  const local = left.filter((one) => !(isNewImage === true ? tooLarge : optional).includes(one));
  const isDrafted = stage !== 'final' && local.some((one) => slow.includes(one));
  const copied = isDrafted || stage === 'draft' ? [] : local;
  if (isDrafted) await context.draftLocally(local, directory);
  const made = await copyThoseThatFit(copied, directory, context);
  const skipped = [...tooLarge, ...(made.skipped?.volumes ?? []).filter((one) => !onHolders.includes(one))];
  const reason = `it is too large for half of the free space, and ${obstacle}; free some space, or set keepBeforeRollout: 1 to use more of it`;
  return {
    time: made.time,
    local: made.local,
    onHolders: stage === 'draft' ? [] : onHolders,
    drafted: isDrafted ? local : [],
    expiring: fitting,
    ...(skipped.length > 0 && { skipped: { volumes: skipped, reason: made.skipped?.reason ?? reason } }),
  };
}

/** Copies `volumes` locally. If the disk is too full for all of them, a database is still kept without its library. */
async function copyThoseThatFit(
  volumes: Volumes,
  directory: string,
  context: KeepContext,
): Promise<Pick<RolloutData, 'time' | 'skipped'> & { readonly local: Volumes }> {
  if (volumes.length === 0) return { time: now(), local: [] };
  try {
    return { ...(await context.copyLocally(volumes, directory)), local: volumes };
  } catch (error) {
    if (!isOrionError(error, 'DISK_FULL')) throw error;
    const local = await new LocalCosts(directory, context).filterFitting(volumes);
    const others = volumes.filter((one) => !local.includes(one));
    if (local.length === 0 || others.length === 0) throw error;
    const { time } = await context.copyLocally(local, directory);
    return { time, local, skipped: { volumes: others, reason: error.message } };
  }
}

/** What local copies in `directory` would cost. */
class LocalCosts {
  readonly #directory: string;
  readonly #context: KeepContext;

  constructor(directory: string, context: KeepContext) {
    this.#directory = directory;
    this.#context = context;
  }

  orderOf({ uid }: VolumeId): GroupOrder['volumes'][number] | undefined {
    return this.#context.order?.volumes.find((one) => one.uid === uid);
  }

  isRequired(volume: VolumeId): boolean {
    return this.orderOf(volume)?.isKeepRequired === true;
  }

  are(size: SizeClass, volumes: Volumes): Promise<boolean> {
    const { dataOf, signal } = this.#context;
    const trees = volumes.map((one) => ({ data: dataOf(one), exclude: this.orderOf(one)?.exclude }));
    return areWithin(size, trees, new Work(this.#directory, { signal }));
  }

  async filterSlow(volumes: Volumes): Promise<Volumes> {
    const slow: VolumeId[] = [];
    for (const volume of volumes) {
      const isCloned = hasReflinks(dirname(localCopyIn(this.#directory, volume.uid)));
      if (!isCloned && !(await this.are('awaited', [volume]))) slow.push(volume);
    }
    return slow;
  }

  /** A draft has taken its space already. */
  async filterFitting(volumes: Volumes): Promise<Volumes> {
    const drafted = volumes.filter(({ uid }) =>
      existsSync(join(localCopyIn(this.#directory, uid), dataName)),
    );
    const others: VolumeId[] = [];
    for (const volume of volumes.filter((one) => !drafted.includes(one)))
      if (await this.are('fitting', [...others, volume])) others.push(volume);
    return [...drafted, ...others];
  }
}
