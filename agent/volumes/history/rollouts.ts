// Keeps a generation of a group's volumes before a rollout can change them, so that a user can go back to it
// (src/server/state/apply/rollout-keep.ts). It adds two steps to the start of a replica: `earlyStep`, while
// the old replica still runs, and `step`, after that has stopped. Updates call `draft` and `keepStopped`
// instead.
//
// R1. No replica or hook of the rollout starts while the generation is being made. If that fails, the volumes
//     get a warning. Another image then does not start, unless only caches are missing. An edit goes on,
//     unless a manifest requires the generation.
// R2. Once a replica may have started, the generation is final. Its record names the rollout, so that holds
//     for later agents too.
// R3. The early step makes the generation while the old replica still runs, so neither a failure nor a long
//     copy causes downtime. If that was quick, or is long ago, the final step makes it again, and it then has
//     the last write. A copy that takes minutes is only drafted at first (drafts.ts), and always completed in
//     the final step.
// R4. A large group is kept by its holders instead (../replication/rollout-data.ts). The owner lists those
//     rollouts in a file, which it needs for R2 and for its own retention.
// R5. Other starts keep the data only if their image differs from the last one: an undo, a job, or a restart
//     with `pull: always`. Such an entry is expiring, so it displaces no other. If only `pull: always` has
//     brought the image, no rollout would go back after a failure, so the replica starts with its last image.
// R6. Before another image, the other groups of the app are kept, too (other-groups.ts).

import { join } from 'node:path';
import { z } from 'zod';
import { isOrionError, messageOf } from '../../../src/lib/errors.ts';
import type { Log } from '../../../src/lib/log.ts';
import { isSameImage } from '../../../src/model/services/same-image.ts';
import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import type { RolloutKeep } from '../../../src/model/volumes/keep-schema.ts';
import { policyOf } from '../../../src/model/volumes/policy.ts';
import type { Progress } from '../../../src/model/volumes/status-schema.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import { keepErrorCharsMax, type KeepStage } from '../../../src/protocol/agent/keeping.ts';
import type { GroupOrder } from '../../../src/protocol/agent/volume-orders.ts';
import { whileWanted } from '../../deadline.ts';
import { readWhole, writeWhole } from '../../files.ts';
import { KeyedQueue } from '../../keyed-queue.ts';
import type { Records } from '../../replicas/records.ts';
import { type Failure, failure, failureIf, type Launch, type ReplicaStep } from '../../replicas/step.ts';
import type { Runtime } from '../../runtimes/runtime.ts';
import { retryAfterSilence } from '../../shares/shares.ts';
import { unlessUnreadable } from '../directories.ts';
import { localCopyIn, markExpiring } from '../layout.ts';
import type { ExtensionState, VolumeExtension, VolumeHost } from '../orders/extension.ts';
import type { RolloutData, RolloutRequest } from '../replication/jobs.ts';
import { Drafts } from './drafts.ts';
import type { OtherGroups } from './other-groups.ts';
import type { KeptRemoval } from './removal.ts';
import { surplusOfRollouts } from './retention.ts';

/** A copy that took at most this long is always repeated after the stop, and adds that much downtime (R3). */
const quickMs = 2_000;
/** A slower copy is repeated once its age is this many times its duration (R3). */
const staleFactor = 30;

/** The length of each list of the rollouts whose data the holders keep (R4). */
const holderRolloutsMax = 100;

/** The attempts, and the changes of images, that are remembered. */
const rememberedMax = 1_000;

type Stage = KeepStage;
/**
 * The two lists of the rollouts whose data the holders keep (R4). `keepBeforeRollout` counts only the first.
 */
type HolderList = 'rollouts' | 'expiring';
/** The replica for which data is kept. It may be on another node. */
type Waiter = Pick<Launch, 'isWanted' | 'onProgress'>;
type Host = Pick<VolumeHost, 'layout' | 'orders' | 'run' | 'onChange'>;

interface Options {
  readonly removal: Pick<KeptRemoval, 'remove' | 'makeSpace'>;
  readonly records: Pick<Records, 'hasStarted'>;
  readonly images: Pick<Runtime, 'imageOf' | 'nextImageOf' | 'stayWith'>;
  readonly otherGroups: Pick<OtherGroups, 'keep'>;
  /** Writes to the log of a replica. */
  readonly note: (assignmentId: string, text: string) => void;
  readonly log: Log;
}

