// Encrypts the archives of mounted files (src/model/services/mounted-files.ts). A secret is the key, a dot, and the SHA-256 of the
// plain archive, both in hex.

import { createHash, randomBytes } from 'node:crypto';
import { sealBytes, unsealBytes } from './sealing.ts';

const purpose = 'mounted files';

export function encryptArchive(tar: Buffer): { readonly content: Buffer; readonly secret: string } {
  const key = randomBytes(32);
  const secret = `${key.toString('hex')}.${createHash('sha256').update(tar).digest('hex')}`;
  return { content: sealBytes(key, tar, purpose), secret };
}

/** Throws FORBIDDEN. */
export const decryptArchive = (content: Buffer, secret: string): Buffer =>
  unsealBytes(Buffer.from(secret.split('.')[0] ?? '', 'hex'), content, purpose);

/** Whether two secrets are those of the same plain archive. */
export const haveSameContent = (one: string, other: string): boolean =>
  one.split('.')[1] === other.split('.')[1];
