// The parts of `orion doctor` and `orion uninstall` that concern synchronous volumes.

import { existsSync, realpathSync } from 'node:fs';
import { OrionError } from '../../lib/errors.ts';
import type { Node, Volume } from '../../model/objects.ts';
import { currentMirrorOf } from '../../model/volumes/mirrors.ts';
import { namesIn } from '../../platform/fs/directories.ts';
import { readMountTable } from '../../platform/fs/mount-table.ts';
import { readOr } from '../../platform/process/proc-files.ts';
import { good, type Result, warning, wrong } from './finding.ts';
import { volumeRoots } from './machine.ts';
import type { System } from './system.ts';

/** `problem`: what this machine lacks. That is only a warning while other nodes mirror all volumes with `sync`. */
export function checkSync(
  { problem, weakness }: NonNullable<Node['status']['sync']>,
  volumes: readonly Volume[] = [],
): Result {
  if (problem === undefined)
    return good(
      `it can have synchronous volumes${weakness === undefined ? '' : ` only with \`weakSync: true\`: ${weakness}`}`,
    );
  const asking = volumes.filter(({ spec }) => spec.sync === true);
  if (asking.length === 0) return good(`only needed for synchronous volumes: ${problem}`);
  const found = 'it cannot have synchronous volumes';
  const unmirrored = asking.find((one) => currentMirrorOf(one) === undefined);
  return unmirrored === undefined
    ? warning(found, problem)
    : wrong(`${found}, and ${unmirrored.metadata.name} has no current mirror`, problem);
}

/**
 * Throws CONFLICT if the kernel still uses an image, which only a running agent closes. Deleting mounted files would delete them
 * on the mirror, too, or hang on a frozen device. This check touches no mount.
 */
export function assertDevicesClosed(directory: string, { root }: Pick<System, 'root'>): void {
  const areas = volumeRoots(directory).flatMap((one) =>
    existsSync(one) ? `${realpathSync(one)}/.devices/` : [],
  );
  const used = [
    ...readMountTable(readOr(`${root}/proc/self/mountinfo`)).map(({ point }) => point),
    ...namesIn(`${root}/sys/block`).map((name) =>
      readOr(`${root}/sys/block/${name}/loop/backing_file`).trim(),
    ),
  ].find((path) => areas.some((area) => path.startsWith(area)));
  if (used === undefined) return;
  throw new OrionError(
    'CONFLICT',
    `a synchronous volume still uses ${used}, so nothing was removed: start the agent or reboot, and run this again`,
  );
}
