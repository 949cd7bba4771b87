// Provides replicas with their volumes, and removes deleted volumes (src/features/volumes/schema.ts). The
// supervisor runs `imageStep`, `earlyStep` and `step` before a replica starts. They create a new volume, or
// verify that an existing one is the right one.
//
// V1. A directory is created only while the leader calls the volume new. The replica then waits until the
//     leader has committed the creation, so that the cluster never mistakes a volume with data for a new one.
// V2. Every start needs the marker with the volume's uid and epoch.
// V3. Data is removed only when the leader sends its uid, and after the last replica with that uid has left.
//     A directory that the cluster does not know, as after a restore, stays, and blocks a new volume of its
//     name.
// V4. The operations on one name run one at a time.
// V5. The marker loses `isNew`, durably, before the first start. Until then another volume may replace the
//     directory, but only while it is empty: an operator may have copied data into it.
// V6. A replica waits while the orders block its volume (orders/reconciler.ts). It is then *admitted*, and
//     counts as a user of the volume until it has ended.
// V7. A held replica is prepared even if its volumes are still on another node. They are verified after its
//     release.
// V8. A replica with `asksForVolumes` waits until the leader has given each new VOLUME of its image a mount,
//     or has declined.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { isInconclusive, isOrionError, messageOf } from '../../src/lib/errors.ts';
import { until } from '../../src/lib/until.ts';
import { imageVolumeLimits, uncoveredPaths } from '../../src/model/services/image-volumes.ts';
import type {
  VolumeClaim,
  VolumeEpoch,
  VolumeId,
  VolumeMount,
} from '../../src/model/services/volume-schema.ts';
import { mountsVolume } from '../../src/model/services/volumes.ts';
import { withReserve } from '../../src/platform/fs/reserve.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { KeyedQueue } from '../keyed-queue.ts';
import type { Lifecycle } from '../lifecycle.ts';
import type { ModuleHost } from '../module.ts';
import type { Status } from '../replicas/status.ts';
import { type Failure, failureIf, type Launch, type ReplicaStep } from '../replicas/step.ts';
import { retryAfterSilence } from '../shares/shares.ts';
import type { Handover } from '../users/handover.ts';
import { isEmpty, type VolumeDirectories } from './directories.ts';
import type { VolumeReconciler } from './orders/reconciler.ts';
import { markerName } from './paths.ts';
import { seed, type Seeder, seedLate } from './seeding.ts';

interface VolumesOptions extends ModuleHost {
  readonly reconciler: VolumeReconciler;
  readonly handover?: Handover | undefined;
}

export class Volumes implements Lifecycle {
  readonly #options: VolumesOptions;
  readonly #directories: VolumeDirectories;
  /** The new volumes whose creation the leader has yet to commit, once for each replica that waits (V1). */
  readonly #created = new Set<VolumeEpoch>();
  /** By assignment id: the paths of its image for which a replica waits to get volumes (V8). */
  readonly #wantedPaths = new Map<string, string[]>();
  /** By uid: the deletions that the leader sent last (V3). */
  #deleted = new Map<string, { readonly volume: VolumeId; state: 'waiting' | 'removing' | 'removed' }>();
  /** Runs the operations on one name one at a time (V4). */
  readonly #turns = new KeyedQueue();

  /** The replicas that have passed the wait for their volumes, by assignment id (V6). */
  readonly #admitted = new Map<string, Assigned>();

  readonly imageStep: ReplicaStep = {
    name: 'image volumes',
    run: (launch) =>
      launch.replica.assigned.asksForVolumes === true ? this.#requestImageVolumes(launch) : undefined,
  };

