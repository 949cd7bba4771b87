// Inspects one volume that this node owns, and returns its fault, if any. It compares the directories with
// those that it last saw, and the volume's generations with those of the copies on other nodes. A volume that
// fails either comparison is *held back*: its files may be outdated, so nothing starts on them. Two files
// record the evidence:
//
//   .sights.json         in the place: what was last seen of each volume (sights.ts). Not in its directory, which may be the mount
//   NAME/witness.json    the copy that is ahead of the volume, so that it stays held back while that holder is down
//
// I1. Both files count for only one epoch. So a failover, a restore and `volume accept` release the volume,
//     and so does the return of its files.

import { join, relative } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import type { VolumeEpoch } from '../../../src/model/services/volume-schema.ts';
import { isAhead, type Lineage, offeredTo } from '../../../src/model/volumes/lineage.ts';
import { type VolumeFault, type Witness, witnessSchema } from '../../../src/protocol/agent/volume-orders.ts';
import { readWhole, writeWhole } from '../../files.ts';
import { hangs, hangsAt, sharesAround } from '../../shares/shares.ts';
import { LineageFile } from '../copier/lineage.ts';
import { unlessUnreadable, type VolumeDirectories } from '../directories.ts';
import type { VolumeLayout } from '../layout.ts';
import { dataName } from '../paths.ts';
import type { DiskFailure } from './disk-errors.ts';
import { isInDoubt } from './lost-branches.ts';
import type { NamedDisks } from './named-disks.ts';
import type { Place, PlaceState } from './place.ts';
import { hasSentFiles } from './sent-files.ts';
import {
  failureIn,
  findLostBranch,
  findReplaced,
  findUnmounted,
  type Sight,
  sightSchema,
  stampOf,
  type Observation,
  observeDirectories,
} from './sights.ts';

/** By uid. */
const sightsSchema = z.record(
  z.string(),
  z.object({ epoch: z.int(), sights: z.array(sightSchema).readonly() }),
);

type Sights = z.infer<typeof sightsSchema>;

type Fault = Pick<VolumeFault, 'kind' | 'message'>;

export interface Inspection {
  readonly fault?: Fault | undefined;
  /** Identifies its directories. Present only if they are the right ones and can be read. */
  readonly stamp?: string;
  /**
   * The mount point of a share with its files that does not respond. Only a fault of its place is known then.
   */
  readonly hungShare?: string;
}

export interface InspectorOptions {
  readonly place: Place;
  readonly disks?: NamedDisks;
  readonly directories: VolumeDirectories;
  readonly layout: VolumeLayout;
  /** See places/memory.ts. */
  readonly memory: string;
  readonly deviceFailureOf?: (uid: string, isMounted: boolean) => string | undefined;
}

export class Inspector {
  readonly #options: InspectorOptions;
  #sights: Sights = {};
  #savedSights: Sights = {};
  /**
   * By uid: the stamp of directories that lacked files. Copying some files there must not release the volume.
   */
  readonly #rejected = new Map<string, { readonly stamp: string; readonly sight: Sight }>();
  /** By uid, in case the disk takes no file. */
  readonly #witnesses = new Map<string, Witness>();

  constructor(options: InspectorOptions) {
    this.#options = options;
  }

  /** Reads the saved sights again, because the place is another directory than before. */
  reload(): void {
    this.#sights = this.#savedSights = unlessUnreadable(() => readWhole(this.#file, sightsSchema)) ?? {};
    this.#rejected.clear();
  }

