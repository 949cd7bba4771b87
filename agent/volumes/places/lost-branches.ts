// Lets a place on a mergerfs pool continue without a lost branch, once a user has accepted that. Any data in
// the place may then lack files, so `giveUpBranches` marks all of it as *doubted*.
//
// The marks are durable before the branch is given up.
//
// L1. Each volume is held back in its present epoch. A comparison with its last copy could not show the loss
//     of newer files.
// L2. Each copy is compared with its index before it counts again (copier/doubted.ts), and a conversion
//     starts over. Kept data counts as damaged, unless its checksums show that it is whole (copier/seals.ts).
//     Data that is staged, or about to be, is held back in the epoch that it begins (../directories.ts).

import * as fs from 'node:fs';
import { join } from 'node:path';
import { replaceFile } from '../../../src/platform/fs/durable-file.ts';
import { volumeMarkerSchema } from '../../../src/protocol/agent/agent-directory.ts';
import { closeGaps } from '../../file-systems/branch-marks.ts';
import { poolPathOf, syncOnBranches } from '../../file-systems/pools.ts';
import { traitsOf } from '../../file-systems/traits.ts';
import { readWhole } from '../../files.ts';
import { entriesIn, isDirectory, unlessUnreadable } from '../directories.ts';
import { doubtName, markerName } from '../paths.ts';

/** `place`: the identity of the directory `root`, if it has one. */
export function giveUpBranches(root: string, place: string | undefined): void {
  // A link leads to a volume on another disk.
  const directoriesIn = (area: string): string[] =>
    entriesIn(join(root, area))
      .flatMap((name) => (name.startsWith('.') ? [] : join(root, area, name)))
      .filter(isDirectory);
  const sync = (directory: string): void =>
    syncOnBranches(traitsOf(root).branches ?? [], poolPathOf(directory));
  const doubt = (directory: string, text: string): void => {
    replaceFile(join(directory, doubtName), text, { flush: true });
    sync(directory);
  };
  for (const directory of directoriesIn('')) {
    const marker = unlessUnreadable(() => readWhole(join(directory, markerName), volumeMarkerSchema));
    if (marker !== undefined) doubt(directory, String(marker.epoch));
  }
  for (const directory of ['.copies', '.kept', '.staged', '.scratch'].flatMap(directoriesIn))
    doubt(directory, '');
  for (const directory of directoriesIn('.filling')) {
    fs.rmSync(join(directory, 'index'), { force: true });
    sync(directory);
  }
  closeGaps(root, place);
}

/**
 * Whether a volume is held back in this epoch because of a lost branch (L1). `directory` is the volume's own.
 */
export const isInDoubt = (directory: string, epoch: number): boolean =>
  fs.existsSync(join(directory, doubtName)) &&
  (unlessUnreadable(() => Number(fs.readFileSync(join(directory, doubtName), 'utf8'))) ?? epoch) === epoch;
