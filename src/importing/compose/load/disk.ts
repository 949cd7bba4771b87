// The importer's only access to files, so that it also runs in a browser.

export interface Disk {
  /** Only a `directory` outlasts the import, and may be on a node. A `pasted` file has no neighbours. */
  readonly kind: 'directory' | 'commit' | 'pasted';
  readonly home: () => string;
  readonly absolute: (path: string) => string;
  readonly isFile: (path: string) => boolean;
  /** Whether `path` leads out of the commit. */
  readonly isOutside: (path: string) => boolean;
  /** Whether other users may not read `file`. */
  readonly isPrivate: (file: string) => boolean;
  /** Throws `USAGE`. */
  readonly textOf: (file: string) => string;
  /** The content of a file that can be stored without any change: UTF-8, and not executable. */
  readonly smallTextAt: (path: string, bytesMax: number) => string | undefined;
  /** A path that cannot be read may have files. */
  readonly contentAt: (path: string) => 'nothing' | 'empty' | 'files';
  /** `path` without links. It must exist. */
  readonly realPathOf: (path: string) => string;
  /** Sorted, and without git's files. Does not follow links. */
  readonly filesBelow: (directory: string) => readonly string[];
  /** Why a mount with `files: path` would fail, such as "it is larger than 16 MiB". `exclude` is relative to `path`. The walk is bounded. */
  readonly whyNotSent: (path: string, exclude: readonly string[]) => string | undefined;
  /** `source` and Dockerfile of a build in `directory`, with a note on the files that it lacks, or why it cannot be built. */
  readonly buildIn: (
    directory: string,
    dockerfile: string | undefined,
  ) => { readonly source: string; readonly file: string; readonly note: string | undefined } | string;
}
