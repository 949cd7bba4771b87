// Keeps a generation of a group's volumes before a rollout can change them (src/server/state/apply/rollout-keep.ts).
//
// R1. No replica or hook of the rollout starts while the generation is being made. If that fails, the volumes get a warning. The
//     start fails only if a manifest has asked for the generation: by default, a large or unreadable volume blocks no rollout.
// R2. Once a replica may have started, the generation is final. Its record names the rollout, so that holds for later agents too.
// R3. A held replica makes the generation while its predecessor still runs, so neither a failure nor a long copy causes downtime. If
//     that was quick, or is long ago, the replica makes it again after the stop, and it then has the last write.
// R4. The holders keep a large group (../replication/rollout-data.ts). The owner notes those rollouts, for R2 and its own retention.
// R5. A start that is no such rollout keeps the data only if its image differs from the last one: an undo, or a restart with `pull: always`.
//     That entry is expiring, so it displaces no other, and its failure never fails the start.

import { join } from 'node:path';
import { z } from 'zod';
import { isOrionError, messageOf } from '../../../src/lib/errors.ts';
import type { Log } from '../../../src/lib/log.ts';
import { isSameImage } from '../../../src/model/services/same-image.ts';
import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import type { RolloutKeep } from '../../../src/model/volumes/keep-schema.ts';
import { policyOf } from '../../../src/model/volumes/policy.ts';
import type { Progress } from '../../../src/model/volumes/status-schema.ts';
import type { GroupOrder } from '../../../src/protocol/agent/volume-orders.ts';
import { whileWanted } from '../../deadline.ts';
import { readWhole, writeWhole } from '../../files.ts';
import type { Records } from '../../replicas/records.ts';
import { type Failure, failure, type Launch, type ReplicaStep } from '../../replicas/step.ts';
import type { Runtime } from '../../runtimes/runtime.ts';
import { Turns } from '../../turns.ts';
import { unlessUnreadable } from '../directories.ts';
import { localCopyIn, markExpiring } from '../layout.ts';
import type { ExtensionState, VolumeExtension, VolumeHost } from '../orders/extension.ts';
import type { RolloutData } from '../replication/jobs.ts';
import type { KeptRemoval } from './removal.ts';
import { surplusOfRollouts } from './retention.ts';

/** R3: the downtime that a second copy may always add. */
const quickMs = 2_000;
/** R3: a slower copy is made again once its age is this many times its duration. */
const staleFactor = 30;

/** R4. */
const notedMax = 100;

type Stage = 'early' | 'final';
type Host = Pick<VolumeHost, 'layout' | 'orders' | 'run' | 'onChange'>;

interface Options {
  readonly removal: Pick<KeptRemoval, 'remove'>;
  readonly records: Pick<Records, 'hasStarted'>;
  readonly images: Pick<Runtime, 'imageOf' | 'nextImageOf'>;
  readonly log: Log;
}

export class RolloutKeeper implements VolumeExtension {
  readonly #host: Host;
  readonly #options: Options;
  /** By uid: the last attempt, and from when the final stage repeats it (R3). Infinity: never (R2). */
  readonly #attempts = new Map<string, { readonly rollout: string; readonly againFromMs: number }>();
  /** By uid. */
  readonly #progress = new Map<string, Progress & Pick<VolumeId, 'uid'>>();
  /** R5, by service: the last change of its image for which the data was kept. */
  readonly #keptBefore = new Map<string, string>();
  readonly #warnings = new Map<string, string>();
  /** The replicas of a group take turns, by the uids of its volumes. */
  readonly #turns = new Turns();

