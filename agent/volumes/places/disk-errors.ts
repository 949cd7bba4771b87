// Detects disks that have I/O errors or have turned read-only: from the error of a call, by asking the
// kernel, or with a test write.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { isErrno, isInconclusive, messageOf } from '../../../src/lib/errors.ts';
import { writeWhole } from '../../files.ts';

/**
 * File systems report damage with codes that Node has no name for, so this lists the errors that have other
 * causes.
 */
export const isDiskError = (error: unknown): boolean =>
  error instanceof Error &&
  'syscall' in error &&
  !isErrno(error, 'ENOENT', 'ENOTDIR', 'EISDIR', 'ELOOP', 'EACCES', 'EPERM', 'ENOSPC', 'EDQUOT') &&
  !isInconclusive(error);

export interface DiskFailure {
  readonly message: string;
  /** It has only turned read-only. */
  readonly isReadable: boolean;
}

export const readOnly = (path: string): DiskFailure => ({
  message: `${path} is read-only`,
  isReadable: true,
});

export const failureOf = (path: string, error: unknown): DiskFailure =>
  isErrno(error, 'EROFS')
    ? readOnly(path)
    : { message: `${path} has I/O errors: ${messageOf(error)}`, isReadable: false };

/**
 * Asks the kernel whether `directory` could be written. `file` is opened for writing, too: after an error, ext4 may refuse that
 * although the mount is still marked as writable.
 */
export function findFailure(directory: string, file?: string): DiskFailure | undefined {
  try {
    fs.accessSync(directory, fs.constants.W_OK);
    if (file !== undefined) fs.closeSync(fs.openSync(file, 'r+'));
    return undefined;
  } catch (error) {
    if (isInconclusive(error)) throw error;
    return isDiskError(error) ? failureOf(directory, error) : undefined;
  }
}

/** Finds the failures that only a write shows. */
export async function testWrite(directory: string): Promise<DiskFailure | undefined> {
  const file = join(directory, '.probe');
  try {
    await fs.promises.writeFile(file, 'probe', { flush: true });
    return undefined;
  } catch (error) {
    return isDiskError(error) ? failureOf(directory, error) : undefined;
  } finally {
    await fs.promises.unlink(file).catch(() => {});
  }
}

/** A disk writes this much atomically. */
export const sectorBytes = 512;

/**
 * Like `writeWhole`. On a full disk, it overwrites a small file in place, so that a volume can still leave
 * that disk.
 */
export function writeEvenIfFull(path: string, value: unknown): void {
  try {
    writeWhole(path, value);
  } catch (error) {
    if (!isErrno(error, 'ENOSPC', 'EDQUOT')) throw error;
    const size = fs.statSync(path, { throwIfNoEntry: false })?.size ?? Infinity;
    const text = JSON.stringify(value);
    if (Math.max(size, Buffer.byteLength(text)) > sectorBytes) throw error;
    fs.writeFileSync(path, text.padEnd(size), { flag: 'r+', flush: true });
  }
}
