// Reads files of /proc, which vanish with their process or belong to another user. Both count as empty.

import * as fs from 'node:fs';

export function linkOr(path: string): string {
  try {
    return fs.readlinkSync(path);
  } catch {
    return '';
  }
}

export function readOr(path: string): string {
  try {
    return fs.readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
