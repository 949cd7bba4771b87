// Keeps a generation of a group's volumes before a rollout can change them (src/server/state/apply/rollout-keep.ts).
//
// R1. No replica or hook of the rollout starts before the generation is durable. If it cannot be made, the start fails.
// R2. Once one of them may have started, the generation is final. Its record names the rollout, so that holds for later agents too.
// R3. A held replica makes the generation while its predecessor still runs. So a full disk fails the rollout without downtime, and a
//     long copy adds none. If that was quick, or is long ago, it is made again after the stop, and then has the last write.

import { join } from 'node:path';
import { isOrionError, messageOf } from '../../../src/lib/errors.ts';
import type { Log } from '../../../src/lib/log.ts';
import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import type { RolloutKeep } from '../../../src/model/volumes/keep-schema.ts';
import { policyOf } from '../../../src/model/volumes/policy.ts';
import type { Progress } from '../../../src/model/volumes/status-schema.ts';
import { type Failure, failure, type Launch, type ReplicaStep } from '../../replicas/step.ts';
import type { ExtensionState, VolumeExtension, VolumeHost } from '../orders/extension.ts';
import type { KeptRemoval } from './removal.ts';
import { surplusOfRollouts } from './retention.ts';

/** R3: the downtime that a second copy may add. */
const quickMs = 2_000;
/** R3: the age from which the first copy lacks too many writes. */
const staleMs = 60_000;
/** Interval for checking that the replica is still wanted. */
const wantedMs = 100;

type Stage = 'early' | 'final';
type Host = Pick<VolumeHost, 'layout' | 'orders' | 'run' | 'onChange'>;

interface Options {
  readonly removal: Pick<KeptRemoval, 'remove'>;
  readonly hasStarted: (assignmentId: string) => boolean;
  readonly log: Log;
}

export class RolloutKeeper implements VolumeExtension {
  readonly #host: Host;
  readonly #options: Options;
  /** R3, by uid: a generation that is not final, and from when it is worth making again. */
  readonly #early = new Map<string, { readonly rollout: string; readonly againFromMs: number }>();
  /** By uid. */
  readonly #progress = new Map<string, Progress>();
  readonly #warnings = new Map<string, string>();
  /** By uid: the last work. */
  readonly #turns = new Map<string, Promise<unknown>>();

  readonly earlyStep: ReplicaStep = {
    name: 'earlyKeep',
    run: (launch) => (launch.latest().held === true ? this.#run(launch, 'early') : undefined),
  };
  readonly step: ReplicaStep = { name: 'keep', run: (launch) => this.#run(launch, 'final') };

  constructor(host: Host, options: Options) {
    this.#host = host;
    this.#options = options;
  }

  state(): ExtensionState {
    return {
      progress: [...this.#progress].map(([uid, progress]) => ({ uid, ...progress })),
      warnings: [...this.#warnings].map(([uid, message]) => ({ uid, message })),
    };
  }

  #run(launch: Launch, stage: Stage): Promise<Failure | undefined> | undefined {
    const { keep, assignmentId } = launch.replica.assigned;
    if (keep === undefined || this.#options.hasStarted(assignmentId)) return undefined;
    const turn = Promise.allSettled(keep.volumes.map(async ({ uid }) => this.#turns.get(uid))).then(() =>
      this.#keep(launch, keep, stage),
    );
    for (const { uid } of keep.volumes) this.#turns.set(uid, turn);
    return launch.waitFor('a copy of its volumes from before the rollout', turn);
  }

  async #keep(launch: Launch, keep: RolloutKeep, stage: Stage): Promise<Failure | undefined> {
    const { removal, log } = this.#options;
    const { rollout, since } = keep;
    const wanted = keep.volumes.filter((volume) => this.#countOf(volume) > 0);
    const kept = this.#host.layout.kept();
    const made = kept.filter((one) => one.rollout === rollout && wanted.some(({ uid }) => uid === one.uid));
    const missing = wanted.filter(({ uid }) => !made.some((one) => one.uid === uid));
    const isDue = ({ uid }: VolumeId): boolean => {
      const early = this.#early.get(uid);
      return early?.rollout === rollout && performance.now() >= early.againFromMs;
    };
    const volumes = stage === 'final' && wanted.every(isDue) ? wanted : missing;
    if (stage === 'final') for (const { uid } of wanted) this.#early.delete(uid); // R2
    for (const { uid } of keep.volumes) if (this.#warnings.delete(uid)) this.#host.onChange();
    try {
      if (volumes.length > 0) {
        const beganMs = performance.now();
        await this.#copy(launch, volumes, rollout);
        const nowMs = performance.now();
        const againFromMs = nowMs - beganMs <= quickMs ? nowMs : nowMs + staleMs;
        if (stage === 'early') for (const { uid } of volumes) this.#early.set(uid, { rollout, againFromMs });
        void removal.remove(() => made.filter((one) => volumes.some(({ uid }) => uid === one.uid)));
      }
    } catch (error) {
      log({ rollout, stage, error: messageOf(error) }, 'failed to keep volumes before a rollout');
      // A busy service may need too long a pause, which its stop makes unnecessary.
      const isDecisive = stage === 'final' || isOrionError(error, 'DISK_FULL');
      return isDecisive && missing.length > 0 && launch.isWanted() ? this.#refuse(missing, error) : undefined;
    }
    for (const volume of keep.volumes) {
      const rule = { uid: volume.uid, count: this.#countOf(volume), since };
      void removal.remove((all) => surplusOfRollouts(all, rule));
    }
    return undefined;
  }

  async #copy(launch: Launch, volumes: readonly VolumeId[], rollout: string): Promise<void> {
    const host = this.#host;
    const unwanted = new AbortController();
    const poll = setInterval(() => launch.isWanted() || unwanted.abort(), wantedMs);
    const onProgress = (progress: Progress): void => {
      launch.onProgress();
      for (const { uid } of volumes)
        this.#progress.set(uid, { ...progress, activity: 'keeping its data before a rollout' });
      host.onChange();
    };
    try {
      await host.layout.withScratch(async (directory) => {
        const work = { signal: unwanted.signal, onProgress };
        const { time } = await host.run('copyLocally', { volumes, directory }, work);
        for (const volume of volumes)
          host.layout.keep(join(directory, volume.uid), { ...volume, reason: 'rollout', time, rollout });
      });
    } finally {
      clearInterval(poll);
      for (const { uid } of volumes) this.#progress.delete(uid);
      host.onChange();
    }
  }

  /** R1. */
  #refuse(volumes: readonly VolumeId[], error: unknown): Failure {
    const hint = isOrionError(error, 'DISK_FULL')
      ? 'free some space, for example with `orion volume forget`'
      : 'try again with a larger pauseSeconds';
    const reason = `${messageOf(error).replace(/\.$/, '')}; ${hint}, or set keepBeforeRollout: 0`;
    for (const { uid } of volumes)
      this.#warnings.set(uid, `a rollout did not start, because its data could not be kept: ${reason}`);
    this.#host.onChange();
    const names = volumes.map(({ name }) => name).join(', ');
    return failure('KEEP_FAILED', `the data of ${names} could not be kept before the rollout: ${reason}`);
  }

  /** From the orders, so that a change reaches a replica that is failing. */
  #countOf({ uid }: VolumeId): number {
    const ordered = this.#host.orders().groups.flatMap(({ volumes }) => volumes);
    return (ordered.find((one) => one.uid === uid) ?? policyOf({})).keepBeforeRollout;
  }
}
