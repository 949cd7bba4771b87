// A backup of the state as a target keeps it: one file in a restic repository, each line a piece sealed to the recovery key.
//
// The repository's name and password derive from the public half of that key. So peers can write, the key's owner needs no other
// secret, and a new cluster gets a repository of its own. Agents learn the password, but cannot open the file.

import { KiB } from '../../lib/limits.ts';
import { batched } from '../fs/backup-file.ts';
import { type BoxKeys, derivedKey, sealTo, unsealFrom } from './sealing.ts';

export const sealedBackupFile = 'state.sealed';

const pieceBytes = 256 * KiB;
const purposeOf = (piece: number): string => `piece ${piece} of a backup`;

/** No volume can have this name. */
export function stateRepository(publicKey: string): { readonly name: string; readonly password: string } {
  const derived = (purpose: string): string =>
    derivedKey(Buffer.from(publicKey, 'base64url'), purpose).toString('hex');
  return {
    name: `_cluster-${derived('repository name').slice(0, 12)}`,
    password: derived('repository password'),
  };
}

export async function* sealBackup(
  publicKey: string,
  content: AsyncIterable<Uint8Array>,
): AsyncGenerator<string, void, undefined> {
  let number = 0;
  for await (const piece of batched(content, pieceBytes)) {
    yield `${sealTo(publicKey, piece, purposeOf(number))}\n`;
    number += 1;
  }
}

/** Throws FORBIDDEN for an altered piece. The hash at the end of the backup reveals missing ones. */
export async function* unsealBackup(
  keys: BoxKeys,
  text: AsyncIterable<string | Buffer>,
): AsyncGenerator<Buffer, void, undefined> {
  let number = 0;
  let rest = '';
  for await (const part of text) {
    const lines = (rest + part.toString()).split('\n');
    rest = lines.pop() ?? '';
    if (rest.length > 2 * pieceBytes) return;
    for (const line of lines) {
      yield unsealFrom(keys, line, purposeOf(number));
      number += 1;
    }
  }
}
