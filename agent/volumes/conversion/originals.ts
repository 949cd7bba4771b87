// Finds the original of a conversion on this node.

import { randomUUID } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { isErrno, isInconclusive } from '../../../src/lib/errors.ts';
import type { OriginalSource } from '../../../src/model/volumes/status-schema.ts';
import { mountsWithin } from '../../mounts/mount-points.ts';
import type { ImageVolumes } from '../../runtimes/containers/image-volumes.ts';
import {
  type ImportSource,
  type ImportSurroundings,
  MissingSource,
  pathOf,
} from '../history/import-source.ts';

export interface Surroundings extends ImportSurroundings {
  readonly nodeId: string;
  readonly imageVolumes: Pick<ImageVolumes, 'find'>;
}

/** `path` is without links. Throws MissingSource, or a message for the user. */
export async function findOriginal(
  original: OriginalSource,
  surroundings: Surroundings,
): Promise<{ readonly source: ImportSource; readonly path: string }> {
  const source = original.kind === 'image' ? await engineVolumeOf(original, surroundings) : original;
  const path = await pathOf(source, surroundings);
  const inner = mountsWithin(path).find((point) => point !== path);
  if (inner !== undefined) throw new Error(`another file system is mounted at ${inner}`);
  return { source, path };
}

async function engineVolumeOf(
  { service, path }: Extract<OriginalSource, { kind: 'image' }>,
  { imageVolumes }: Surroundings,
): Promise<ImportSource> {
  const volume = await imageVolumes.find(service, 0, path);
  if (volume === undefined) throw new MissingSource(`this node has no data of ${service} at ${path}`);
  return { kind: 'docker', volume };
}

/** Whether the directory `path` can be renamed into the directory `to`. It changes nothing. */
export function canMove(path: string, to: string): boolean {
  if (mountsWithin(path).length > 0 || fs.statSync(path).dev !== fs.statSync(to).dev) return false;
  const absent = randomUUID();
  try {
    for (const directory of [path, dirname(path)]) fs.accessSync(directory, fs.constants.W_OK);
    // Linux compares the mounts before it looks for the file.
    fs.renameSync(join(dirname(path), absent), join(to, absent));
  } catch (error) {
    if (isInconclusive(error)) throw error;
    return isErrno(error, 'ENOENT');
  }
  return false;
}
