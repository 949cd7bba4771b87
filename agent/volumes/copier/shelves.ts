// A *shelf* is the pair of directories in which a holder has its copies and its kept data on one disk. All
// files of one copy are on the same shelf, since they are renamed and linked.

export interface Shelf {
  /** Undefined for the main one. */
  readonly disk: string | undefined;
  readonly directory: string;
  /** Where kept data goes. */
  readonly kept: string;
}

export interface Shelves {
  /** It has the commits of all journals. */
  readonly main: Shelf;
  /** The disks that this process cannot use. */
  readonly absent: readonly string[];
  /** Those of the other disks. Does not return if one of them has gone. */
  others(): readonly Shelf[];
  /** The one that has the copy, or would get it. */
  of(uid: string): Shelf;
}

export function singleShelf(directory: string, kept: string): Shelves {
  const main = { disk: undefined, directory, kept };
  return { main, absent: [], others: () => [], of: () => main };
}
