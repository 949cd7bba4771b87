// Maps a request path to a file of the site.
//
// F1. Nothing outside the site's directory is served, even through symbolic links.
// F2. Names that begin with a dot are hidden, except for `/.well-known`.
// F3. Directories are not listed: one without an index.html has no page.

import { lookup } from 'mrmime';
import { constants, type Stats } from 'node:fs';
import { type FileHandle, open, realpath } from 'node:fs/promises';
import { extname, join, sep } from 'node:path';
import { isErrno } from '../../../src/lib/errors.ts';

/** The caller closes it. */
export interface SiteFile {
  readonly path: string;
  readonly handle: FileHandle;
  readonly stats: Stats;
}

export type Found =
  | { readonly kind: 'file'; readonly file: SiteFile }
  /** No file matches. `file` is shown instead. */
  | { readonly kind: 'missing'; readonly file: SiteFile | undefined }
  /** `location` is relative, so it also works behind a proxy that strips a prefix. */
  | { readonly kind: 'moved'; readonly location: string }
  | { readonly kind: 'malformed' };

const indexPage = 'index.html';
const missingPage = '404.html';

export class SiteFiles {
  readonly #folder: string;
  readonly #fallback: string | undefined;

  /** `fallback` is a file of the site that is served for paths without a file. */
  constructor(directory: string, fallback: string | undefined) {
    this.#folder = directory;
    this.#fallback = fallback;
  }

  /** `path` is an encoded URL path without its query. May throw on I/O errors. */
  async find(path: string): Promise<Found> {
    const names = namesIn(path);
    if (names === undefined) return { kind: 'malformed' };
    if (names.some(isHidden)) return this.#missing(); // F2
    const isDirectory = path.endsWith('/');
    const file = await this.open(isDirectory ? [...names, indexPage] : names);
    if (file !== undefined) return { kind: 'file', file };
    const name = names.at(-1);
    if (name !== undefined && !isDirectory) {
      const page = await this.open([...names.slice(0, -1), `${name}.html`]);
      if (page !== undefined) return { kind: 'file', file: page };
      const index = await this.open([...names, indexPage]);
      await index?.handle.close();
      if (index !== undefined) return { kind: 'moved', location: `./${encodeURIComponent(name)}/` };
    }
    const fallback = name === undefined || !isAsset(name) ? await this.#openFallback() : undefined;
    return fallback === undefined ? this.#missing() : { kind: 'file', file: fallback };
  }

  open(names: readonly string[]): Promise<SiteFile | undefined> {
    return this.#openAt(join(this.#folder, ...names));
  }

  /** The file that has the same name with `suffix`. */
  beside({ path }: SiteFile, suffix: string): Promise<SiteFile | undefined> {
    return this.#openAt(path + suffix);
  }

  /** Undefined unless it is a regular file inside the site's directory (F1). */
  async #openAt(wanted: string): Promise<SiteFile | undefined> {
    let handle: FileHandle | undefined;
    try {
      const [directory, path] = await Promise.all([realpath(this.#folder), realpath(wanted)]);
      if (!path.startsWith(directory.endsWith(sep) ? directory : directory + sep)) return undefined;
      handle = await open(path, constants.O_RDONLY | constants.O_NONBLOCK); // It may be a pipe.
      const stats = await handle.stat();
      if (stats.isFile()) return { path, handle, stats };
    } catch (error) {
      if (!isErrno(error, ...absent)) throw error;
    }
    await handle?.close();
    return undefined;
  }

  async #openFallback(): Promise<SiteFile | undefined> {
    return this.#fallback === undefined ? undefined : this.open(this.#fallback.split('/'));
  }

  async #missing(): Promise<Found> {
    return { kind: 'missing', file: await this.open([missingPage]) };
  }
}

/** Errors of open(2) that mean there is no such file. ENXIO is a socket. */
const absent = ['ENOENT', 'ENOTDIR', 'ENAMETOOLONG', 'ELOOP', 'ENXIO', 'EISDIR'];

/** Undefined if the path is badly encoded, or contains characters that no file name can. */
function namesIn(path: string): readonly string[] | undefined {
  let names: readonly string[];
  try {
    names = path
      .split('/')
      .filter((name) => name !== '')
      .map(decodeURIComponent);
  } catch {
    return undefined;
  }
  return names.some((name) => /[/\0]/.test(name)) ? undefined : names;
}

const isHidden = (name: string, at: number): boolean =>
  name.startsWith('.') && !(at === 0 && name === '.well-known');

/** A request for a missing script or image must not get the fallback page. */
function isAsset(name: string): boolean {
  const type = lookup(extname(name));
  return type !== undefined && type !== 'text/html';
}
