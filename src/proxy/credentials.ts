// The credentials of an attached agent: in its directory, or in its attachment if it is another user (src/protocol/agent/proxy-link.ts, L5).

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { CredentialFile, type Credentials, fileNameOfCredentials } from '../platform/pki/credentials.ts';
import type { Attachment } from './local-nodes.ts';

/** A directory, or the credentials themselves. */
export type CredentialSource = string | Credentials | undefined;

export const credentialSourceOf = ({ directory, isolated }: Attachment): CredentialSource =>
  isolated === undefined ? directory : isolated.credentials;

/** Those for TLS, which need no box. */
export const certificateSourceOf = (attachment: Attachment): CredentialSource =>
  attachment.credentials === undefined
    ? credentialSourceOf(attachment)
    : { ...attachment.credentials, box: { publicKey: '', privateKey: '' } };

/** Undefined in an insecure cluster. Throws CONFIG_INVALID for a damaged file. */
export const credentialsFrom = (source: CredentialSource): Credentials | undefined =>
  typeof source === 'string' ? new CredentialFile(source).current : source;

/** Changes with the credentials, and is cheaper to get. Empty if there are none. */
export function credentialTextFrom(source: CredentialSource): string {
  if (typeof source !== 'string') return source === undefined ? '' : JSON.stringify(source);
  try {
    return readFileSync(join(source, fileNameOfCredentials), 'utf8');
  } catch {
    return '';
  }
}
