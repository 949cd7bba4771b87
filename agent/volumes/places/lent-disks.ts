// The copier's view of the named disks. The agent *lends* them by passing their state as an argument when it
// starts the copier, and replaces the copier when that state changes (N2 of named-disks.ts).

import { join } from 'node:path';
import type { Shelf, Shelves } from '../copier/shelves.ts';
import { guardOfCopier } from './identity.ts';
import { refusing, type Site, type Sites } from './sites.ts';

export interface LentDisk {
  readonly disk: string;
  readonly root: string;
  /** Undefined: it is absent. */
  readonly stamp: string | undefined;
  /** Its volumes may still be read, but its copies are left alone. */
  readonly isFailing: boolean;
  readonly uids: readonly string[];
}

/** `onChanged` must end the process. */
export const siteOfLent = (lent: LentDisk, onChanged: () => never): Site => ({
  ...lent,
  ...(lent.stamp === undefined
    ? refusing(`the disk ${lent.disk} is missing`)
    : guardOfCopier(lent.root, lent.stamp, onChanged)),
});

const shelfOf = ({ disk, root }: Site): Shelf => ({
  disk,
  directory: join(root, '.copies'),
  kept: join(root, '.kept'),
});

export function shelvesOf(sites: Sites, lent: readonly LentDisk[]): Shelves {
  const absent = lent.filter(({ isFailing }) => isFailing).map(({ disk }) => disk);
  const main = shelfOf(sites.own);
  return {
    main,
    absent,
    others: () =>
      sites.disks
        .filter((site) => !absent.includes(site.disk ?? '') && site.obstacle() === undefined)
        .map(shelfOf),
    of(uid) {
      const site = sites.ofCopy(uid);
      return site === sites.own ? main : shelfOf(site);
    },
  };
}
