// Resolves on which disk the data of a volume is, or would be created. A *site* is the root of a place
// together with its guard. The agent and its copier build all paths from the result.
//
// - Existing data is used where it is. The `disk` of the orders decides only if there is none.
// - The ledger of a volume is on the disk of its files, and kept data stays on the disk on which it was made,
//   with its base.
//
// S1. Data that was last seen on a disk that is absent still resolves to that disk. So nothing takes its
//     place elsewhere.
// S2. A volume on a named disk has the link `volumes/NAME`. So the paths of a replica are known before its
//     data is there.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { isInconclusive } from '../../../src/lib/errors.ts';
import { isWithin } from '../../../src/lib/posix-path.ts';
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
  /** The volumes and copies that were last seen there (S1). */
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
  /** The default place. */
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

  /** The sites that can be used. None can without the default place, which has the links and the commits. */
  present(): Site[] {
    return isPresent(this.own) ? [this.own, ...this.disks.filter(isPresent)] : [];
  }

  /** The site with this name. That of an unknown disk refuses each use. */
  named(disk: string | undefined): Site {
    if (disk === undefined) return this.own;
    const known = this.disks.find((one) => one.disk === disk);
    return known ?? { disk, root: join(this.own.root, '.unknown'), ...refusing(unknownDiskText(disk)) };
  }

  /** The site that contains an absolute path. */
  around(path: string): Site {
    return this.disks.find(({ root }) => isWithin(path, [root])) ?? this.own;
  }

  /**
   * The first site on which the relative `path` exists. If the default place has it, no named disk is
   * accessed.
   */
  having(path: string): Site | undefined {
    if (!isPresent(this.own)) return undefined;
    return [this.own, ...this.disks].find((site) => isPresent(site) && fs.existsSync(join(site.root, path)));
  }

  /** The site of the volume directory with this name, or the default place if there is none. */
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

  /** The site of a volume's directory, or else of the copy that may be promoted to it. */
  ofVolume(uid: string): Site {
    if (this.#hasOnlyDefaultPlace(uid)) return this.own;
    return this.#ofDirectory(uid) ?? this.ofCopy(uid);
  }

  /** The site of a volume's copy, or else of the directory that may become the copy. */
  ofCopy(uid: string): Site {
    if (this.#hasOnlyDefaultPlace(uid)) return this.own;
    return (
      this.having(join('.copies', uid)) ??
      this.disks.find((site) => site.uids?.includes(uid) === true && !isPresent(site)) ??
      this.#ofDirectory(uid) ??
      this.forNew(uid)
    );
  }

  /** The site for new data of a volume. A conversion stays on the disk on which it has begun. */
  forNew(uid: string): Site {
    if (this.#hasOnlyDefaultPlace(uid)) return this.own;
    return this.having(join('.filling', uid)) ?? this.named(this.#disks?.ordered(uid)?.disk);
  }

  #hasOnlyDefaultPlace(uid: string): boolean {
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