  /**
   * Writes only a change. The next call tries again after a failure. `uids`: the volumes to remember;
   * default: all.
   */
  save(uids?: readonly string[]): void {
    const { place } = this.#options;
    if ((uids === undefined && this.#sights === this.#savedSights) || place.obstacle() !== undefined) return;
    for (const map of [this.#rejected, this.#witnesses])
      for (const uid of map.keys()) if (uids?.includes(uid) === false) map.delete(uid);
    this.#sights = Object.fromEntries(
      Object.entries(this.#sights).filter(([uid]) => uids?.includes(uid) ?? true),
    );
    unlessUnreadable(() => {
      if (!isDeepStrictEqual(this.#sights, this.#savedSights)) writeWhole(this.#file, this.#sights);
      this.#savedSights = this.#sights;
    });
  }

  /** The writable mount points in these volumes. */
  mountsOf(volumes: readonly VolumeEpoch[]): string[] {
    return volumes.flatMap((volume) =>
      (this.#knownSights(volume) ?? [])
        .filter(({ isMount, isWritable }) => isMount && isWritable)
        .map(({ path }) => join(this.#options.directories.pathOf(volume.name), path)),
    );
  }

  lineageOf(volume: VolumeEpoch): Lineage {
    const { directories, layout, memory } = this.#options;
    const paths = {
      directory: directories.pathOf(volume.name),
      ledger: layout.pathOf('sending', volume.uid),
      memory,
    };
    return new LineageFile(volume, paths).read();
  }

  /**
   * `volume` must not be waiting for its promotion. One without a directory has no fault, unless its disk is
   * the cause.
   */
  inspect(volume: VolumeEpoch, mountPoints: ReadonlySet<string>, witnesses: readonly Witness[]): Inspection {
    const { place, directories } = this.#options;
    const hungShare = [...sharesAround(place.root), ...directories.sharesOf(volume.name)].find(hangsAt);
    if (hungShare !== undefined) return { hungShare, fault: this.#faultOfOtherPlaces(volume) };
    const state = this.#worstPlaceStateOf(volume);
    if (state.kind !== 'present') return { fault: state };
    if (state.failure?.isReadable === false) return { fault: failing(state.failure) };
    const { name, uid, epoch } = volume;
    const directory = directories.pathOf(name);
    const isOnDevice = directories.isOnDevice(name);
    if (isOnDevice && uid in this.#sights)
      this.#sights = Object.fromEntries(Object.entries(this.#sights).filter(([key]) => key !== uid));
    const known = this.#knownSights(volume);
    const found = observeDirectories(directory, mountPoints);
    const failure = failureIn(known ?? [], found) ?? state.failure;
    if (failure?.isReadable === false) return { fault: failing(failure) };
    const marker = unlessUnreadable(() =>
      directories.hasData(name) ? directories.markerOf(name) : undefined,
    );
    const unmounted = findUnmounted(known ?? [], found.sights);
    if (unmounted !== undefined) {
      const message = `nothing is mounted at ${join(directory, unmounted.path)} any more`;
      return { fault: { kind: marker?.uid === uid ? 'heldBack' : 'missing', message } };
    }
    const isThere = marker?.uid === uid && marker.epoch === epoch;
    if (!isThere && failure !== undefined) return { fault: failing(failure) };
    if (marker?.uid !== uid || marker.epoch > epoch) return {};
    if (marker.epoch < epoch)
      return heldBack(`${directory} is from before its last move, failover or restore`);
    if (isInDoubt(directory, epoch))
      return heldBack('its pool has lost a branch, which may have had some of its files');
    const lost = findLostBranch(known ?? [], found.sights);
    if (lost !== undefined)
      return heldBack(`the pool at ${join(directory, lost.path)} lacks its branch ${lost.branch}`);
    const ahead = this.#findAhead(volume, witnesses);
    if (ahead !== undefined) return heldBack(`its files are older than the copy on ${ahead.node}`);
    if (isOnDevice) return this.#inspectDevice(uid, found, failure);
    const replaced = known && this.#findReplaced(volume, known, found.sights);
    if (replaced !== undefined)
      return heldBack(`${join(directory, replaced.path)} is not the directory that orion last saw`);
    if (failure === undefined && !isDeepStrictEqual(known, found.sights))
      this.#sights = { ...this.#sights, [uid]: { epoch, sights: found.sights } };
    return { fault: failure && failing(failure), stamp: stampOf(found.sights) };
  }

  /**
   * Inspects a synchronous volume. orion mounts it, so it needs no sights. The empty mount point gets no
   * stamp, and so is never copied.
   */
  #inspectDevice(
    uid: string,
    { sights, failures }: Observation,
    failure = failures.get(dataName),
  ): Inspection {
    const isMounted = sights.some(({ path, isMount }) => path === dataName && isMount);
    const message = this.#options.deviceFailureOf?.(uid, isMounted) ?? failure?.message;
    if (message !== undefined) return { fault: { kind: 'failing', message } };
    return isMounted ? { stamp: stampOf(sights) } : {};
  }

  /** For a volume with a share that hangs: the fault of those of its places that do respond. */
  #faultOfOtherPlaces(volume: VolumeEpoch): Fault | undefined {
    const { place, layout } = this.#options;
    if (place.hangs()) return undefined;
    const state = hangs(layout.sites.ofVolume(volume.uid).root)
      ? place.state()
      : this.#worstPlaceStateOf(volume);
    return state.kind === 'present' ? state.failure && failing(state.failure) : state;
  }

  /** The state of the default place, or of the volume's named disk if that is worse. */
  #worstPlaceStateOf({ uid }: VolumeEpoch): PlaceState {
    const { place, disks, layout } = this.#options;
    const state = place.state();
    if (state.kind !== 'present' || state.failure?.isReadable === false) return state;
    const { disk } = layout.sites.ofVolume(uid);
    return disk !== undefined && disks?.isFaulty({ disk }) === true ? disks.stateOf(disk) : state;
  }

  get #file(): string {
    return join(this.#options.place.root, '.sights.json');
  }

  /** Earlier sights count only in the same epoch (I1). */
  #knownSights({ uid, epoch }: VolumeEpoch): readonly Sight[] | undefined {
    const known = this.#sights[uid];
    return known?.epoch === epoch ? known.sights : undefined;
  }

  #findReplaced(
    { name, uid, epoch }: VolumeEpoch,
    known: readonly Sight[],
    found: readonly Sight[],
  ): Sight | undefined {
    const { directories, layout } = this.#options;
    const stamp = `${epoch} ${stampOf(found)}`;
    const rejected = this.#rejected.get(uid);
    if (rejected?.stamp === stamp) return rejected.sight;
    const sent = { ledger: layout.pathOf('sending', uid), data: directories.dataOf(name), epoch };
    const sight = findReplaced(known, found, (path) =>
      hasSentFiles(sent, relative(dataName, path || dataName)),
    );
    if (sight !== undefined) this.#rejected.set(uid, { stamp, sight });
    return sight;
  }

  /** Finds a copy that is ahead of the volume in its epoch, and saves that finding (I1). */
  #findAhead(volume: VolumeEpoch, witnesses: readonly Witness[]): Witness | undefined {
    const { name, uid, epoch } = volume;
    const file = join(this.#options.directories.pathOf(name), 'witness.json');
    const saved = unlessUnreadable(() => readWhole(file, witnessSchema));
    const candidates = [saved, this.#witnesses.get(uid), ...witnesses].flatMap((one) =>
      one?.uid === uid ? one : [],
    );
    if (candidates.length === 0) return undefined;
    const lineage = this.lineageOf(volume);
    const ahead = candidates.find((one) => isAhead(one, { epoch, follows: offeredTo(lineage, one.node) }));
    if (ahead === undefined || ahead === saved) return ahead;
    this.#witnesses.set(uid, ahead);
    unlessUnreadable(() => writeWhole(file, ahead));
    return ahead;
  }
}

const heldBack = (message: string): Inspection => ({ fault: { kind: 'heldBack', message } });

const failing = ({ message }: DiskFailure): Fault => ({ kind: 'failing', message });
