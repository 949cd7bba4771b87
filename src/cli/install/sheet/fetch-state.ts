// Fetches the newest backup of the state from the targets of a recovery sheet.

import { isOrionError, OrionError } from '../../../lib/errors.ts';
import { saveBackupFile } from '../../../platform/fs/backup-file.ts';
import { parseRecoveryKey } from '../../../platform/pki/recovery-key.ts';
import type { Sheet } from '../../../platform/recovery-sheet/sheet.ts';
import {
  downloadBackup,
  lineOf,
  listBackups,
  newestBackups,
  type StoredBackup,
  type Target,
} from '../state-repository.ts';
import type { Dialogue } from './preparation.ts';

interface Fetch {
  readonly recoveryKey: string;
  /** The name or id of a backup. Undefined: the newest. */
  readonly at: string | undefined;
  readonly file: string;
}

type Found = StoredBackup & { readonly target: Target };

/** One target that responds is enough. Throws NOT_FOUND, or USAGE if the user has to choose. */
export async function fetchState(
  sheet: Sheet,
  { recoveryKey, at, file }: Fetch,
  { context, say }: Dialogue,
): Promise<void> {
  const keys = parseRecoveryKey(recoveryKey);
  const candidates: Found[] = [];
  for (const { name, repository, credentials } of sheet.targets) {
    const target = { repository, keys, env: { ...context.env, ...credentials } };
    say(`looking for backups at ${name}`);
    try {
      const listed = (await listBackups(target)).filter(({ name: own, snapshot }) =>
        [undefined, own, snapshot].includes(at),
      );
      for (const one of newestBackups(listed)) candidates.push({ ...one, target });
    } catch (error) {
      if (!isOrionError(error, 'NOT_FOUND', 'CONFLICT')) throw error;
      say(`warning: ${error.message}`);
    }
  }
  const chosen = choose(candidates, at === undefined ? sheet.clusterId : '', say);
  await saveBackupFile(file, downloadBackup(chosen.target, chosen));
}

/** A later backup of another cluster with the same key may be of an earlier recovery, or only of a rehearsal. */
function choose(candidates: readonly Found[], clusterId: string, say: Dialogue['say']): Found {
  const sorted = newestBackups(candidates.toSorted((a, b) => b.time.localeCompare(a.time)));
  const [newest] = sorted;
  if (newest === undefined)
    throw new OrionError(
      'NOT_FOUND',
      'No target of the sheet has such a backup of the state. If a target has moved, change its line "Repository", and leave out its check.',
    );
  const hasRival = sorted.some((one) => one !== newest && one.clusterId === newest.clusterId);
  if (newest.clusterId.startsWith(clusterId) && !hasRival) return newest;
  for (const one of sorted) say(lineOf(one));
  throw new OrionError(
    'USAGE',
    `The sheet is of cluster ${clusterId}, which was restored or taken over since. Choose one of these backups with --at.`,
  );
}