  readonly earlyStep: ReplicaStep = {
    name: 'early keep',
    run: (launch) => (launch.latest().held === true ? this.#run(launch, 'early') : undefined),
  };
  readonly step: ReplicaStep = { name: 'keep', run: (launch) => this.#run(launch, 'final') };

  constructor(host: Host, options: Options) {
    this.#host = host;
    this.#options = options;
  }

  state(): ExtensionState {
    return {
      progress: [...this.#progress.values()],
      warnings: [...this.#warnings].flatMap(([uid, message]) =>
        this.#ruleOf(uid).keepBeforeRollout > 0 ? { uid, message } : [],
      ),
    };
  }

  /** For an update, which has stopped the services. Rejects unless all volumes are kept. */
  keepStopped(keep: RolloutKeep, signal: AbortSignal): Promise<void> {
    return this.#turns.take(
      keep.volumes.map(({ uid }) => uid),
      async () => {
        const skipped = await this.#copy(keep, signal, () => {});
        if (skipped !== undefined)
          throw new Error(`${skipped.volumes.map(({ name }) => name).join(', ')}: ${skipped.reason}`);
        this.#removeSurplus(keep);
      },
    );
  }

  #run(launch: Launch, stage: Stage): Promise<Failure | undefined> | undefined {
    const { keep, assignmentId } = launch.replica.assigned;
    if (keep === undefined) return undefined;
    const isRestart = this.#options.records.hasStarted(assignmentId);
    if (isRestart || keep.isExpiring === true)
      return stage === 'final' ? this.#keepIfImageChanges(launch, keep, isRestart) : undefined;
    return this.#inTurn(launch, keep, () => this.#keep(launch, keep, stage));
  }

  #inTurn<Result>(launch: Launch, { volumes }: RolloutKeep, work: () => Promise<Result>): Promise<Result> {
    const turn = this.#turns.take(
      volumes.map(({ uid }) => uid),
      work,
    );
    return launch.waitFor('a copy of its volumes from before the rollout', turn);
  }

  /** R5. */
  async #keepIfImageChanges(launch: Launch, ordered: RolloutKeep, isRestart: boolean): Promise<undefined> {
    const { images } = this.#options;
    const { assigned } = launch.replica;
    if (isRestart && (assigned.workload.container?.pull !== 'always' || ordered.edits === undefined)) return;
    const last = images.imageOf?.(assigned) ?? ordered.lastImage;
    const next = last && (await images.nextImageOf?.(assigned));
    if (last === undefined || next === undefined || isSameImage(last, next)) return;
    // A start that fails before it has a container is repeated with the same two images.
    const change = JSON.stringify([ordered.rollout, last.id, next.id]);
    if (this.#keptBefore.get(assigned.service) === change) return;
    const rollout = isRestart ? new Date(this.#host.layout.clock.nowMs()).toISOString() : ordered.rollout;
    // The group may have grown since the replica was assigned.
    const group = this.#host
      .orders()
      .groups.find((one) =>
        one.volumes.some(({ uid }) => ordered.volumes.some((named) => named.uid === uid)),
      );
    const all = (group?.volumes ?? []).map(({ name, uid }) => ({ name, uid }));
    await this.#inTurn(launch, { ...ordered, volumes: all }, async () => {
      const volumes = all.filter(({ uid }) => this.#isDue(uid, rollout, 'final'));
      if (volumes.length > 0)
        await this.#attempt(launch, { ...ordered, volumes, rollout, isExpiring: true }, 'final');
      if (!launch.isWanted()) return;
      this.#note(volumes, rollout, Infinity); // R2
      this.#keptBefore.set(assigned.service, change);
    });
  }

  async #keep(launch: Launch, keep: RolloutKeep, stage: Stage): Promise<Failure | undefined> {
    const { rollout } = keep;
    const due = keep.volumes.filter(({ uid }) => this.#isDue(uid, rollout, stage));
    const failed =
      due.length === 0 ? undefined : await this.#attempt(launch, { ...keep, volumes: due }, stage);
    if (failed !== undefined || stage === 'early' || !launch.isWanted()) return failed;
    this.#note(keep.volumes, rollout, Infinity); // R2
    this.#removeSurplus(keep);
    return undefined;
  }

  #removeSurplus({ volumes, since, edits }: RolloutKeep): void {
    for (const { uid } of volumes) {
      const rule = { uid, count: this.#ruleOf(uid).keepBeforeRollout, since, edits };
      void this.#options.removal.remove((kept) => {
        const noted = this.#noted(uid).filter(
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

  #isDue(uid: string, rollout: string, stage: Stage): boolean {
    if (this.#ruleOf(uid).keepBeforeRollout === 0) return false;
    const last = this.#attempts.get(uid);
    if (last?.rollout !== rollout) return !this.#isKept(uid, rollout);
    return stage === 'final' && performance.now() >= last.againFromMs;
  }

  async #attempt(launch: Launch, keep: RolloutKeep, stage: Stage): Promise<Failure | undefined> {
    const { volumes, rollout } = keep;
    const beganMs = performance.now();
    try {
      const skipped = await whileWanted(launch.isWanted, (unwanted) =>
        this.#copy(keep, unwanted, launch.onProgress),
      );
      if (skipped !== undefined)
        this.#giveUp(
          skipped.volumes.filter(({ uid }) => !this.#isKept(uid, rollout)),
          skipped.reason,
          keep,
        );
      const tookMs = performance.now() - beganMs;
      this.#note(volumes, rollout, tookMs <= quickMs ? 0 : beganMs + tookMs * staleFactor);
      return undefined;
    } catch (error) {
      if (!launch.isWanted()) return undefined;
      this.#options.log({ rollout, stage, error: messageOf(error) }, 'failed to keep volumes for a rollout');
      // A busy service may need too long a pause, which its stop makes unnecessary.
      const isPassing = stage === 'early' && isOrionError(error, 'TIMEOUT', 'BUSY');
      const lacking = isPassing ? [] : volumes.filter(({ uid }) => !this.#isKept(uid, rollout));
      const failed = this.#giveUp(lacking, messageOf(error), keep);
      if (failed === undefined) this.#note(volumes, rollout, isPassing ? 0 : Infinity);
      return failed;
    }
  }

  /** Returns the volumes that are too large to be kept. */
  async #copy(
    keep: RolloutKeep,
    signal: AbortSignal,
    onActivity: () => void,
  ): Promise<RolloutData['skipped']> {
    const { volumes, rollout, isExpiring } = keep;
    const host = this.#host;
    const onProgress = (progress: Progress): void => {
      onActivity();
      for (const { uid } of volumes)
        this.#progress.set(uid, { ...progress, uid, activity: 'keeping its data before a rollout' });
      host.onChange();
    };
    try {
      return await host.layout.withScratchFor(volumes, async (directory) => {
        const work = { signal, onProgress };
        const request = {
          ...keep,
          directory,
          shiftMs: host.layout.clock.nowMs() - Date.now(),
        };
        const {
          time,
          onHolders = [],
          isAlsoLocal,
          skipped,
        } = await host.run('keepForRollout', request, work);
        for (const { uid } of onHolders) {
          if (isExpiring !== true)
            writeWhole(this.#notesOf(uid), [...new Set([...this.#noted(uid), rollout])].slice(-notedMax));
          this.#warnings.delete(uid);
        }
        const elsewhere = isAlsoLocal === true ? [] : onHolders;
        const others = new Set([...elsewhere, ...(skipped?.volumes ?? [])].map(({ uid }) => uid));
        const moment = host.layout.clock.translate(time); // The same for all, so that the history can match them.
        for (const { name, uid } of volumes.filter((one) => !others.has(one.uid))) {
          const earlier = host.layout.kept().filter((one) => one.uid === uid && one.rollout === rollout);
          host.layout.keep(localCopyIn(directory, uid), {
            name,
            uid,
            reason: 'rollout',
            time: moment,
            rollout,
            isExpiring,
          });
          this.#warnings.delete(uid);
          void this.#options.removal.remove(() => earlier);
        }
        return skipped;
      });
    } finally {
      for (const { uid } of volumes) this.#progress.delete(uid);
      host.onChange();
    }
  }

  /** Warns that no generation was kept, and fails the start only if a manifest requires one (R1). */
  #giveUp(volumes: readonly VolumeId[], reason: string, { isExpiring }: RolloutKeep): Failure | undefined {
    const isRequired =
      isExpiring !== true && volumes.some(({ uid }) => this.#ruleOf(uid).isKeepRequired === true);
    const outcome = isRequired ? 'a rollout cannot start' : 'the last rollout went on';
    const advice = `${reason.replace(/\.$/, '')}, or set keepBeforeRollout: 0`;
    for (const { uid } of volumes)
      this.#warnings.set(uid, `${outcome} without a copy of the data from before it: ${advice}`);
    this.#host.onChange();
    if (!isRequired) return undefined;
    const names = volumes.map(({ name }) => name).join(', ');
    return failure('KEEP_FAILED', `the data of ${names} could not be kept before the rollout: ${advice}`);
  }

  #note(volumes: readonly VolumeId[], rollout: string, againFromMs: number): void {
    for (const { uid } of volumes) this.#attempts.set(uid, { rollout, againFromMs });
  }

  #isKept(uid: string, rollout: string): boolean {
    return (
      this.#noted(uid).includes(rollout) ||
      this.#host.layout.kept().some((one) => one.uid === uid && one.rollout === rollout)
    );
  }

  /** R4. */
  #noted(uid: string): readonly string[] {
    return unlessUnreadable(() => readWhole(this.#notesOf(uid), z.array(z.string()))) ?? [];
  }

  #notesOf(uid: string): string {
    return join(this.#host.layout.pathOf('sending', uid), 'rollouts.json');
  }

  /** From the orders, so that a change reaches a replica that is failing. */
  #ruleOf(uid: string): Pick<GroupOrder['volumes'][number], 'keepBeforeRollout' | 'isKeepRequired'> {
    const ordered = this.#host.orders().groups.flatMap(({ volumes }) => volumes);
    return ordered.find((one) => one.uid === uid) ?? policyOf({});
  }
}
