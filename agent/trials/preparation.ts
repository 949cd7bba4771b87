// Provides what the services of a trial need before they start: their images, their files, and their volumes.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../src/lib/errors.ts';
import { EngineError, EngineGone } from '../../src/platform/engine/engine.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { filesDirectoryOf, withFilePaths } from '../llm/paths.ts';
import type { SharedParts } from '../shared-parts.ts';
import type { Sources } from '../sources/sources.ts';
import { placed } from '../sources/versions.ts';
import { isEmpty } from '../volumes/directories.ts';
import { dataName, volumesDirectoryOf } from '../volumes/paths.ts';
import { copyImage } from '../volumes/seeding.ts';
import { TrialFailure } from './failure.ts';
import { withUsableMounts } from './node-paths.ts';

/**
 * What a trial tests: new images (`update`), a backup (`restore`), or whether its node could take over
 * (`rehearsal`).
 */
export type Purpose = 'update' | 'restore' | 'rehearsal';

export interface TrialParts extends Pick<SharedParts, 'directory' | 'runtimes' | 'masking' | 'clock'> {
  readonly sources: Pick<Sources, 'prepare'>;
}

/** Creates the parents of a volume's data in the directory of a trial, and returns the path of that data. */
export function placeVolume(directory: string, name: string): string {
  const volumes = volumesDirectoryOf(directory);
  fs.mkdirSync(join(volumes, name), { recursive: true, mode: 0o700 }); // A process gets access when it starts.
  fs.chmodSync(volumes, 0o711);
  return join(volumes, name, dataName);
}

/**
 * Fetches the image and the files of the service, and returns it with the paths of this node. A missing path
 * or device is a `TrialFailure` only in a rehearsal, which tests the node.
 */
export async function prepareService(
  parts: TrialParts,
  isolated: Assigned,
  { purpose, signal }: { readonly purpose: Purpose; readonly signal: AbortSignal },
): Promise<Assigned> {
  const { directory, sources, masking } = parts;
  const { service } = isolated;
  const { assigned: mounted, problems } = await withUsableMounts(directory, isolated, signal);
  // A restore test also starts the services of other nodes, which have the paths.
  const missing = (purpose === 'restore' ? undefined : problems[0]) ?? findMissingDevice(isolated);
  const Failure = purpose === 'rehearsal' ? TrialFailure : Error;
  if (missing !== undefined) throw new Failure(`the service ${service} cannot start: ${missing}`);
  const assigned = withFilePaths(directory, placed(directory, mounted));
  const problem =
    findMissingFile(directory, assigned) ??
    (await sources.prepare(assigned, () => !signal.aborted)) ??
    (await obtainImage(parts, assigned, { purpose, signal }));
  signal.throwIfAborted();
  if (problem !== undefined)
    throw new Error(
      `the service ${service} could not be prepared: ${await masking.message(problem, assigned)}`,
    );
  return assigned;
}

function findMissingDevice({ workload: { devices = [] } }: Assigned): string | undefined {
  const missing = devices.find(({ source, optional }) => optional !== true && !fs.existsSync(source));
  return missing && `this node has no device ${missing.source}`;
}

function findMissingFile(directory: string, { workload: { namedFiles = [] } }: Assigned): string | undefined {
  const missing = namedFiles.find(({ sha256 }) => !fs.existsSync(join(filesDirectoryOf(directory), sha256)));
  return missing && `this node has not downloaded its file ${missing.name}`;
}

/** Returns why that failed. A rehearsal asks no registry, since a failover must work without one. */
async function obtainImage(
  { runtimes }: TrialParts,
  assigned: Assigned,
  { purpose, signal }: { readonly purpose: Purpose; readonly signal: AbortSignal },
): Promise<string | undefined> {
  const { service, workload, storedImage } = assigned;
  const isOffline = purpose === 'rehearsal' && storedImage === undefined;
  const container = { ...workload.container, pull: 'never' } as const;
  const asked = isOffline ? { ...assigned, workload: { ...workload, container } } : assigned;
  try {
    await runtimes[workload.runtime].obtainIsolated?.(asked, signal);
    return undefined;
  } catch (error) {
    if (!isOffline || error instanceof EngineGone || error instanceof EngineError) return messageOf(error);
    const problem = `this node does not have the version of the image ${workload.image} that it runs`;
    throw new TrialFailure(`the service ${service} cannot start without a registry: ${problem}`);
  }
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
      if (runtime.mountsAsRoot?.() !== true) fs.chmodSync(join(data, '..'), 0o711);
      if (!fs.existsSync(data)) {
        await runtime.createMountSource(assigned, data);
        created.add(data);
      }
      if (created.has(data) && isEmpty(data))
        await copyImage({ assigned, mount, runtime, user: undefined }, join(data, '..'));
    }
  }
}
