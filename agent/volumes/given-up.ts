// Notes about the kept data that a node has given up for space. Each is a warning of its volume, also after a
// restart, and keeps other nodes from sending that data again. They are empty files, which need no block:
// `.kept.given-up/UID ID`, next to the area `kept`.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { syncDirectory } from '../file-systems/operations.ts';
import { entriesIn } from './directories.ts';
import type { KeptEntry } from './layout.ts';

type Named = Pick<KeptEntry, 'uid' | 'id'>;

const directoryOf = (kept: string): string => `${kept}.given-up`;

const fileOf = (kept: string, { uid, id }: Named): string => join(directoryOf(kept), `${uid} ${id}`);

/** Precedes the removal. Throws if the disk takes nothing, and the entry then stays. */
export function noteGivenUp(kept: string, entry: Named): void {
  fs.mkdirSync(directoryOf(kept), { recursive: true, mode: 0o700 });
  fs.writeFileSync(fileOf(kept, entry), '');
  syncDirectory(directoryOf(kept));
}

export const wasGivenUp = (kept: string, entry: Named): boolean => fs.existsSync(fileOf(kept, entry));

export const givenUpWarnings = (kept: string): { uid: string; message: string }[] =>
  entriesIn(directoryOf(kept)).map((name) => {
    const [uid = '', id] = name.split(' ');
    return {
      uid,
      message: `the data from before a change of images (${id}) was removed from a node whose disk is nearly full: free some space`,
    };
  });

/** The paths of the notes. */
export const givenUpNotes = (kept: string): string[] =>
  entriesIn(directoryOf(kept)).map((name) => join(directoryOf(kept), name));
