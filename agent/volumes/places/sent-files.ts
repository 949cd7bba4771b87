// Checks whether a directory still has the files of the volume's last copy, by their names and times in the
// index. A file that has changed since counts as present. inspector.ts uses it to decide whether a replaced
// directory may be accepted.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { isBelow, separator } from '../copier/entry.ts';
import { IndexReader } from '../copier/index-file.ts';
import { readSent } from '../copier/lineage.ts';
import { unlessUnreadable } from '../directories.ts';

/** The agent waits for the comparison, so a larger volume is only sampled. */
const entriesMax = 200_000;
const filesMax = 10_000;
/** Linux refuses a path of this length, so the sample leaves it out. */
const refusedPathBytes = 4_096;

/** `within`: a path from `data`. Undefined if there is no index of this epoch, or it has no file there. */
export function hasSentFiles(
  { ledger, data, epoch }: { readonly ledger: string; readonly data: string; readonly epoch: number },
  within: string,
): boolean | undefined {
  const sent = readSent(ledger);
  if (sent?.epoch !== epoch) return undefined;
  const top = within === '' ? '' : Buffer.from(`/${within}`).toString('latin1').replaceAll('/', separator);
  const index = new IndexReader(join(ledger, sent.index));
  try {
    return unlessUnreadable(() => compare(index, data, top));
  } finally {
    index.close();
  }
}

function compare(index: IndexReader, data: string, top: string): boolean | undefined {
  let files = 0;
  for (let read = 0; read < entriesMax && files < filesMax; read++) {
    const entry = index.takeBefore(undefined);
    if (entry === undefined) break;
    if (entry.kind !== 'file' || (entry.path !== top && !isBelow(entry.path, top))) continue;
    const path = Buffer.concat([
      Buffer.from(data),
      Buffer.from(entry.path.replaceAll(separator, '/'), 'latin1'),
    ]);
    if (path.length >= refusedPathBytes) continue;
    const mtimeUs = Number(
      (unlessUnreadable(() => fs.lstatSync(path, { bigint: true }).mtimeNs) ?? -1n) / 1_000n,
    );
    // tar keeps only whole seconds.
    if (mtimeUs < entry.mtimeUs && mtimeUs !== entry.mtimeUs - (entry.mtimeUs % 1_000_000)) return false;
    files++;
  }
  return files === 0 ? undefined : true;
}
