// Tries the images of an app (../trials/trial.ts) on its data (trial-data.ts), within the free space of the disk.

import { messageOf } from '../../src/lib/errors.ts';
import type { BodyOf } from '../../src/protocol/agent/declare.ts';
import type { tryUpdate } from '../../src/protocol/agent/updates.ts';
import { whileWanted } from '../deadline.ts';
import { copyingTime } from '../trials/copy-up.ts';
import { TrialFailure } from '../trials/failure.ts';
import { hasFullOverlays, unmountOverlays } from '../trials/overlays.ts';
import type { TrialParts } from '../trials/preparation.ts';
import { runTrial, type Trial } from '../trials/trial.ts';
import { type DataHost, type Place, provideData, siteFor, spareBytesIn, withData } from './trial-data.ts';

export interface UpdateParts extends TrialParts {
  readonly host: DataHost;
}

type Request = BodyOf<typeof tryUpdate> & Pick<Trial, 'purpose'>;

const steadyMs = 10_000;

/** Returns why a service does not work, or else the sidecars that were left out. Rejects if the trial cannot run. */
export async function tryImages(
  parts: UpdateParts,
  request: Request,
  outer: AbortSignal,
): Promise<TrialFailure | readonly string[]> {
  const { host } = parts;
  // An error loses its class on its way through the copier.
  let result: TrialFailure | readonly string[] = [];
  await withData(host, request.groups, outer, (held, released) =>
    host.layout.withScratch(
      async (directory) => {
        try {
          await withinSpace(directory, async (full) => {
            const signal = AbortSignal.any([released, full]);
            result = await tryIn(parts, request, { held, directory, signal });
          });
        } catch (error) {
          if (!(error instanceof TrialFailure)) throw error;
          result = error;
        } finally {
          unmountOverlays(directory);
        }
      },
      siteFor(host, held),
    ),
  );
  return result;
}

/** A service that fails on a full disk is not at fault. */
function withinSpace(directory: string, work: (full: AbortSignal) => Promise<void>): Promise<void> {
  const hasSpace = (): boolean => spareBytesIn(directory) >= 0;
  return whileWanted(hasSpace, (full) =>
    work(full).catch((error: unknown) => {
      if (!full.aborted && hasSpace()) throw error;
      const problem = 'its disk has too little free space for the files that the app changes';
      throw new Error(`${problem}: free some space`, { cause: error });
    }),
  );
}

async function tryIn(
  parts: UpdateParts,
  { services, purpose }: Request,
  place: Place,
): Promise<readonly string[]> {
  const { directory, signal } = place;
  const { hasOverlays } = await provideData(parts.host, place);
  const excusedMs = hasOverlays ? copyingTime(() => spareBytesIn(directory)) : (): number => 0;
  try {
    return await runTrial(parts, {
      purpose,
      services,
      directory,
      signal,
      steadyMs,
      excusedMs,
      onActivity: () => {},
    });
  } catch (error) {
    const message = messageOf(error);
    if (!hasOverlays || hasFullOverlays() || !/EXDEV|cross-device link/i.test(message)) throw error;
    throw new Error(`an overlay in a system container cannot rename a directory: ${message}`, {
      cause: error,
    });
  }
}
