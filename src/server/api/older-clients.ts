// Refuses a command line from before the previous release (src/model/level.ts, L5). It names its version in User-Agent from 0.6.0 on.

import { OrionError } from '../../lib/errors.ts';
import { oldestRelease } from '../../model/level.ts';
import { version } from '../../model/version.ts';

/** Throws LEVEL_TOO_LOW. */
export function assertRecentClient(userAgent = ''): void {
  const theirs = /^orion\/(\d{1,6}\.\d{1,6}\.\d{1,6})/.exec(userAgent)?.[1];
  if (theirs === undefined || theirs.localeCompare(oldestRelease, 'en', { numeric: true }) >= 0) return;
  throw new OrionError(
    'LEVEL_TOO_LOW',
    `This command is orion ${theirs}, and the cluster, with ${version}, needs ${oldestRelease} or later.`,
  );
}
