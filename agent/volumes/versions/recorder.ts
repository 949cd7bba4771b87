// Records which version runs on each volume of this node, from the leader's descriptions
// (src/protocol/agent/versions.ts).
//
// A replica is recorded before it can write, and after the data from before its rollout was kept. So no
// generation with its writes has an earlier version, also without a leader. Members that the leader reports
// as started are recorded, too: that adds the digest of an image, members on other nodes, and replicas that
// have run since before an upgrade. After a restore of the cluster, no replica starts until the leader has
// read the record (src/features/volumes/versions/survivors.ts).

import { EventEmitter, once } from 'node:events';
import { dirname } from 'node:path';
import { messageOf } from '../../../src/lib/errors.ts';
import type { Log } from '../../../src/lib/log.ts';
import type { VolumeEpoch } from '../../../src/model/services/volume-schema.ts';
import { membersAfterStart, parseRecord, recordTextOf } from '../../../src/model/volumes/versions.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import type { GroupVersion } from '../../../src/protocol/agent/versions.ts';
import { whileWanted } from '../../deadline.ts';
import type { Records } from '../../replicas/records.ts';
import type { Launch, ReplicaStep } from '../../replicas/step.ts';
import { readRecord } from '../copier/records.ts';
import { unlessUnreadable, type VolumeDirectories } from '../directories.ts';
import type { VolumeExtension, VolumeHost } from '../orders/extension.ts';
import { labelVersion, versionLabelIn } from './store.ts';

const pruneMs = 3_600_000;

interface Options {
  readonly host: Pick<VolumeHost, 'layout' | 'orders'> & { readonly directories: VolumeDirectories };
  readonly records: Pick<Records, 'hasStarted'>;
  readonly log: Log;
}

type Members = GroupVersion['members'];

export class VersionRecorder implements VolumeExtension {
  readonly #options: Options;
  /** By uid: the last description of each volume's group. */
  readonly #descriptions = new Map<string, { readonly volume: VolumeEpoch; readonly members: Members }>();
  #prunedMs = -Infinity;
  /** The members that await the check, from the start of a session until its first orders. */
  #awaited: readonly string[] | undefined;

  /** Emits `orders`. */
  readonly #events = new EventEmitter().setMaxListeners(0);

  readonly step: ReplicaStep = {
    name: 'version',
    run: (launch) => {
      const replica = launch.replica.assigned;
      if (this.#options.records.hasStarted(replica.assignmentId)) return undefined;
      if (!this.#awaitsCheck(replica)) return this.#onStart(replica);
      return launch.waitFor('the leader to check the version of its data', this.#startAfterCheck(launch));
    },
  };

  constructor(options: Options) {
    this.#options = options;
  }

  onDescription({ volumes, members }: GroupVersion): void {
    for (const volume of volumes) {
      this.#descriptions.set(volume.uid, { volume, members });
      if (members.length === 0) this.#removeLabel(volume);
      else this.#record(volume, members);
    }
  }

  /** The id of the version of a volume's directory. */
  labelOf(volume: VolumeEpoch): string | undefined {
    const directory = this.#directoryOf(volume);
    return directory && versionLabelIn(directory);
  }

  onAwaited(members: readonly string[]): void {
    this.#awaited = members;
  }

  onOrders(): void {
    this.#awaited = undefined;
    this.#events.emit('orders');
    if (performance.now() - this.#prunedMs < pruneMs) return;
    this.#prunedMs = performance.now();
    const { host, log } = this.#options;
    try {
      if (host.layout.sites.own.obstacle() === undefined) host.layout.versions.prune(() => this.#usedIds());
    } catch (error) {
      log({ error: messageOf(error) }, 'failed to remove old records of versions');
    }
  }

  /** Removes an app's records with its last data, since they contain its variables. */
  onRemoval(): () => void {
    const { sites, versions } = this.#options.host.layout;
    const before = this.#usedIds();
    return () => {
      // Data on a missing disk may name it, too.
      if (sites.present().length > sites.disks.length) versions.removeReleased(before, this.#usedIds());
    };
  }

  #awaitsCheck({ service }: Assigned): boolean {
    return (this.#awaited ?? this.#options.host.orders().awaitingVersion)?.includes(service) === true;
  }

  async #startAfterCheck({ replica: { assigned }, isWanted }: Launch): Promise<void> {
    await whileWanted(isWanted, async (signal) => {
      while (this.#awaitsCheck(assigned) && !signal.aborted)
        await once(this.#events, 'orders', { signal }).catch(() => {});
    });
    if (isWanted()) this.#onStart(assigned);
  }

  #onStart(replica: Assigned): void {
    for (const claim of replica.volumes ?? [])
      if (this.#descriptions.get(claim.uid)?.volume.epoch !== claim.epoch) this.#removeLabel(claim);
    for (const { volume, members } of this.#descriptions.values()) {
      const own = members.find(({ member }) => member.name === replica.service);
      if (own === undefined) continue;
      const { revision = replica.revision } = own;
      if (revision < replica.revision) this.#removeLabel(volume);
      // A replica of an earlier revision runs what is recorded already.
      else if (revision === replica.revision)
        this.#record(volume, members.with(members.indexOf(own), { ...own, hasStarted: true }));
    }
  }

  #record(volume: VolumeEpoch, described: Members): void {
    const { versions } = this.#options.host.layout;
    this.#label(volume, (id) => {
      const recorded = parseRecord(versions.read(id) ?? '')?.members ?? [];
      const members = membersAfterStart(recorded, described);
      return members === undefined ? id : versions.add(recordTextOf(members));
    });
  }

  /**
   * Called when a version runs that the leader has not described. Its next description labels the volume
   * again.
   */
  #removeLabel(volume: VolumeEpoch): void {
    this.#label(volume, () => undefined);
  }

  #label(volume: VolumeEpoch, next: (id: string | undefined) => string | undefined): void {
    const directory = this.#directoryOf(volume);
    if (directory !== undefined) labelVersion(directory, next(versionLabelIn(directory)));
  }

  /** The volume's directory. Undefined unless this node has it in that epoch. */
  #directoryOf({ name, uid, epoch }: VolumeEpoch): string | undefined {
    const { directories } = this.#options.host;
    const marker = unlessUnreadable(() => directories.markerOf(name));
    return marker?.uid === uid && marker.epoch === epoch ? directories.pathOf(name) : undefined;
  }

  #usedIds(): readonly (string | undefined)[] {
    const { layout, directories } = this.#options.host;
    const ofCopy = (uid: string): string | undefined =>
      unlessUnreadable(() => readRecord(dirname(layout.pathOf('copies', uid)), uid))?.whole?.version;
    return [
      ...directories.list().map(({ name }) => versionLabelIn(directories.pathOf(name))),
      ...layout.entriesOf('copies').map(ofCopy),
      ...layout.kept().map(({ version }) => version),
    ];
  }
}
