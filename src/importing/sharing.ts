// Finds the directory that becomes the one volume of all mounts that share files. `orion start` and the plan of `orion adopt` both use it. Pure.
//
// G1. That *root* is the outermost mounted directory. So a container that mounts it can still make hard links between its parts.
// G2. A directory that is only read can be a root, unless it belongs to the system or to a user's settings.

import { isWithin, join, relative } from '../lib/posix-path.ts';
import { isWideDirectory } from '../model/services/system-paths.ts';

/** A mount that can become a mount of a volume. */
export interface Use {
  readonly app: string;
  /** As it is written. */
  readonly source: string;
  /** Without symbolic links. */
  readonly real: string;
  readonly isWritable: boolean;
}

export interface SharedDirectory {
  readonly root: Use;
  /** Those at or below the root. */
  readonly uses: readonly Use[];
}

const hostTrees = '/etc /usr /lib /root /run /snap /var/cache /var/lib /var/log /var/run /var/spool'.split(
  ' ',
);

/** G2. Programs of the host write to the others, and would fail while the app is away. */
export const isLibraryPath = (path: string): boolean =>
  !isWithin(path, hostTrees) && !path.includes('/.') && !isWideDirectory(path);

/** G1. `mayHold`: whether a directory above `own` can become a volume. */
export function directoryAround(
  own: Use,
  all: readonly Use[],
  mayHold: (parent: Use) => boolean,
): SharedDirectory {
  const isWritten = ({ real }: Use): boolean => all.some((one) => one.isWritable && one.real === real);
  const isLink = ({ source, real }: Use): number => Number(source !== real);
  const [root = own] = all
    .filter((one) => isWithin(own.real, [one.real]))
    .filter(
      (one) =>
        one.real === own.real ||
        ((isWritten(one) || isLibraryPath(one.real)) && !isWideDirectory(one.real) && mayHold(one)),
    )
    .sort((a, b) => a.real.length - b.real.length || isLink(a) - isLink(b));
  return { root, uses: all.filter(({ real }) => isWithin(real, [root.real])) };
}

/** G2. `takesLibraries`: also a directory to which no container writes. */
export function isData({ root, uses }: SharedDirectory, takesLibraries: boolean): boolean {
  const writers = uses.filter(({ isWritable }) => isWritable);
  if (writers.some(({ real }) => real === root.real)) return true;
  return isLibraryPath(root.real) && (takesLibraries || writers.length > 0);
}

/** By the mounts that reach the root through a symbolic link: the same place, as it is spelled from the root. */
export const linksOf = ({ root, uses }: SharedDirectory): Record<string, string> =>
  Object.fromEntries(
    uses
      .filter(({ source }) => !isWithin(source, [root.source]))
      .map(({ source, real }) => [source, join(root.source, relative(root.real, real))]),
  );
