// Finds device files.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { modelLimits } from '../../src/model/limits.ts';
import { isUnlistedDevice } from '../../src/model/scheduling/devices.ts';

/** The devices that a node reports. `root`: where /dev is. */
export const listDevices = (root = '/'): string[] => {
  const nameOf = (path: string): string => path.slice(join(root, 'dev').length - '/dev'.length);
  const found = findDevices(join(root, 'dev'), (path) => isUnlistedDevice(nameOf(path)));
  return found.map(nameOf).filter((name) => name.length <= 256);
};

/**
 * The devices and links to devices at or below `path`, at most `devicesMax`, in a stable order. Below `path` it enters no link, and no
 * directory that other users can write, such as /dev/shm.
 */
export function findDevices(path: string, isSkipped = (_path: string): boolean => false): readonly string[] {
  const found: string[] = [];
  const queue = [path];
  for (const next of queue) {
    if (found.length === modelLimits.devicesMax) break;
    try {
      const stats = fs.statSync(next);
      if (stats.isCharacterDevice() || stats.isBlockDevice()) found.push(next);
      if (!stats.isDirectory() || (next !== path && !isClosedDirectory(fs.lstatSync(next)))) continue;
      const entries = fs.readdirSync(next).map((name) => join(next, name));
      queue.push(...entries.toSorted().filter((entry) => !isSkipped(entry)));
    } catch {
      // It was unplugged, or the agent may not look there.
    }
  }
  return found;
}

const isClosedDirectory = (stats: fs.Stats): boolean => stats.isDirectory() && (stats.mode & 0o002) === 0;
