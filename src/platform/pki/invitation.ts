// Join tokens. A token holds the cluster's addresses, its CA's fingerprint, and a secret that admits one machine, once.
//
// Format: base64url of role (1 byte), secret (16), SHA-256 of the CA (32), comma-separated addresses, checksum (4).

import { createHash, randomBytes } from 'node:crypto';
import { OrionError } from '../../lib/errors.ts';
import type { MachineRole } from '../../model/security/security.ts';

export interface Invitation {
  readonly role: MachineRole;
  /** Hex. */
  readonly secret: string;
  /** SHA-256 of the CA certificate, in hex. */
  readonly authority: string;
  /** `host:port` of the APIs of peers. */
  readonly peers: readonly string[];
}

const roles: readonly MachineRole[] = ['peer', 'agent'];
const secretBytes = 16;
const hashBytes = 32;
const checksumBytes = 4;
const peersMax = 5;

export const newInvitation = (about: Omit<Invitation, 'secret'>): Invitation => ({
  ...about,
  secret: randomBytes(secretBytes).toString('hex'),
});

/** The id under which the cluster stores it. */
export const inviteIdOf = ({ secret }: Pick<Invitation, 'secret'>): string =>
  createHash('sha256').update(secret).digest('hex');

export function encodeInvitation({ role, secret, authority, peers }: Invitation): string {
  const content = Buffer.concat([
    Buffer.from([roles.indexOf(role)]),
    Buffer.from(secret, 'hex'),
    Buffer.from(authority, 'hex'),
    Buffer.from(peers.slice(0, peersMax).join(',')),
  ]);
  return Buffer.concat([content, checksumOf(content)]).toString('base64url');
}

/** `text` is the token, or a line that ends with it. Throws USAGE. */
export function parseInvitation(text: string): Invitation {
  const token = text.trim().split(/\s+/).at(-1) ?? '';
  const bytes = Buffer.from(token, 'base64url');
  const content = bytes.subarray(0, -checksumBytes);
  const role = roles[content[0] ?? roles.length];
  const isWhole = checksumOf(content).equals(bytes.subarray(-checksumBytes));
  if (role === undefined || !isWhole || !/^[\w-]+$/.test(token)) {
    const message =
      'Invalid or incomplete join token. Copy the whole line that `orion cluster invite` printed.';
    throw new OrionError('USAGE', message);
  }
  const secretEnd = 1 + secretBytes;
  return {
    role,
    secret: content.subarray(1, secretEnd).toString('hex'),
    authority: content.subarray(secretEnd, secretEnd + hashBytes).toString('hex'),
    peers: content
      .subarray(secretEnd + hashBytes)
      .toString()
      .split(','),
  };
}

const checksumOf = (content: Uint8Array): Buffer =>
  createHash('sha256').update(content).digest().subarray(0, checksumBytes);
