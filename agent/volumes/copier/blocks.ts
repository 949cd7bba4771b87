// Reads files in blocks of 64 KiB and hashes them. Indexes store these hashes, so comparing two indexes shows
// which blocks must be sent.
//
// Why not SHA-256: hashing decides the length of a pause, and GMAC is several times faster. It resists
// collisions only while its key is secret, so each volume has a random key that no service can read. Hashes
// are never shown, so the nonce can be fixed.

import { createCipheriv, randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { isErrno } from '../../../src/lib/errors.ts';
import { copierLimits } from './limits.ts';

const { blockBytes } = copierLimits;

export const hashBytes = 16;

export const zeroBlock: Buffer = Buffer.alloc(blockBytes);

/** The hash of zeros of any length, and of a block beyond the end of a file: growing a file thus takes no data. */
export const zeroHash: Buffer = Buffer.alloc(hashBytes);

/** Of a block that the disk cannot read, as when a checksum of btrfs or ZFS fails. It matches no data. */
export const unreadableHash: Buffer = Buffer.alloc(hashBytes, 0xff);

const nonce = Buffer.alloc(12);

export const newKey = (): string => randomBytes(16).toString('hex');

export const blockCountOf = (size: number): number => Math.ceil(size / blockBytes);

export const hashAt = (hashes: Buffer, block: number): Buffer =>
  block * hashBytes < hashes.length ? hashes.subarray(block * hashBytes, (block + 1) * hashBytes) : zeroHash;

export interface Block {
  readonly block: number;
  readonly data: Buffer;
  readonly hash: Buffer;
}

export class Hasher {
  readonly #key: Buffer;
  readonly #buffer = Buffer.allocUnsafe(blockBytes);

  constructor(key: string) {
    this.#key = Buffer.from(key, 'hex');
  }

  hash(data: Buffer): Buffer {
    if (data.equals(zeroBlock.subarray(0, data.length))) return zeroHash;
    const cipher = createCipheriv('aes-128-gcm', this.#key, nonce).setAAD(data);
    cipher.final();
    return cipher.getAuthTag();
  }

  /** The blocks of a file of `size` bytes, each valid until the next. */
  *read(file: number | undefined, size: number): Generator<Block> {
    for (let block = 0; block < blockCountOf(size); block++) yield this.readBlock(file, size, block);
  }

  /** Valid until the next call. Zeros replace what the file has lost meanwhile, and what the disk cannot read. */
  readBlock(file: number | undefined, size: number, block: number): Block {
    const position = block * blockBytes;
    const data = this.#buffer.subarray(0, Math.min(blockBytes, size - position));
    try {
      for (let done = 0; done < data.length;) {
        const length =
          file === undefined ? 0 : fs.readSync(file, data, done, data.length - done, position + done);
        if (length === 0) data.fill(0, done);
        done = length === 0 ? data.length : done + length;
      }
    } catch (error) {
      if (!isErrno(error, 'EIO')) throw error;
      return { block, data: data.fill(0), hash: unreadableHash };
    }
    return { block, data, hash: this.hash(data) };
  }
}
