// Hashes and random identities, in hex.

import {
  createHash,
  createHmac,
  hash,
  type Hash,
  randomBytes,
  randomUUID,
  timingSafeEqual,
} from 'node:crypto';

/** The first 128 bits of SHA-256 of a text: 32 hex digits. */
export function hash128(text: string): string {
  return hash('sha256', text, 'hex').slice(0, 32);
}

/** The first 128 bits of SHA-256 of a text, as a number. */
export function digest128(text: string): bigint {
  return BigInt(`0x${hash128(text)}`);
}

export function hmacSha256(key: string | Uint8Array, data: string | Uint8Array): Buffer {
  return createHmac('sha256', key).update(data).digest();
}

/** Compares in constant time. */
export function isSameSecret(a: string, b: string): boolean {
  return timingSafeEqual(hash('sha256', a, 'buffer'), hash('sha256', b, 'buffer'));
}

/** `bytes` random bytes from the system's generator, in hex. */
export function randomHex(bytes: number): string {
  return randomBytes(bytes).toString('hex');
}

/** A random id: 32 hex digits of which 122 bits are random. Many at once cost little. */
export function randomId(): string {
  return randomUUID().replaceAll('-', '');
}

/** An incremental SHA-256, for code that imports no Node module. */
export const createSha256 = (): Hash => createHash('sha256');
