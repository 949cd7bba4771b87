// Encrypts the archives of mounted files (src/model/services/mounted-files.ts). A secret is the key, a dot, and the SHA-256 of the
// plain archive, both in hex.

import { createHash, randomBytes } from 'node:crypto';
import { OrionError } from '../../lib/errors.ts';
import { sealBytes, unsealBytes } from './sealing.ts';

const purpose = 'mounted files';

const digestOf = (tar: Buffer): string => createHash('sha256').update(tar).digest('hex');

export function encryptArchive(tar: Buffer): { readonly content: Buffer; readonly secret: string } {
  const key = randomBytes(32);
  const secret = `${key.toString('hex')}.${digestOf(tar)}`;
  return { content: sealBytes(key, tar, purpose), secret };
}

/** Throws FORBIDDEN. */
export function decryptArchive(content: Buffer, secret: string): Buffer {
  const [key = '', digest] = secret.split('.');
  const tar = unsealBytes(Buffer.from(key, 'hex'), content, purpose);
  if (digestOf(tar) !== digest)
    throw new OrionError('FORBIDDEN', 'they do not match their digest: an admin must apply them again');
  return tar;
}

/** Whether two secrets claim the same plain archive. */
export const haveSameContent = (one: string, other: string): boolean =>
  one.split('.')[1] === other.split('.')[1];
