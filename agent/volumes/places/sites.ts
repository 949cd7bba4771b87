// Finds the place that has some data of a volume, or gets it. The agent and its copier resolve all paths through it.
//
// S1. Existing data is used where it is. The `disk` of the orders decides only if there is none.
// S2. Data that was last seen on a disk that is absent still resolves to that disk. So nothing takes its place elsewhere.
// S3. The ledger of a volume is on the disk of its files, and kept data stays on the disk on which it was made, with its base.
// S4. A volume on a named disk has the link `volumes/NAME`. So the paths of a replica are known before its data is there.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { isInconclusive } from '../../../src/lib/errors.ts';
import { isWithin } from '../../../src/model/security/privileges.ts';
import { volumeMarkerSchema } from '../../../src/protocol/agent/agent-directory.ts';
import { readWhole } from '../../files.ts';
import { hangsAt } from '../../shares/shares.ts';
import { linkedDirectoryOf, markerName, volumesDirectoryOf } from '../paths.ts';
import type { PlaceGuard } from './guard.ts';

/** A place, as the code that uses its files sees it. */
export interface Site extends PlaceGuard {
  /** Undefined for the default place. */
  readonly disk: string | undefined;
  /** Without links. */
  readonly root: string;
  /** S2. The volumes and copies that were last seen there. */
  readonly uids?: readonly string[];
}

export interface Placement {
  readonly name: string;
  readonly uid: string;
  readonly disk?: string | undefined;
}

export interface Disks {
  list(): readonly Site[];
  ordered(uid: string): Placement | undefined;
}

export const unknownDiskText = (disk: string): string => `this node has no disk ${disk}`;

export const refusing = (obstacle: string): PlaceGuard => ({
  obstacle: () => obstacle,
  use() {
    throw new Error(obstacle);
  },
});

const isPresent = (site: Site): boolean => site.obstacle() === undefined;

export class Sites {
  readonly own: Site;
  readonly #disks: Disks | undefined;

  constructor(agentDirectory: string, place?: PlaceGuard, disks?: Disks) {
    const root = volumesDirectoryOf(agentDirectory);
    this.#disks = disks;
    let real: string | undefined;
    this.own = {
      disk: undefined,
      // An operator may have moved it to another disk. Like the state of a place, the result lasts until the next `await`.
      get root() {
        if (real === undefined && place?.hangs?.() === true) return `${root}.absent`; // No path leads into the share.
        if (real === undefined) queueMicrotask(() => (real = undefined));
        return (real ??= fs.existsSync(root) ? fs.realpathSync.native(root) : undefined) ?? root;
      },
      obstacle: () => place?.obstacle(),
      use: () => place?.use(),
    };
  }

  get disks(): readonly Site[] {
    return this.#disks?.list() ?? [];
  }

  /** None without the default place, which has the links and the commits. */
  present(): Site[] {
    return isPresent(this.own) ? [this.own, ...this.disks.filter(isPresent)] : [];
  }

  /** An unknown disk refuses each use. */
  named(disk: string | undefined): Site {
    if (disk === undefined) return this.own;
    const known = this.disks.find((one) => one.disk === disk);
    return known ?? { disk, root: join(this.own.root, '.unknown'), ...refusing(unknownDiskText(disk)) };
  }

  around(path: string): Site {
    return this.disks.find(({ root }) => isWithin(path, [root])) ?? this.own;
  }

  /** `path`: from the root. What the default place has is found without a look at the named disks. */
  having(path: string): Site | undefined {
    if (!isPresent(this.own)) return undefined;
    return [this.own, ...this.disks].find((site) => isPresent(site) && fs.existsSync(join(site.root, path)));
  }

  /** Of the directory with this name. The default place if there is none. */
  ofName(name: string): Site {
    if (this.disks.length === 0 || hangsAt(join(this.own.root, name))) return this.own;
    const target = linkedDirectoryOf(this.own.root, name);
    const linked = target === undefined ? undefined : this.disks.find(({ root }) => root === dirname(target));
    if (
      linked !== undefined &&
      (!isPresent(linked) || hangsAt(join(linked.root, name)) || fs.existsSync(join(linked.root, name)))
    )
      return linked;
    return this.having(name) ?? this.own;
  }

  /** Of its directory, or else of the copy that may become that. */
  ofVolume(uid: string): Site {
    if (this.#isPlain(uid)) return this.own;
    return this.#ofDirectory(uid) ?? this.ofCopy(uid);
  }

  /** Of its copy, or else of the directory that may become that. */
  ofCopy(uid: string): Site {
    if (this.#isPlain(uid)) return this.own;
    return (
      this.having(join('.copies', uid)) ??
      this.disks.find((site) => site.uids?.includes(uid) === true && !isPresent(site)) ??
      this.#ofDirectory(uid) ??
      this.forNew(uid)
    );
  }

  /** A conversion ends on the disk on which it has begun. */
  forNew(uid: string): Site {
    if (this.#isPlain(uid)) return this.own;
    return this.having(join('.filling', uid)) ?? this.named(this.#disks?.ordered(uid)?.disk);
  }

  #isPlain(uid: string): boolean {
    return this.disks.length === 0 && this.#disks?.ordered(uid)?.disk === undefined;
  }

  #ofDirectory(uid: string): Site | undefined {
    const name = this.#disks?.ordered(uid)?.name;
    if (name === undefined) return undefined;
    const site = this.ofName(name);
    if (!isPresent(site) || hangsAt(join(site.root, name))) return site;
    try {
      return readWhole(join(site.root, name, markerName), volumeMarkerSchema)?.uid === uid ? site : undefined;
    } catch (error) {
      if (isInconclusive(error)) throw error;
      return site;
    }
  }
}
