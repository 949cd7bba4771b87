// Finds out whether an original has changed since its conversion.
//
// The change times of its files show that, and name the file, unless the clock was set back. So a conversion also leaves a *seal* in
// the agent's directory: a checksum of all those times.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { hash128 } from '../../../src/lib/hash.ts';
import type { Finding } from '../../../src/model/volumes/conversion-schema.ts';
import { unlessSnapshots } from '../../../src/platform/fs/zfs-snapshots.ts';
import { readOr } from '../../../src/platform/process/proc-files.ts';
import { run } from '../../../src/platform/process/run.ts';
import { writeFile } from '../../file-systems/operations.ts';

export type Edit = Pick<Finding, 'edited' | 'isPartlySearched'>;

type ToolOptions = Parameters<typeof run>[1];

/** An original without links in its path, as it was at `time`. */
export interface Moment {
  readonly agentDirectory: string;
  readonly path: string;
  readonly time: string;
}

const walk = (path: string): readonly string[] => ['find', path, '-xdev', ...unlessSnapshots];

export const checksumOf = (path: string, options: ToolOptions): Promise<string> =>
  run(['sh', '-c', '"$@" | cksum', 'sh', ...walk(path), '-printf', '%C@\\n'], options);

const sealFileOf = ({ agentDirectory, path }: Moment): string => join(agentDirectory, 'seals', hash128(path));

/** Replaces the earlier seal of that path. */
export function seal(moment: Moment, checksum: string): void {
  const file = sealFileOf(moment);
  fs.mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  writeFile(file, `${moment.time}\t${checksum}`);
}

/** The first file that has changed since then, or else the first directory, or else the original itself if it has broken its seal. */
export async function findEdit(moment: Moment, options: ToolOptions): Promise<Edit> {
  const { path, time } = moment;
  for (const type of ['f', 'd']) {
    const found = await run([...walk(path), '-type', type, '-newerct', time, '-print0', '-quit'], options);
    if (found !== '') return { edited: found.slice(0, -1) };
  }
  const [sealedAt, checksum] = readOr(sealFileOf(moment)).split('\t');
  return sealedAt === time && checksum !== (await checksumOf(path, options)) ? { edited: path } : {};
}
