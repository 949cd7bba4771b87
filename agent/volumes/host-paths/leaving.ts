// Returns the converted paths of a machine that orion leaves (H5 of host-paths.ts). Its agent must have stopped.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { messageOf, OrionError } from '../../../src/lib/errors.ts';
import { volumeMarkerSchema } from '../../../src/protocol/agent/agent-directory.ts';
import { readWhole } from '../../files.ts';
import { SavedOrders } from '../orders/saved-orders.ts';
import { dataName, markerName, onDeviceName, volumesDirectoryOf } from '../paths.ts';
import { readRecords } from './record.ts';
import { ask } from './request.ts';

/** Returns a sentence for each path. `isDeleted`: the volumes are about to be removed. Throws CONFLICT. */
export async function returnPaths(agentDirectory: string, isDeleted: boolean): Promise<string[]> {
  const sentences: string[] = [];
  for (const { name, uid, path, phase } of readRecords(agentDirectory)) {
    if (phase === 'returned') continue;
    const data = currentDataOf(agentDirectory, name, uid);
    // It then only gets its original back.
    const isOutdated = phase === 'covering' && data !== undefined && fs.existsSync(data);
    if (isOutdated && isDeleted)
      throw new OrionError(
        'CONFLICT',
        `${path} has never shown the volume ${name}: copy what you need from ${data}, and remove that directory`,
      );
    await ask({ agentDirectory, uid, wish: { kind: 'return', data, isDeleted } }).catch((error: unknown) => {
      throw new OrionError(
        'CONFLICT',
        `${path} cannot get the files of the volume ${name}: ${messageOf(error)}`,
      );
    });
    const content =
      data === undefined
        ? 'has no data, since this machine cannot read the current files'
        : 'has the current data';
    const outdated = `has its files from before the conversion; the current ones are in ${data}`;
    const former = `${path}.before-orion`;
    sentences.push(
      `${path} ${isOutdated ? outdated : content}${fs.existsSync(former) ? `; its original is now ${former}` : ''}`,
    );
  }
  return sentences;
}

/** The files of the volume, if they are here, and the last orders know of no later ones. */
function currentDataOf(agentDirectory: string, name: string, uid: string): string | undefined {
  const directory = join(volumesDirectoryOf(agentDirectory), name);
  const marker = readWhole(join(directory, markerName), volumeMarkerSchema);
  const { groups, discard } = new SavedOrders(agentDirectory).current;
  const ordered = [...groups.flatMap(({ volumes }) => volumes), ...discard].find((one) => one.uid === uid);
  const isCurrent =
    marker?.uid === uid && marker.handedOver === undefined && marker.epoch >= (ordered?.epoch ?? 0);
  if (!isCurrent || fs.existsSync(join(directory, onDeviceName))) return undefined;
  const data = join(directory, dataName);
  return fs.existsSync(data) ? fs.realpathSync(data) : data; // An interrupted return may have taken it.
}
