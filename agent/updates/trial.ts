// Tries the new images of an app on its data (../trials/trial.ts): a holder's pinned copy, or a local generation of the owner. Neither
// is changed, and large data is not copied.

import { messageOf } from '../../src/lib/errors.ts';
import type { VolumeId } from '../../src/model/services/volume-schema.ts';
import { readDiskSpaceSync } from '../../src/platform/fs/disk-space.ts';
import type { BodyOf } from '../../src/protocol/agent/declare.ts';
import type { tryUpdate } from '../../src/protocol/agent/updates.ts';
import { whileWanted } from '../deadline.ts';
import { mountOverlay, unmountOverlays } from '../trials/overlays.ts';
import { placeVolume, type TrialParts } from '../trials/preparation.ts';
import { runTrial, TrialFailure } from '../trials/trial.ts';
import type { HeldGeneration, VolumeHost } from '../volumes/orders/extension.ts';
import type { Work } from '../volumes/replication/jobs.ts';

export interface UpdateParts extends TrialParts {
  readonly host: Pick<VolumeHost, 'layout' | 'liveOf' | 'run' | 'withGenerations'>;
}

const steadyMs = 10_000;
/** The free space that a trial leaves: this share of its disk, up to `reserveBytesMax`. */
const reserveShare = 0.1;
const reserveBytesMax = 1024 ** 3;

/** Returns why a service does not work, if one does not. Rejects if the trial cannot run. */
export async function tryImages(
  parts: UpdateParts,
  { services, groups }: BodyOf<typeof tryUpdate>,
  outer: AbortSignal,
): Promise<TrialFailure | undefined> {
  const { host } = parts;
  // An error loses its class on its way through the copier.
  let failure: TrialFailure | undefined;
  await withData(host, groups, outer, (held, released) =>
    host.layout.withScratch((directory) =>
      whileWanted(
        () => hasSpace(directory),
        async (full) => {
          const signal = AbortSignal.any([released, full]);
          try {
            for (const one of held)
              await provide(host, one, placeVolume(directory, one.name), workOf(signal));
            await runTrial(parts, { services, directory, signal, steadyMs, onActivity: () => {} });
          } catch (error) {
            if (full.aborted) throw new Error('its disk has too little free space', { cause: error });
            if (released.aborted) throw new Error(messageOf(released.reason), { cause: error });
            if (!(error instanceof TrialFailure)) throw error;
            failure = error;
          } finally {
            unmountOverlays(directory);
          }
        },
      ),
    ),
  );
  return failure;
}

const workOf = (signal: AbortSignal): Work => ({ signal, onProgress: () => {} });

function hasSpace(directory: string): boolean {
  try {
    const { freeBytes, sizeBytes } = readDiskSpaceSync(directory);
    return freeBytes >= Math.min(reserveBytesMax, sizeBytes * reserveShare);
  } catch {
    return false;
  }
}

/** Runs `use` with a generation of each group. */
async function withData(
  host: UpdateParts['host'],
  [volumes, ...rest]: readonly (readonly VolumeId[])[],
  signal: AbortSignal,
  use: (held: readonly HeldGeneration[], signal: AbortSignal) => Promise<void>,
): Promise<void> {
  if (volumes === undefined) return use([], signal);
  const trees = volumes.flatMap((volume) => host.liveOf(volume) ?? []);
  const isCheap = (directory: string): Promise<boolean> =>
    host.run('isCheapToCopy', { trees, directory }, workOf(signal));
  if (trees.length > 0 && !(await host.layout.withScratch(isCheap)))
    throw new Error('the data is too large for a full copy, and its file system has no reflinks');
  return host.withGenerations(volumes, workOf(signal), (held, released) =>
    withData(host, rest, AbortSignal.any([signal, released]), (others, all) =>
      use([...held, ...others], all),
    ),
  );
}

async function provide(
  host: UpdateParts['host'],
  { name, data: from }: HeldGeneration,
  to: string,
  work: Work,
): Promise<void> {
  if (await mountOverlay(from, to)) return;
  const isCheap = (directory: string): Promise<boolean> =>
    host.run('isCheapToCopy', { trees: [{ data: from }], directory }, work);
  if (!(await host.layout.withScratch(isCheap)))
    throw new Error(
      `${name} is too large for a full copy, and an overlay needs root and a local file system`,
    );
  await host.run('copyTree', { from, to }, work);
}
