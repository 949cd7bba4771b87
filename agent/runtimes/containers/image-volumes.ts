// Keeps the data under an image's VOLUME paths: one volume of the engine for each replica (service and index) and path.
//
// W1. The agent never deletes such a volume, nor its record in `image-volumes/`.
// W2. The engine silently creates a volume that is missing. So the agent first verifies each one that the replica has used before.
// W3. Released agents left these paths to anonymous volumes. Those are adopted under their own names, without copying.
// W4. Attempts of jobs keep anonymous volumes, which are removed with their containers.
// W5. A replica with `asksForVolumes` gets volumes of the cluster instead (agent/volumes/volumes.ts), except for paths that have one here.

import * as fs from 'node:fs';
import { join, posix } from 'node:path';
import { hash128 } from '../../../src/lib/hash.ts';
import { optionTargetsOf } from '../../../src/model/services/container-options.ts';
import { type Engine, ignoreMissing } from '../../../src/platform/engine/engine.ts';
import { keptVolumesSchema } from '../../../src/protocol/agent/agent-directory.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import { makeDirectory, readWhole, writeWhole } from '../../files.ts';
import { isAttempt } from '../../replicas/attempt.ts';
import type { RuntimeOptions } from '../runtime.ts';
import { labelNames, type VolumeNames } from './container-body.ts';
import type { ImageFacts } from './image-defaults.ts';
import type { ContainerState } from './live-container.ts';
import { isShareVolume } from './share-volumes.ts';

type Options = Pick<RuntimeOptions, 'directory' | 'clusterId' | 'nodeId'>;

const prefix = 'orion-';

/** Whether one of them is an anonymous volume that a released agent left (W3). */
export const hasAdopted = (names: VolumeNames): boolean =>
  Object.values(names).some((name) => !name.startsWith(prefix));

export class ImageVolumes {
  readonly #engine: Engine;
  readonly #options: Options;
  readonly #directory: string;

  constructor(engine: Engine, options: Options) {
    this.#engine = engine;
    this.#options = options;
    this.#directory = join(options.directory, 'image-volumes');
  }

  get hasAny(): boolean {
    return fs.existsSync(this.#directory) && fs.readdirSync(this.#directory).length > 0;
  }

  /**
   * The volumes for the next container of a replica or its hook. Creates those that are new, and throws if one has vanished (W2).
   * `used`: those of the assignment's last container.
   */
  async provide(assigned: Assigned, { Config }: ImageFacts, used: VolumeNames = {}): Promise<VolumeNames> {
    const { service, index, knownData } = assigned;
    const paths = isAttempt(assigned) ? [] : uncovered(assigned, Object.keys(Config?.Volumes ?? {})); // W4
    const replica = `${service}-${index}`;
    const kept = this.#read(replica);
    const names = Object.fromEntries(
      paths.map((path) => [path, used[path] ?? kept[path] ?? this.#nameOf(replica, path)]),
    );
    for (const [path, name] of Object.entries(names)) {
      if (await this.#exists(name)) continue;
      if (used[path] !== undefined || knownData?.imageVolumes.includes(path) === true) {
        throw new Error(
          `the volume ${name} with the data of ${path} does not exist any more: restore it, or start without its data by \`docker volume create ${name}\` (or podman) on this node`,
        );
      }
      const Labels = { [labelNames.service]: service, [labelNames.replica]: replica };
      await this.#engine.perform({ method: 'POST', path: '/volumes/create', body: { Name: name, Labels } });
    }
    this.#record(replica, names);
    return names;
  }

  /** W5. The paths for which `provide` would create a volume. */
  async newPaths(assigned: Assigned, { Config }: ImageFacts, used: VolumeNames = {}): Promise<string[]> {
    const { service, index, knownData } = assigned;
    const paths: string[] = [];
    for (const path of uncovered(assigned, Object.keys(Config?.Volumes ?? {}))) {
      if (used[path] !== undefined || knownData?.imageVolumes.includes(path) === true) continue;
      if ((await this.find(service, index, path)) === undefined) paths.push(path);
    }
    return paths;
  }

  /** The engine's volume in which replica `index` of `service` has kept `path` on this node. Undefined if it has none. Creates nothing. */
  async find(service: string, index: number, path: string): Promise<string | undefined> {
    const replica = `${service}-${index}`;
    const name = this.#read(replica)[normalised(path)] ?? this.#nameOf(replica, normalised(path));
    return (await this.#exists(name)) ? name : undefined;
  }

  /** W3. `replica`: SERVICE-INDEX. Returns the volumes of the container. Later assignments get the first that was adopted for a path. */
  adopt(replica: string, { Mounts = [] }: ContainerState): VolumeNames {
    const names = Object.fromEntries(
      Mounts.flatMap(({ Type, Name, Destination }) =>
        Type === 'volume' && Name !== undefined && !isShareVolume(Name)
          ? [[normalised(Destination), Name] as const]
          : [],
      ),
    );
    this.#record(replica, names);
    return names;
  }

  /** The same if the agent's directory was lost, so that the data is found again. */
  #nameOf(replica: string, path: string): string {
    const { clusterId, nodeId } = this.#options;
    const hash = hash128(JSON.stringify([clusterId(), nodeId, replica, path])).slice(0, 12);
    return `${prefix}${replica}-${posix.basename(path).replaceAll(/[^\w.-]/g, '_')}-${hash}`;
  }

  async #exists(name: string): Promise<boolean> {
    const asked = this.#engine.perform({ path: `/volumes/${encodeURIComponent(name)}` });
    return (await asked.then(() => true, ignoreMissing)) ?? false;
  }

  #record(replica: string, names: VolumeNames): void {
    const kept = this.#read(replica);
    if (Object.keys(names).every((path) => kept[path] !== undefined)) return;
    makeDirectory(this.#directory);
    writeWhole(this.#pathOf(replica), { format: 1, volumes: { ...names, ...kept } });
  }

  #read(replica: string): VolumeNames {
    return readWhole(this.#pathOf(replica), keptVolumesSchema)?.volumes ?? {};
  }

  #pathOf(replica: string): string {
    return join(this.#directory, `${encodeURIComponent(replica)}.json`);
  }
}

/** Images may write `/data/` or `data` for `/data`. */
const normalised = (path: string): string => posix.resolve('/', path);

/** A mount of a parent directory covers nothing: engines mount a volume on top of it. */
function uncovered({ workload }: Assigned, declared: readonly string[]): readonly string[] {
  const covered = new Set(
    [...(workload.mounts ?? []), ...(workload.mountedFiles ?? [])].map(({ target }) => normalised(target)),
  );
  for (const path of optionTargetsOf(workload)) covered.add(normalised(path));
  return [...new Set(declared.map(normalised))].filter((path) => !covered.has(path));
}
