// Records takeovers at a backup target, so that the retention of the other side spares the backups that this
// side needs. Each mark is a snapshot in the target's identity repository (T3 of src/model/volumes/sides.ts).

import * as fs from 'node:fs/promises';
import { join } from 'node:path';
import { sideTag } from '../../src/model/volumes/sides.ts';
import { type ListedSnapshot, type OpenRepository, readSnapshots, resticTime } from './repository.ts';

const markFile = 'takeover-mark';

export const readMarks = async (
  { identity, spec }: OpenRepository,
  signal: AbortSignal,
): Promise<readonly ListedSnapshot[]> =>
  identity === undefined ? [] : readSnapshots(identity, spec.location, signal);

/** Marks the latest takeover of this side, unless the target has its mark. `directory`: the agent's. */
export async function markTakeover(
  directory: string,
  repository: OpenRepository,
  signal: AbortSignal,
): Promise<void> {
  const takeover = repository.spec.lineage?.at(-1);
  if (takeover === undefined || repository.identity === undefined) return;
  const { id, time } = takeover;
  if ((await readMarks(repository, signal)).some(({ side }) => side === id)) return;
  await fs.writeFile(join(directory, markFile), `${id} ${time}\n`);
  const about = ['--host', 'orion', '--tag', `${sideTag}${id}`, '--time', resticTime(time)];
  await repository.identity(['backup', '--quiet', '--no-cache', ...about, markFile], {
    signal,
    cwd: directory,
  });
  await fs.rm(join(directory, markFile));
}
