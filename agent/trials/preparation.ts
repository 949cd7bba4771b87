// Provides what the services of a trial need before they start: their images, their files, and their volumes.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../src/lib/errors.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { withFilePaths } from '../llm/paths.ts';
import type { SharedParts } from '../shared-parts.ts';
import type { Sources } from '../sources/sources.ts';
import { placed } from '../sources/versions.ts';
import { isEmpty } from '../volumes/directories.ts';
import { dataName, volumesDirectoryOf } from '../volumes/paths.ts';
import { copyImage } from '../volumes/seeding.ts';

export interface TrialParts extends Pick<SharedParts, 'directory' | 'runtimes' | 'masking'> {
  readonly sources: Pick<Sources, 'prepare'>;
}

/** Creates the parents of a volume's data in the directory of a trial, and returns the path of that data. */
export function placeVolume(directory: string, name: string): string {
  const volumes = volumesDirectoryOf(directory);
  for (const path of [volumes, join(volumes, name)]) {
    fs.mkdirSync(path, { recursive: true });
    fs.chmodSync(path, 0o711);
  }
  return join(volumes, name, dataName);
}

/** Returns `isolated` with the paths of this node. */
export async function prepareService(
  { directory, runtimes, sources, masking }: TrialParts,
  isolated: Assigned,
  signal: AbortSignal,
): Promise<Assigned> {
  const assigned = withFilePaths(directory, placed(directory, isolated));
  const problem =
    (await sources.prepare(assigned, () => !signal.aborted)) ??
    (await runtimes[assigned.workload.runtime]
      .obtainIsolated?.(assigned, signal)
      .then(() => undefined, messageOf));
  signal.throwIfAborted();
  if (problem !== undefined)
    throw new Error(
      `the service ${assigned.service} could not be prepared: ${await masking.message(problem, assigned)}`,
    );
  return assigned;
}

/** A volume without data starts like a new one: while it is empty, the image of each container may fill it. */
export async function createVolumes(
  { runtimes }: TrialParts,
  directory: string,
  services: readonly Assigned[],
): Promise<void> {
  fs.mkdirSync(volumesDirectoryOf(directory), { recursive: true });
  const created = new Set<string>();
  for (const assigned of services) {
    const runtime = runtimes[assigned.workload.runtime];
    for (const mount of assigned.workload.volumes ?? []) {
      const data = placeVolume(directory, mount.volume);
      if (runtime.copyFromImage === undefined) continue;
      if (!fs.existsSync(data)) {
        await runtime.createMountSource(assigned, data);
        created.add(data);
      }
      if (created.has(data) && isEmpty(data))
        await copyImage({ assigned, mount, runtime, user: undefined }, join(data, '..'));
    }
  }
}
