// What the readers of directories and of backups have in common: pages, times and errors.

import { OrionError } from '../../../src/lib/errors.ts';

export const pageFilesMax = 500;

const lastMs = Date.parse('9999-12-31T00:00:00Z');

/** A file may have any time, also one that RFC 3339 cannot express. */
export const modifiedTimeText = (ms: number): string =>
  new Date(Math.min(Math.max(ms || 0, 0), lastMs)).toISOString();

export const noSuchPath = (path: string): OrionError =>
  new OrionError(
    'NOT_FOUND',
    `This data has no "${path}": list its directory, or choose another entry of the history.`,
  );

export const notDirectory = (path: string): OrionError =>
  new OrionError('INVALID', `"${path}" is not a directory. Symbolic links are not followed.`);

export const notFile = (path: string): OrionError =>
  new OrionError('INVALID', `"${path}" is not a regular file, so it cannot be downloaded.`);
