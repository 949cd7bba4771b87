// The version of the data in a backup (src/model/volumes/version-schema.ts).
//
// Its record is the file `version.json` next to `data` in the snapshot. The tags repeat its summary, so a listing reads no file:
// `version:ID`, and `ran:NAME:FILES:VALUES:IMAGE@DIGEST` for each member. Earlier releases ignore both.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { Writable } from 'node:stream';
import { modelLimits } from '../../src/model/limits.ts';
import {
  type MemberSummary,
  memberSummarySchema,
  versionIdSchema,
  versionLimits,
} from '../../src/model/volumes/version-schema.ts';
import { parseRecord, summarizeMember, versionIdOf } from '../../src/model/volumes/versions.ts';
import { unlessUnreadable } from '../volumes/directories.ts';
import type { Restic } from './restic.ts';

export const versionFileName = 'version.json';
const idTag = 'version:';

const tagOf = ({ name, files, values, image = '', digest = '' }: MemberSummary): string =>
  `ran:${name}:${files}:${values}:${image}@${digest}`;

/** Writes the record into `directory`, and returns the tags of its snapshot. Returns none if there is no record, or no space for it. */
export function prepareVersion(directory: string, text: string | undefined): readonly string[] {
  const record = parseRecord(text ?? '');
  if (text === undefined || record === undefined) return [];
  const tags = unlessUnreadable(() => {
    fs.writeFileSync(join(directory, versionFileName), text, { mode: 0o600 });
    return [`${idTag}${versionIdOf(text)}`, ...record.members.map(summarizeMember).map(tagOf)];
  });
  return tags ?? [];
}

export const versionIdIn = (tags: readonly string[]): string | undefined =>
  versionIdSchema.safeParse(tags.find((tag) => tag.startsWith(idTag))?.slice(idTag.length)).data;

/** Leaves out the tags that are not valid. */
export const summaryIn = (tags: readonly string[]): MemberSummary[] =>
  tags
    .flatMap((tag) => {
      const [, name, files, values, image, digest] =
        /^ran:([^:]*):(\w*):(\w*):(.+)?@([^@]+)?$/.exec(tag) ?? [];
      return memberSummarySchema.safeParse({ name, files, values, image, digest }).data ?? [];
    })
    .slice(0, modelLimits.appMembersMax);

/** The record of a snapshot that was restored into `directory`. The data is worth more than its version, so this never throws. */
export function unpackedVersionIn(directory: string): string | undefined {
  const path = join(directory, versionFileName);
  try {
    const stats = fs.lstatSync(path);
    const isRecord = stats.isFile() && stats.size <= versionLimits.recordBytesMax;
    return isRecord ? fs.readFileSync(path, 'utf8') : undefined;
  } catch {
    return undefined;
  }
}

/** Rejects if the snapshot has no record, or one that is too large. */
export async function dumpVersion(restic: Restic, snapshot: string, signal: AbortSignal): Promise<string> {
  const pieces: Buffer[] = [];
  let bytes = 0;
  const output = new Writable({
    write(piece: Buffer, _encoding, done) {
      bytes += piece.length;
      pieces.push(piece);
      done(bytes > versionLimits.recordBytesMax ? new Error('the record of its version is too large') : null);
    },
  });
  await restic(['dump', '--quiet', '--no-lock', snapshot, `/${versionFileName}`], { signal, output });
  return Buffer.concat(pieces).toString();
}
