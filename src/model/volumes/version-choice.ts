// Program and data go back together. A restore of data on which another program ran therefore needs the user's choice: to restore that
// version as well, or to keep the current one. The leader enforces that, and the command line asks before it sends the request.

import { OrionError } from '../../lib/errors.ts';
import type { HistoryEntry, RestoreBody } from './history-schema.ts';

export type VersionChoice = Pick<RestoreBody, 'withVersion' | 'keepVersion'>;

/** A sentence for each service or job that ran another program on one of `entries`. */
export const otherProgramsOf = (entries: readonly Pick<HistoryEntry, 'version'>[]): readonly string[] => [
  ...new Set(
    entries
      .flatMap(({ version }) => version?.differences ?? [])
      .flatMap(({ isOtherProgram, message }) => (isOtherProgram === true ? message : [])),
  ),
];

export const versionChoiceRequired = (differences: readonly string[]): OrionError =>
  new OrionError(
    'CHOICE_REQUIRED',
    `Nothing was restored, since ${differences.join('; ')}. Add --with-version to restore that version, too, or --keep-version to start the current one on the restored data.`,
  );