export class RolloutKeeper implements VolumeExtension {
  readonly #host: Host;
  readonly #options: Options;
  /**
   * The last attempt, by uid and rollout. The final stage repeats it from `repeatFromMs` on (R3), which is
   * Infinity once it is final (R2). `isNewImage`: it was for a new image, so it has not skipped a slow copy.
   */
  readonly #attempts = new Map<string, { readonly repeatFromMs: number; readonly isNewImage: boolean }>();
  readonly #drafts: Drafts;
  /** By uid. */
  readonly #progress = new Map<string, Progress & Pick<VolumeId, 'uid'>>();
  /** By service: the last change of its image for which the data was kept (R5). */
  readonly #keptBefore = new Map<string, string>();
  readonly #warnings = new Map<string, string>();
  /** The replicas of a group take turns, by the uids of its volumes. */
  readonly #turns = new KeyedQueue();

  readonly earlyStep: ReplicaStep = {
    name: 'early keep',
    run: (launch) => (launch.latest().held === true ? this.#run(launch, 'early') : undefined),
  };
  readonly step: ReplicaStep = { name: 'keep', run: (launch) => this.#run(launch, 'final') };

  constructor(host: Host, options: Options) {
    this.#host = host;
    this.#options = options;
    this.#drafts = new Drafts(host.layout);
  }

  state(): ExtensionState {
    return {
      progress: [...this.#progress.values()],
      warnings: [...this.#warnings].flatMap(([uid, message]) =>
        this.#keepPolicyOf(uid).keepBeforeRollout > 0 ? { uid, message } : [],
      ),
    };
  }

  /**
   * Prepares the copies for an update while its services run. Rejects unless {@link keepStopped} has the
   * space for all volumes.
   */
  async draft(volumes: RolloutKeep['volumes'], signal: AbortSignal): Promise<void> {
    const now = new Date(this.#host.layout.clock.nowMs()).toISOString();
    await this.#inTurn(volumes, () => this.#copyAll({ volumes, rollout: now, since: now }, 'draft', signal));
  }

  /** Keeps the data for an update that has stopped the services. Rejects unless all volumes are kept. */
  keepStopped(keep: RolloutKeep, signal: AbortSignal): Promise<void> {
    return this.#inTurn(keep.volumes, async () => {
      await this.#copyAll(keep, 'final', signal);
      this.#removeSurplus(keep);
    });
  }

  /**
   * Keeps a group for a replica of the same app that does not mount it (R6). Returns why that replica must
   * not start, if so (R1).
   */
  async keepForOther(keep: RolloutKeep, stage: Stage, signal: AbortSignal): Promise<string | undefined> {
    const waiter = { isWanted: () => !signal.aborted, onProgress: () => {} };
    const failed = await this.#inTurn(keep.volumes, () => this.#keep(waiter, keep, stage));
    return failed?.message.slice(0, keepErrorCharsMax);
  }

  #run(launch: Launch, stage: Stage): Promise<Failure | undefined> | undefined {
    const { keep, assignmentId, workload } = launch.replica.assigned;
    if (keep === undefined) return undefined;
    const isRestart = this.#options.records.hasStarted(assignmentId);
    const mayPull = workload.container?.pull === 'always' && keep.edits !== undefined;
    if (isRestart && (stage === 'early' || !mayPull)) return undefined;
    return this.#keepBeforeStart(launch, keep, { stage, isRestart });
  }

  async #keepBeforeStart(
    launch: Launch,
    ordered: RolloutKeep,
    { stage, isRestart }: { readonly stage: Stage; readonly isRestart: boolean },
  ): Promise<Failure | undefined> {
    const { assigned } = launch.replica;
    const change = await this.#imageChangeOf(assigned, ordered, isRestart);
    const isCounted = !isRestart && ordered.isExpiring !== true;
    // R5. A start that fails before it has a container is repeated with the same two images.
    if (!isCounted && (change === undefined || this.#keptBefore.get(assigned.service) === change))
      return undefined;
    const rollout = isRestart ? new Date(this.#host.layout.clock.nowMs()).toISOString() : ordered.rollout;
    const keep: RolloutKeep = {
      ...ordered,
      ...(change !== undefined && { isNewImage: true }),
      ...(!isCounted && { volumes: this.#currentGroupOf(ordered), rollout, isExpiring: true }),
    };
    const isPulled = isRestart || (!isCounted && ordered.isNewImage !== true && followsRegistry(assigned));
    const own = this.#inTurn(keep.volumes, () => this.#keep(launch, keep, stage));
    let failed = await launch.waitFor('a copy of its volumes from before the rollout', own);
    if (failed === undefined && change !== undefined && ordered.hasOtherGroups === true) {
      const request = { assignmentId: assigned.assignmentId, rollout, stage };
      const isUrgent = stage === 'final' && (isPulled || assigned.workload.run !== undefined);
      failed = failureIf('KEEP_FAILED', await this.#options.otherGroups.keep(launch, request, { isUrgent })); // R6
    }
    if (!launch.isWanted()) return undefined;
    if (failed !== undefined) return isPulled ? this.#stayWithLastImage(assigned, failed, stage) : failed;
    if (stage === 'final' && change !== undefined) remember(this.#keptBefore, assigned.service, change);
    return undefined;
  }

  /** R5. Returns `failed` if that image is unknown. */
  #stayWithLastImage(assigned: Assigned, failed: Failure, stage: Stage): Failure | undefined {
    const { images, note } = this.#options;
    const last = images.imageOf?.(assigned) ?? assigned.keep?.lastImage;
    if (last === undefined || images.stayWith === undefined) return failed;
    if (stage === 'early') return undefined;
    images.stayWith(assigned, last);
    note(assigned.assignmentId, `it starts with its last image, since ${failed.message}`);
    return undefined;
  }

  /** Identifies the change of the image that this start brings, if any. */
  async #imageChangeOf(
    assigned: Assigned,
    keep: RolloutKeep,
    isRestart: boolean,
  ): Promise<string | undefined> {
    const { run, image, source } = assigned.workload;
    // Each run of a job is a rollout of its own. One that the copy has made too late must not cost the next one its start, too.
    const occasion =
      run === undefined ? keep.rollout : JSON.stringify([keep.rollout.slice(0, 10), image, source]);
    if (!isRestart && keep.isNewImage === true) return occasion;
    const { images } = this.#options;
    const last = images.imageOf?.(assigned) ?? keep.lastImage;
    const next = last && (await images.nextImageOf?.(assigned));
    if (last === undefined || next === undefined || isSameImage(last, next)) return undefined;
    return JSON.stringify([occasion, last.id, next.id]);
  }

  /** The volumes of the group as in the orders, since it may have grown since the replica was assigned. */
  #currentGroupOf({ volumes }: RolloutKeep): RolloutKeep['volumes'] {
    const group = this.#host
      .orders()
      .groups.find((one) => one.volumes.some(({ uid }) => volumes.some((named) => named.uid === uid)));
    return (group?.volumes ?? []).map(({ name, uid }) => ({ name, uid }));
  }

  #inTurn<Result>(volumes: readonly VolumeId[], work: () => Promise<Result>): Promise<Result> {
    return this.#turns.take(
      volumes.map(({ uid }) => uid),
      work,
    );
  }

  async #keep(waiter: Waiter, keep: RolloutKeep, stage: Stage): Promise<Failure | undefined> {
    const due = keep.volumes.filter(({ uid }) => this.#isDue(uid, keep, stage));
    const failed =
      due.length === 0 ? undefined : await this.#attempt(waiter, { ...keep, volumes: due }, stage);
    if (failed !== undefined || stage === 'early' || !waiter.isWanted()) return failed;
    this.#recordAttempt(keep, Infinity); // R2
    if (keep.isExpiring !== true) this.#removeSurplus(keep);
    return undefined;
  }

  #removeSurplus({ volumes, since, edits }: RolloutKeep): void {
    for (const { uid } of volumes) {
      const rule = { uid, count: this.#keepPolicyOf(uid).keepBeforeRollout, since, edits };
      void this.#options.removal.remove((kept) => {
        const noted = this.#keptByHolders(uid, 'rollouts').filter(
          (one) => !kept.some((entry) => entry.uid === uid && entry.rollout === one),
        );
        const { removed, expiring } = surplusOfRollouts(
          [...kept, ...noted.map((one) => ({ uid, reason: 'rollout' as const, rollout: one }))],
          rule,
        );
        kept.filter((entry) => expiring.includes(entry)).forEach(markExpiring);
        return kept.filter((entry) => removed.includes(entry));
      });
    }
  }

  #isDue(uid: string, { rollout, isNewImage }: RolloutKeep, stage: Stage): boolean {
    if (this.#keepPolicyOf(uid).keepBeforeRollout === 0) return false;
    const last = this.#attempts.get(`${uid} ${rollout}`);
    if (last === undefined) return !this.#isKept(uid, rollout);
    if (isNewImage === true && !last.isNewImage && !this.#isKept(uid, rollout)) return true;
    return stage === 'final' && performance.now() >= last.repeatFromMs;
  }

  async #attempt(waiter: Waiter, keep: RolloutKeep, stage: Stage): Promise<Failure | undefined> {
    const { volumes, rollout } = keep;
    const beganMs = performance.now();
    try {
      const { skipped, drafted = [] } = await whileWanted(waiter.isWanted, (signal) =>
        this.#copy(keep, stage, { signal, onActivity: () => waiter.onProgress() }),
      );
      const lacking = (skipped?.volumes ?? []).filter(({ uid }) => !this.#isKept(uid, rollout));
      const failed = skipped && this.#reportNotKept(lacking, skipped.reason, keep);
      const tookMs = performance.now() - beganMs;
      // After a failure, the old version goes on writing, so the next attempt copies all volumes again.
      const isRepeated = failed !== undefined || tookMs <= quickMs || drafted.length > 0;
      const done =
        failed === undefined ? volumes : volumes.filter((one) => !lacking.some(({ uid }) => uid === one.uid));
      this.#recordAttempt({ ...keep, volumes: done }, isRepeated ? 0 : beganMs + tookMs * staleFactor);
      return failed;
    } catch (error) {
      if (!waiter.isWanted()) return undefined;
      this.#options.log({ rollout, stage, error: messageOf(error) }, 'failed to keep volumes for a rollout');
      // A busy service may need too long a pause, which its stop makes unnecessary.
      const isTransient = stage === 'early' && isOrionError(error, 'TIMEOUT', 'BUSY');
      const lacking = isTransient ? [] : volumes.filter(({ uid }) => !this.#isKept(uid, rollout));
      const failed = this.#reportNotKept(lacking, messageOf(error), keep);
      if (failed === undefined) this.#recordAttempt(keep, isTransient ? 0 : Infinity);
      return failed;
    }
  }

  /** Like `#copy`, but rejects if a volume is skipped because it is too large. */
  async #copyAll(keep: RolloutKeep, stage: RolloutRequest['stage'], signal: AbortSignal): Promise<void> {
    const { skipped } = await this.#copy({ ...keep, isNewImage: true }, stage, {
      signal,
      onActivity: () => {},
    });
    if (skipped !== undefined)
      throw new Error(`${skipped.volumes.map(({ name }) => name).join(', ')}: ${skipped.reason}`);
  }

  async #copy(
    keep: RolloutKeep,
    stage: RolloutRequest['stage'],
    { signal, onActivity }: { readonly signal: AbortSignal; readonly onActivity: () => void },
  ): Promise<RolloutData> {
    const { volumes } = keep;
    const host = this.#host;
    const onProgress = (progress: Progress): void => {
      onActivity();
      for (const { uid } of volumes)
        this.#progress.set(uid, { ...progress, uid, activity: 'keeping its data before a rollout' });
      host.onChange();
    };
    const attempt = (): Promise<RolloutData> =>
      host.layout.withScratchFor(volumes, async (directory) => {
        // An edit would drop the draft that another replica of its rollout needs.
        for (const volume of volumes)
          if (keep.isNewImage === true || this.#keepPolicyOf(volume.uid).isKeepRequired)
            await this.#drafts.take(volume, directory);
        const request = { ...keep, stage, directory, shiftMs: host.layout.clock.nowMs() - Date.now() };
        const data = await host.run('keepForRollout', request, { signal, onProgress });
        for (const volume of data.drafted ?? []) this.#drafts.store(volume, directory);
        if (stage !== 'draft') this.#record(keep, data, directory);
        return data;
      });
    try {
      return await retryAfterSilence(attempt, () => !signal.aborted);
    } finally {
      for (const { uid } of volumes) this.#progress.delete(uid);
      host.onChange();
    }
  }

  /** Turns the local copies in `directory` into kept data, and lists those of the holders. */
  #record({ volumes, rollout, isExpiring }: RolloutKeep, data: RolloutData, directory: string): void {
    const { layout } = this.#host;
    const { local = volumes, onHolders = [], expiring = [] } = data;
    const list = isExpiring === true ? 'expiring' : 'rollouts';
    for (const { uid } of onHolders)
      writeWhole(
        this.#holderListFile(uid, list),
        [...new Set([...this.#keptByHolders(uid, list), rollout])].slice(-holderRolloutsMax),
      );
    const time = layout.clock.translate(data.time); // The same for all, so that the history can match them.
    for (const { name, uid } of local) {
      const earlier = layout.kept().filter((one) => one.uid === uid && one.rollout === rollout);
      const record = { name, uid, reason: 'rollout', time, rollout } as const;
      const expires = isExpiring === true || expiring.some((one) => one.uid === uid);
      layout.keep(localCopyIn(directory, uid), { ...record, ...(expires && { isExpiring: true }) });
      void this.#options.removal.remove(() => earlier);
    }
    for (const { uid } of [...local, ...onHolders]) this.#warnings.delete(uid);
    void this.#options.removal.makeSpace();
  }

  /** Warns that no generation was kept, and returns the failure of the start, if any (R1). */
  #reportNotKept(
    volumes: readonly VolumeId[],
    reason: string,
    { isExpiring, isNewImage }: RolloutKeep,
  ): Failure | undefined {
    const required = volumes.filter(({ uid }) => {
      const { isKeepRequired, isCache } = this.#keepPolicyOf(uid);
      return (isKeepRequired === true && isExpiring !== true) || (isNewImage === true && isCache !== true);
    });
    const subject = isNewImage === true ? 'a new image' : 'a rollout';
    const advice = `${reason.replace(/\.$/, '')}, or set keepBeforeRollout: 0 to do without a way back`;
    for (const volume of volumes) {
      const outcome = required.includes(volume) ? `${subject} cannot start` : 'the last rollout went on';
      this.#warnings.set(volume.uid, `${outcome} without a copy of the data from before it: ${advice}`);
    }
    this.#host.onChange();
    if (required.length === 0) return undefined;
    const names = required.map(({ name }) => name).join(', ');
    return failure('KEEP_FAILED', `the data of ${names} cannot be kept before ${subject}: ${advice}`);
  }

  #recordAttempt({ volumes, rollout, isNewImage }: RolloutKeep, repeatFromMs: number): void {
    for (const key of volumes.map(({ uid }) => `${uid} ${rollout}`))
      remember(this.#attempts, key, {
        repeatFromMs,
        isNewImage: isNewImage ?? this.#attempts.get(key)?.isNewImage ?? false,
      });
  }

  #isKept(uid: string, rollout: string): boolean {
    return (
      [...this.#keptByHolders(uid, 'rollouts'), ...this.#keptByHolders(uid, 'expiring')].includes(rollout) ||
      this.#host.layout.kept().some((one) => one.uid === uid && one.rollout === rollout)
    );
  }

  /** The rollouts before which the holders have kept the volume (R4). */
  #keptByHolders(uid: string, list: HolderList): readonly string[] {
    return unlessUnreadable(() => readWhole(this.#holderListFile(uid, list), z.array(z.string()))) ?? [];
  }

  #holderListFile(uid: string, list: HolderList): string {
    return join(this.#host.layout.pathOf('sending', uid), `${list}.json`);
  }

  /**
   * Reads the policy from the orders, not from the assignment, so that a change also reaches a replica that
   * is failing.
   */
  #keepPolicyOf(
    uid: string,
  ): Pick<GroupOrder['volumes'][number], 'keepBeforeRollout' | 'isKeepRequired' | 'isCache'> {
    const ordered = this.#host.orders().groups.flatMap(({ volumes }) => volumes);
    return ordered.find((one) => one.uid === uid) ?? policyOf({});
  }
}

/** Whether each of its starts runs the image that the registry has at that time. */
const followsRegistry = ({ workload, pin, storedImage }: Assigned): boolean =>
  workload.container?.pull === 'always' && (pin ?? storedImage) === undefined;

/** Sets a key, and forgets the one that was set longest ago if there are too many. */
function remember<Value>(memory: Map<string, Value>, key: string, value: Value): void {
  memory.delete(key);
  memory.set(key, value);
  for (const old of [...memory.keys()].slice(0, -rememberedMax)) memory.delete(old);
}
