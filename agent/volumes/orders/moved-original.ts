// Stages data by reference: the staged directory gets a small file that says where the data is, instead of
// the data. Conversions use `stageMove` for their finished copy or, with `--move`, for the original. Restores
// use `stageRevert` for a copy that will be reverted to thin kept data (copier/revert.ts).
//
// The data is renamed only after the cluster has committed the operation, so an earlier failure leaves it
// where it was.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { rename, syncDirectory, writeFile } from '../../file-systems/operations.ts';
import { dataName } from '../paths.ts';

const recordName = 'original';
const revertName = 'revert';

/** Records that the copy must be reverted to the thin kept data `id`. */
export const stageRevert = (directory: string, id: string): void =>
  writeFile(join(directory, revertName), id);

export const cancelRevert = (directory: string): void => fs.rmSync(join(directory, revertName));

/** The id of the kept data to which the copier must still turn the copy back. */
export function pendingRevertId(directory: string): string | undefined {
  const file = join(directory, revertName);
  return fs.existsSync(file) && !fs.existsSync(join(directory, dataName))
    ? fs.readFileSync(file, 'utf8')
    : undefined;
}

export const stageMove = (directory: string, original: string): void =>
  writeFile(join(directory, recordName), original);

/** Whether `directory` has the files of a volume, or says where they are. */
export const hasStagedData = (directory: string): boolean =>
  [dataName, recordName, revertName].some((name) => fs.existsSync(join(directory, name)));

/** Whether `directory` has a renamed original, of which there may be no other copy. */
export const hasMovedOriginal = (directory: string): boolean =>
  fs.existsSync(join(directory, dataName)) &&
  [recordName, revertName].some((name) => fs.existsSync(join(directory, name)));

/** Renames the referenced data into `directory`, durably. Does nothing if that has `data` already. */
export function takeOriginal(directory: string): void {
  if (fs.existsSync(join(directory, dataName))) return;
  const original = fs.readFileSync(join(directory, recordName), 'utf8');
  rename(original, join(directory, dataName));
  for (const parent of [directory, dirname(original)]) syncDirectory(parent);
}