  /** Before the hold, so that a rollout fails before the old replica stops. */
  readonly earlyStep: ReplicaStep = {
    name: 'early volumes',
    run: (launch) => {
      const { assigned } = launch.replica;
      this.#endAdmission(assigned);
      return assigned.workload.volumes === undefined || this.areAway(assigned)
        ? undefined
        : retryAfterSilence(() => this.#provideAll(launch), launch.isWanted);
    },
  };

  readonly step: ReplicaStep = {
    name: 'volumes',
    run: (launch) =>
      launch.replica.assigned.workload.volumes === undefined
        ? undefined
        : retryAfterSilence(() => this.#admit(launch), launch.isWanted),
    teardown: (assigned, cause) => {
      this.#endAdmission(assigned);
      if (cause === 'removed') this.#removeUnused();
    },
  };

  constructor(options: VolumesOptions) {
    this.#options = options;
    this.#directories = options.reconciler.directories;
    options.on('volumes.remove', ({ volumes }) => this.#onDeleted(volumes));
  }

  onWelcome(): void {
    this.#report();
  }

  /** Sends what the cluster has not recorded yet, if anything. */
  #report(): void {
    const created = [...this.#created];
    const removed = [...this.#deleted.values()]
      .filter(({ state }) => state === 'removed')
      .map(({ volume }) => volume);
    const wanted = [...this.#wantedPaths].map(([assignmentId, paths]) => ({ assignmentId, paths }));
    if (created.length + removed.length + wanted.length > 0)
      this.#options.send({ type: 'volumes', created, removed, ...(wanted.length > 0 && { wanted }) });
  }

  /** Waits for the volumes that the image needs (V8). */
  async #requestImageVolumes(launch: Launch): Promise<void> {
    const { assignmentId, workload } = launch.latest();
    const found = (await this.#options.runtimes[workload.runtime].newImagePathsOf?.(launch.latest())) ?? [];
    const paths = found
      .filter(({ length }) => length <= imageVolumeLimits.pathCharsMax)
      .slice(0, imageVolumeLimits.pathsMax);
    const isWaiting = (): boolean =>
      launch.isWanted() &&
      launch.latest().asksForVolumes === true &&
      uncoveredPaths(launch.latest().workload, paths).length > 0;
    if (isWaiting()) {
      this.#wantedPaths.set(assignmentId, paths);
      this.#report();
      await launch.waitFor(
        'the volumes of its image',
        until(() => !isWaiting()),
      );
      this.#wantedPaths.delete(assignmentId);
    }
    launch.replica = { ...launch.replica, assigned: launch.latest() };
  }

  #onDeleted(volumes: readonly VolumeId[]): void {
    this.#deleted = new Map(
      volumes.map((volume) => [volume.uid, this.#deleted.get(volume.uid) ?? { volume, state: 'waiting' }]),
    );
    this.#removeUnused();
  }

  isDeleted(uid: string): boolean {
    return this.#deleted.has(uid);
  }

  onStatus({ state }: Status, replica: Assigned | undefined): void {
    if (replica?.workload.volumes === undefined) return;
    this.#options.reconciler.onUse(replica);
    if (state === 'failed') this.#options.reconciler.suspect(replica);
  }

  /** Retries the deletions that have waited for a missing place (V3). */
  onPlace(): void {
    this.#removeUnused();
  }

  /** Whether a held replica has volumes that this node cannot use yet (V7). */
  areAway({ held, workload, volumes: claims = [] }: Assigned): boolean {
    const isAway = ({ volume }: VolumeMount): boolean => {
      const claim = claims.find(({ name }) => name === volume);
      return (
        claim === undefined ||
        (claim.isNew === undefined && this.#options.reconciler.startBlocker(claim) !== undefined)
      );
    };
    return held === true && workload.volumes?.some(isAway) === true;
  }

  /** Whether an admitted or running replica mounts the volume (V6). */
  isUsed(name: string): boolean {
    const running = this.#options.supervisor().running.map(({ assigned }) => assigned);
    const users = [...this.#admitted.values(), ...running];
    return users.some(({ workload }) => mountsVolume(workload, name));
  }

  /**
   * Provides the volumes, and admits the replica (V6). The orders and the disk may change meanwhile, so it
   * verifies all volumes again, in the same turn as the admission.
   */
  async #admit(launch: Launch): Promise<Failure | undefined> {
    const { reconciler } = this.#options;
    for (;;) {
      const before = launch.latest().volumes ?? [];
      const failed = await this.#provideAll(launch);
      if (failed !== undefined || !launch.isWanted()) return failed;
      const assigned = launch.latest();
      reconciler.inspect(assigned);
      const isSettled = before.every(
        (claim) => (reconciler.startBlocker(claim) ?? reconciler.startError(claim)) === undefined,
      );
      if (!isSettled || !isDeepStrictEqual(before, assigned.volumes)) continue;
      this.#admitted.set(assigned.assignmentId, assigned);
      return undefined;
    }
  }

  #endAdmission(assigned: Assigned): void {
    this.#admitted.delete(assigned.assignmentId);
    if (assigned.workload.volumes !== undefined) this.#options.reconciler.onUse(assigned);
  }

  async #provideAll(launch: Launch): Promise<Failure | undefined> {
    const { volumes = [] } = launch.replica.assigned.workload;
    // Whole volumes first: only their mounts get the files of the image.
    for (const mount of volumes.toSorted((a, b) => Number('subPath' in a) - Number('subPath' in b))) {
      this.#options.reconciler.inspect(launch.latest());
      await this.#untilAllowed(launch, mount);
      const problem = await launch
        .waitFor(`its volume ${mount.volume}`, this.#provide(launch, mount))
        .catch((error: unknown) => {
          if (isOrionError(error, 'CONFIG_INVALID'))
            return `the marker of the volume ${mount.volume} is damaged or from a later version: restore ${this.#markerPath(mount.volume)}`;
          throw error;
        });
      if (problem !== undefined || !launch.isWanted()) return failureIf('VOLUME_MISSING', problem);
    }
    return undefined;
  }

  /** Waits while the orders hold the volume back (V6). */
  async #untilAllowed(launch: Launch, { volume }: VolumeMount): Promise<void> {
    const awaited = (): string | undefined => {
      const claim = launch.latest().volumes?.find(({ name }) => name === volume);
      if (claim === undefined || !launch.isWanted()) return undefined;
      if (claim.isNew === true) return this.#options.reconciler.creationBlocker(claim);
      return this.#options.reconciler.startBlocker(claim);
    };
    for (let what = awaited(); what !== undefined; what = awaited()) {
      // The start queue repeats the admission. A replica that still counted as a user would hold up a move or a failover.
      if (this.#admitted.has(launch.latest().assignmentId)) this.#endAdmission(launch.latest());
      const hasChanged = (): boolean => awaited() !== what;
      // Each look reads the disk, and after a boot all replicas wait.
      await launch.waitFor(
        what,
        until(hasChanged, { timeoutMs: 1_000 }).then((soon) => soon ?? until(hasChanged, { everyMs: 500 })),
      );
    }
  }

  /** Creates or opens one volume. Returns why the replica cannot use it, if so. */
  async #provide(launch: Launch, mount: VolumeMount): Promise<string | undefined> {
    const { volume: name } = mount;
    const { assigned } = launch.replica;
    const { runtimes, machine } = this.#options;
    const seeder: Seeder = {
      assigned,
      mount,
      runtime: runtimes[assigned.workload.runtime],
      user: machine.userOf(assigned),
    };
    const claimNow = (): VolumeClaim | undefined => launch.latest().volumes?.find((one) => one.name === name);
    const waitWhile = (holds: () => boolean): Promise<unknown> => until(() => !launch.isWanted() || !holds());
    while (launch.isWanted()) {
      const claim = claimNow();
      if (claim === undefined)
        return `the volume ${name} was deleted, or is on another node: apply the manifest again to create a deleted one`;
      const { isNew, disk, isSync, ...volume } = claim;
      // A new volume gets its device only now.
      if (isSync === true) await this.#untilAllowed(launch, mount);
      if (!launch.isWanted()) return undefined;
      if (isNew === undefined)
        return (
          this.#options.reconciler.startError(volume) ??
          this.#turns.take([name], () => this.#open(volume, seeder))
        );
      await waitWhile(() => this.#options.reconciler.place.isUndecided);
      await waitWhile(() => this.#deleted.has(this.#directories.markerOf(name)?.uid ?? ''));
      const problem = await this.#turns.take([name], () => this.#create(volume, seeder, disk));
      if (problem !== undefined) return problem;
      this.#options.reconciler.onChange();
      this.#created.add(volume);
      this.#report();
      await waitWhile(() => isDeepStrictEqual(claimNow(), claim)); // V1
      this.#created.delete(volume);
    }
    return undefined;
  }

  async #create(
    { name, uid, epoch }: VolumeEpoch,
    seeder: Seeder,
    disk: string | undefined,
  ): Promise<string | undefined> {
    const directories = this.#directories;
    const obstacle = directories.obstacle(name);
    if (obstacle !== undefined) return obstacle;
    const marker = directories.markerOf(name);
    if (marker?.uid === uid && marker.isNew === undefined && marker.epoch > epoch)
      return `the volume ${name} has newer data on this node than the cluster knows of`;
    if (marker?.uid === uid || (marker === undefined && directories.hasData(name))) {
      // An earlier attempt created it, or an operator put data there.
      if (marker === undefined) directories.closePath(name);
      if (marker?.epoch !== epoch) directories.mark(name, { ...marker, format: 1, uid, epoch });
      return undefined;
    }
    if (marker?.isNew === true && (!directories.hasData(name) || isEmpty(directories.dataOf(name)))) {
      directories.retire({ name, uid: marker.uid }); // V5
      await directories.purge({ name, uid: marker.uid });
    } else if (marker !== undefined) {
      return `${directories.pathOf(name)} has the data of an earlier volume of this name: delete its ${markerName} to use that data, or move the directory away to start empty`; // V3
    }
    await directories.create(
      name,
      async (staged) => ({
        format: 1,
        uid,
        epoch,
        isNew: true,
        ...(await seed(staged, seeder)),
      }),
      disk,
    );
    this.#options.log({ volume: name, uid }, 'volume created');
    return undefined;
  }

  /** Returns why the replica cannot start, unless the marker has the volume's uid and epoch (V2). */
  async #open({ name, uid, epoch }: VolumeEpoch, seeder: Seeder): Promise<string | undefined> {
    const directories = this.#directories;
    const obstacle = directories.obstacle(name);
    if (obstacle !== undefined) return obstacle;
    const { assigned, mount, runtime } = seeder;
    const marker = directories.markerOf(name);
    if (marker?.uid !== uid || marker.epoch !== epoch || !directories.hasData(name)) {
      const state =
        marker === undefined || !directories.hasData(name)
          ? 'is missing'
          : `has another uid or epoch than ${uid}, ${epoch}`;
      return `the volume ${name} ${state} in ${directories.pathOf(name)}: mount its disk or restore that directory; to start without its data, mount a volume with another name`;
    }
    const { isNew: _isNew, ...used } = await seedLate(directories, marker, seeder);
    if (!isDeepStrictEqual(used, marker)) {
      directories.mark(name, used); // V5
      this.#options.reconciler.onChange();
    }
    directories.link(name);
    const { handover } = this.#options;
    if (runtime.mountsAsRoot?.() !== true) {
      if (handover === undefined) directories.openPath(name);
      else await handover.takeVolume(assigned, name, directories.pathOf(name));
    }
    const path = join(directories.dataOf(name), mount.subPath ?? '');
    // A device may freeze (D1 of devices/device.ts). The kernel has the path in memory afterwards.
    await fs.promises.access(path).catch(() => runtime.createMountSource(assigned, path));
    return undefined;
  }

  /** Removes the data of deleted volumes once their last replica has left (V3). */
  #removeUnused(): void {
    if (this.#deleted.size === 0) return;
    try {
      if (this.#directories.obstacle() === undefined) this.#startRemovals();
    } catch (error) {
      if (!isInconclusive(error)) throw error; // Otherwise, the next session tries again.
    }
  }

  #startRemovals(): void {
    for (const deletion of this.#deleted.values()) {
      const { volume } = deletion;
      const isUsed = this.#options
        .assigned()
        .some(({ volumes }) => volumes?.some(({ uid }) => uid === volume.uid));
      const { reconciler } = this.#options;
      const isWithheld =
        reconciler.namedDisks.hasUnreachableData(volume.uid) || reconciler.isUndecided(volume.uid);
      if (deletion.state !== 'waiting' || isUsed || isWithheld) continue;
      deletion.state = 'removing';
      void this.#remove(volume).then((isRemoved) => {
        deletion.state = isRemoved ? 'removed' : 'waiting'; // The next session tries again.
        this.#report();
      });
    }
  }

  async #remove(volume: VolumeId): Promise<boolean> {
    const fields = { volume: volume.name, uid: volume.uid };
    try {
      const endRemoval = this.#options.reconciler.beginRemoval();
      await withReserve(this.#options.directory, async () => {
        await this.#options.reconciler.paths.remove(volume);
        await this.#options.reconciler.synchronous.remove(volume.uid);
        await this.#turns.take([volume.name], () => this.#directories.retire(volume));
        const mounts = await this.#directories.purge(volume);
        if (mounts.length > 0)
          this.#options.log({ ...fields, mounts }, 'left the mounts in a deleted volume');
        await this.#options.reconciler.remove(volume);
      });
      endRemoval();
      this.#options.log(fields, 'volume removed');
      return true;
    } catch (error) {
      this.#options.log({ ...fields, error: messageOf(error) }, 'failed to remove a deleted volume');
      return false;
    }
  }

  #markerPath(name: string): string {
    return join(this.#directories.pathOf(name), markerName);
  }
}
