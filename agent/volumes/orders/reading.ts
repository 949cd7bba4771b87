// Gives backups, exports and copies access to the data of volumes, unless the disk or the files have a fault
// (C6 of reconciler.ts).

import { join } from 'node:path';
import { OrionError } from '../../../src/lib/errors.ts';
import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import { localCopyIn } from '../layout.ts';
import { dataName } from '../paths.ts';
import { versionLabelIn } from '../versions/store.ts';
import type { VolumeHost } from './extension.ts';
import type { VolumeParts } from './parts.ts';

/**
 * Inspects the volumes again, and throws CONFLICT if they cannot be read. `mustWrite`: they must also be
 * writable, since a move marks the directory.
 */
export function assertReadable(
  { place, directories, ownership, faults }: VolumeParts,
  volumes: readonly VolumeId[],
  mustWrite = false,
): void {
  place.use();
  faults.review();
  for (const group of volumes.flatMap(({ uid }) => ownership.groupOf(uid) ?? [])) {
    const hang = faults.hungShareMessageOf(group);
    if (hang !== undefined) throw new OrionError('CONFLICT', `${hang}: retry when it is back`);
    const fault = faults.faultOf(group);
    if (fault !== undefined && (mustWrite || faults.stampsOf(group) === undefined))
      throw new OrionError('CONFLICT', `${fault.message}: see \`orion describe volume ${fault.name}\``);
    if (
      faults.stampsOf(group) === undefined &&
      group.volumes.some(({ name }) => directories.isOnDevice(name))
    )
      throw new OrionError('CONFLICT', 'a synchronous volume of its group is not mounted yet');
    // A postponed review leaves the earlier findings, or none.
    const names = group.volumes.map(({ name }) => name);
    if (faults.isPostponed && (faults.stampsOf(group) === undefined || !faults.confirms(names)))
      throw new OrionError('CONFLICT', 'a file system of its node is slow to respond: retry in a moment');
  }
}

/** Implements {@link VolumeHost.withGenerations}. */
export function createGenerationReader(
  parts: VolumeParts,
  run: VolumeHost['run'],
): VolumeHost['withGenerations'] {
  const { layout, ownership, copier } = parts;
  return async (volumes, work, readAny) => {
    // If a disk vanishes during the read, its files look deleted. So check the disk afterwards.
    const read: typeof readAny = async (held, signal) => {
      const result = await readAny(held, signal);
      for (const { data } of held) layout.sites.around(data).use();
      return result;
    };
    assertReadable(parts, volumes);
    const owned = ownership.owned
      .flatMap((group) => group.volumes)
      .filter((one) => volumes.some(({ uid }) => uid === one.uid));
    if (owned.length < volumes.length) return copier.borrow('hold', volumes, work, read);
    return layout.withScratchFor(volumes, async (directory) => {
      const outdated = owned.find((volume) => !ownership.has(volume));
      if (outdated !== undefined) throw new Error(`the data of ${outdated.name} is not on this node`);
      const { time } = await run('copyLocally', { volumes, directory }, work);
      // No holder has this generation, so its number means nothing.
      const held = owned.map(({ name, uid, epoch }) => ({
        name,
        uid,
        data: join(localCopyIn(directory, uid), dataName),
        generation: { epoch, number: 1, time },
        version: versionLabelIn(localCopyIn(directory, uid)),
      }));
      return read(held, work.signal);
    });
  };
}
