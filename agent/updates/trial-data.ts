// Gives a trial a writable view of the data of an app, without changing that data. `withData` pins a holder's
// copy or a local generation of the owner, and `provideData` mounts an overlay on it or copies it. With an
// overlay, only the files that the app opens for writing are copied.

import { once } from 'node:events';
import { statSync } from 'node:fs';
import { mebibytes } from '../../src/model/quantity.ts';
import type { VolumeId } from '../../src/model/services/volume-schema.ts';
import { readDiskSpaceSync } from '../../src/platform/fs/disk-space.ts';
import { hasReflinks, traitsOf } from '../file-systems/traits.ts';
import { copyUp, type Databases, findDatabases } from '../trials/copy-up.ts';
import { hasFullOverlays, mountOverlay } from '../trials/overlays.ts';
import { placeVolume } from '../trials/preparation.ts';
import type { HeldGeneration, VolumeHost } from '../volumes/orders/extension.ts';
import type { Site } from '../volumes/places/sites.ts';
import type { Work } from '../volumes/replication/jobs.ts';

export type DataHost = Pick<VolumeHost, 'layout' | 'liveOf' | 'run' | 'withGenerations'>;

export interface Place {
  readonly held: readonly HeldGeneration[];
  /** The scratch directory of the trial. */
  readonly directory: string;
  readonly signal: AbortSignal;
}

/** The free space that a trial leaves: this share of its disk, up to `reserveBytesMax`. */
const reserveShare = 0.1;
const reserveBytesMax = 1024 ** 3;

const silentWork = (signal: AbortSignal): Work => ({ signal, onProgress: () => {} });

/** The free space that a trial may use. Negative if there is none. */
export function spareBytesIn(directory: string): number {
  try {
    const { freeBytes, sizeBytes } = readDiskSpaceSync(directory);
    return freeBytes - Math.min(reserveBytesMax, sizeBytes * reserveShare);
  } catch {
    return -1;
  }
}

/** The disk for the changes: the agent's own, or a named one that has some of the data and more space. */
export function siteFor({ layout: { sites } }: DataHost, held: readonly HeldGeneration[]): Site {
  return held
    .map(({ data }) => sites.around(data))
    .filter(({ root }) => traitsOf(root).holdsOverlays)
    .reduce((best, one) => (spareBytesIn(one.root) > spareBytesIn(best.root) ? one : best), sites.own);
}

type Groups = readonly (readonly VolumeId[])[];
type Use = (held: readonly HeldGeneration[], signal: AbortSignal) => Promise<void>;

/**
 * Runs `use` with a generation of each group. Once its signal aborts, the data is released at once: a failover must not wait for a
 * trial that awaits its turn, its engine or a share. An overlay that is still mounted cannot change that data.
 */
export async function withData(host: DataHost, groups: Groups, signal: AbortSignal, use: Use): Promise<void> {
  let work: Promise<void> | undefined;
  try {
    await pinGroups(host, groups, signal, async (held, released) => {
      released.throwIfAborted();
      const aborted = once(released, 'abort');
      work = use(held, released);
      await Promise.race([work, aborted]);
      released.throwIfAborted();
    });
  } finally {
    await work?.catch(() => {});
  }
}

/** Pins a generation of each group, one after the other, and calls `use` with all of them. */
async function pinGroups(
  host: DataHost,
  [volumes, ...rest]: Groups,
  signal: AbortSignal,
  use: Use,
): Promise<void> {
  if (volumes === undefined) return use([], signal);
  const trees = volumes.flatMap((volume) => host.liveOf(volume) ?? []);
  const isCheap = (directory: string): Promise<boolean> =>
    host.run('isCheapToCopy', { trees, directory }, silentWork(signal));
  if (trees.length > 0 && !(await host.layout.withScratch(isCheap)))
    throw new Error('the data is too large for a full copy, and its file system has no reflinks');
  return host.withGenerations(volumes, silentWork(signal), (held, released) =>
    pinGroups(host, rest, AbortSignal.any([signal, released]), (others, all) =>
      use([...held, ...others], all),
    ),
  );
}

/**
 * Puts each volume into the directory of the trial. Throws before it copies databases for which there is no
 * space.
 */
export async function provideData(
  host: DataHost,
  { held, directory, signal }: Place,
): Promise<{ readonly hasOverlays: boolean }> {
  const overlays: { readonly data: string; readonly databases: Databases }[] = [];
  let neededBytes = 0;
  for (const volume of held) {
    const data = placeVolume(directory, volume.name);
    if ((await provideVolume(host, volume, data, silentWork(signal))) === 'copy') continue;
    const databases = await findDatabases(volume.data, signal);
    const isCloned = statSync(volume.data).dev === statSync(directory).dev && hasReflinks(directory);
    if (!isCloned) neededBytes += databases.bytes;
    overlays.push({ data, databases });
  }
  const spareBytes = Math.max(0, spareBytesIn(directory));
  if (neededBytes > spareBytes)
    throw new Error(
      `PostgreSQL needs a copy of all its ${mebibytes(neededBytes)} to recover, and the disk can spare ${mebibytes(spareBytes)}: free some space`,
    );
  for (const { data, databases } of overlays) await copyUp(data, databases, signal);
  return { hasOverlays: overlays.length > 0 };
}

/**
 * Prefers an overlay. In a user namespace, an overlay cannot do all that a plain directory can, so a cheap
 * copy comes first there.
 */
async function provideVolume(
  host: DataHost,
  { name, data: from }: HeldGeneration,
  to: string,
  work: Work,
): Promise<'overlay' | 'copy'> {
  if (hasFullOverlays() && (await mountOverlay(from, to))) return 'overlay';
  const isCheap = (directory: string): Promise<boolean> =>
    host.run('isCheapToCopy', { trees: [{ data: from }], directory }, work);
  if (await host.layout.withScratch(isCheap, host.layout.sites.around(to))) {
    await host.run('copyTree', { from, to }, work);
    return 'copy';
  }
  if (!hasFullOverlays() && (await mountOverlay(from, to))) return 'overlay';
  throw new Error(`${name} is too large for a full copy, and an overlay needs root and a local file system`);
}
