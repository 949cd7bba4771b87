// Makes the directory of a backup target, which orion does not create on the system disk.

import { mkdirSync } from 'node:fs';

export function madeDirectory(path: string): string {
  mkdirSync(path, { recursive: true });
  return path;
}
