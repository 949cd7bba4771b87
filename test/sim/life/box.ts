// A simulated machine whose containers are versions of the app `notes`, on the directories of its disk.

import type { Status } from '../../../agent/replicas/status.ts';
import { idOf } from '../../../agent/runtimes/containers/image-pins.ts';
import { present } from '../../../src/lib/assert.ts';
import type { Prng } from '../../../src/lib/prng.ts';
import type { ImageId } from '../../../src/model/services/image-pin.ts';
import { uncoveredPaths } from '../../../src/model/services/image-volumes.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import { dataPath, noData, type Page, startOn, type Version, webService } from '../../life/app.ts';
import type { VirtualTime } from '../virtual-time.ts';
import { SimBox } from '../whole/box.ts';
import type { Version as Course } from '../whole/workload.ts';
import { Disk, type Place } from './disk.ts';
import { type Registry, SimEngine } from './engine.ts';

interface Resolved {
  readonly image: ImageId;
  /** The id of the image that has its tag here. */
  readonly tagged: string;
  readonly version: Version;
}

export class AppBox extends SimBox {
  readonly disk = new Disk();
  readonly engine: SimEngine;
  /** By assignment: the image for its next start. */
  readonly #obtained = new Map<string, Resolved | 'pulling' | 'failed'>();
  /** By assignment: the image of its last container. */
  readonly #containers = new Map<string, Resolved>();

  readonly #share: Place;
  /** The engine makes it for the VOLUME of the web server, if that has no mount. */
  readonly #engineVolume: Place = { data: noData };

  constructor(options: { name: string; time: VirtualTime; prng: Prng; registry: Registry; share: Place }) {
    super({ ...options, witness: { onStart: () => {} } });
    this.engine = new SimEngine(options.registry);
    this.#share = options.share;
  }

  /** The app's web server, if it accepts requests here. */
  get web(): { readonly page: Page; readonly directory: Place } | undefined {
    const { assigned } =
      [...this.programs.values()].find(
        (one) => one.assigned.service === webService && one.isReady && !one.isStopping,
      ) ?? {};
    if (assigned === undefined) return undefined;
    const { version } = present(this.#containers.get(assigned.assignmentId), 'a program has a container');
    const directory = this.#directoryOf(assigned);
    const edit = Number(assigned.workload.env['EDIT']);
    return { page: { version: version.number, edit, created: directory.data.created }, directory };
  }

  /** Pulls the image of a replica as the agent does. Undefined if that fails. */
  async resolve(assigned: Assigned): Promise<Resolved | undefined> {
    const { images } = this.engine;
    const { image: last, tagged } = this.#containers.get(assigned.assignmentId) ?? {};
    const waiting = { assigned, isWanted: () => true, note: () => {}, onProgress: () => {} };
    if ((await images.obtain(waiting, last)) !== undefined) return undefined;
    const facts = await images.resolve(assigned, last);
    const { version } = present(this.engine.imageOf(facts), 'the engine has the image');
    const { image = '' } = assigned.workload;
    return { image: idOf(facts, image), tagged: tagged ?? (await images.taggedId(image)), version };
  }

  override obtain(assigned: Assigned): 'pulling' | 'done' | 'failed' {
    const { assignmentId } = assigned;
    if (assigned.mustNotRestart === true) return 'failed';
    const known = this.#obtained.get(assignmentId);
    if (known === 'failed') this.#obtained.delete(assignmentId);
    if (known !== undefined) return typeof known === 'string' ? known : 'done';
    this.#obtained.set(assignmentId, 'pulling');
    void this.resolve(assigned).then((resolved) => this.#obtained.set(assignmentId, resolved ?? 'failed'));
    return 'pulling';
  }

  nextImageOf(assigned: Assigned): ImageId {
    return this.#nextOf(assigned).image;
  }

  override reportOf(assigned: Assigned): Partial<Status> {
    const { image, tagged } = this.#containers.get(assigned.assignmentId) ?? {};
    const imageVolumes = image !== undefined && uncoveredPaths(assigned.workload, [dataPath]);
    return {
      ...(imageVolumes && { data: { mounts: [], imageVolumes: [...imageVolumes] } }),
      ...(image && { image, tagged }),
    };
  }

  protected override begin(assigned: Assigned): Course {
    const resolved = this.#nextOf(assigned);
    this.#obtained.delete(assigned.assignmentId);
    this.#containers.set(assigned.assignmentId, resolved);
    const directory = this.#directoryOf(assigned);
    const { data, serves } = startOn(directory.data, resolved.version);
    const isJob = assigned.workload.run !== undefined;
    directory.data = { ...directory.data, ...(isJob ? { ticks: data.ticks + 1 } : data) };
    directory.isNew = false;
    return isJob || serves ? 'good' : 'crashing';
  }

  #nextOf({ assignmentId }: Assigned): Resolved {
    const resolved = this.#obtained.get(assignmentId);
    if (typeof resolved !== 'object') throw new Error('a container starts without its image');
    return resolved;
  }

  #directoryOf({ workload }: Assigned): Place {
    const [mount] = workload.volumes ?? [];
    if (mount !== undefined)
      return present(this.disk.directories.get(mount.volume), 'a program runs on its volume');
    return uncoveredPaths(workload, [dataPath]).length === 0 ? this.#share : this.#engineVolume;
  }
}
