// Waits for the backup of the state that the leader starts after that of a volume, since a recovery needs both.

import type { OrionClient } from '../../../client/index.ts';
import { isOrionError } from '../../../lib/errors.ts';
import { sleep } from '../../../lib/until.ts';
import type { Volume } from '../../../model/objects.ts';
import { newestFirst } from '../../../model/state-backups.ts';

const pollMs = 250;
/** The leader starts it at once, or not at all if nothing has changed. A peer of 0.5.0 does not say which. */
const beginMs = 1_000;
const storeMs = 120_000;

/** Returns why the targets of `volumes` may lack the current state. Calls `onWait` while it is sent to them. */
export async function awaitState(
  client: OrionClient,
  volumes: readonly Volume[],
  onWait: () => void,
): Promise<string | undefined> {
  const targets = new Set(volumes.flatMap(({ status }) => status.backup?.target ?? []));
  const ends = volumes.flatMap(
    ({ status }) => status.results?.find(({ kind }) => kind === 'backup')?.time ?? [],
  );
  const deadlineMs = performance.now() + storeMs;
  let quietMs = 0;
  try {
    while (performance.now() < deadlineMs) {
      const [newest] = newestFirst((await client.listAll('backups')).items);
      const copies =
        newest?.status.copies.filter(({ kind, name }) => kind === 'target' && targets.has(name)) ?? [];
      const isEnough =
        newest !== undefined &&
        (newest.status.coversLaterVolumes ?? ends.every((end) => end <= newest.metadata.createdAt));
      if (copies.some(({ state }) => state === 'pending')) {
        quietMs = 0;
        onWait();
      } else if (isEnough || quietMs >= beginMs) return copies.find(({ state }) => state === 'failed')?.error;
      else quietMs += pollMs;
      await sleep(pollMs);
    }
    return 'it is still running';
  } catch (error) {
    if (isOrionError(error)) return undefined; // The volumes are backed up, whatever this caller may read.
    throw error;
  }
}
