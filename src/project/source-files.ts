// Collects the local files that manifests refer to: packs the `source` of services, and computes the digests of named files.
//
// P1. A source is packed only after all manifests are valid, and once for all services that name it. Until
//     then it has a placeholder digest.
// P2. A git checkout stays in a temporary directory until it is uploaded.

import { createHash } from 'node:crypto';
import { closeSync, openSync, readSync, realpathSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { isOrionError, messageOf, OrionError } from '../lib/errors.ts';
import { MiB } from '../lib/limits.ts';
import { isRaw } from '../model/documents/raw.ts';
import type { ServiceSpec } from '../model/objects.ts';
import type { Source } from '../model/services/source-schema.ts';
import { checkOut, type GitPlace, gitPlaceOf } from '../platform/git/checkout.ts';
import { withoutPassword } from '../platform/git/git.ts';
import { versionOf } from '../platform/tar/directory-entries.ts';
import {
  listSource,
  packSource,
  type PackedSource,
  type SourceOptions,
} from '../platform/tar/packed-source.ts';
import type { FileUpload } from '../protocol/agent/named-files.ts';
import { assertInCheckout, checkoutRoot, inCheckout } from './checkout.ts';
import { gitIgnoredNote } from './git-ignored.ts';
import { textOfFile, unreadable } from './input-text.ts';
import { MountedArchives } from './mounted-archives.ts';
import { packageIn } from './project.ts';
import { ignoreFiles } from './sent-files.ts';

type Place = Pick<SourceOptions, 'dockerfile'> &
  ({ readonly directory: string } | { readonly git: GitPlace; readonly written: string });

export class SourceFiles {
  /** The named files that manifests take `from` this machine, by path. */
  readonly named = new Map<string, FileUpload>();
  readonly mounted = new MountedArchives();
  /** Sources by location, each with its placeholder (P1). */
  readonly #places = new Map<string, { readonly place: Place; readonly stand: Source }>();
  /** By placeholder digest. */
  readonly #packed = new Map<string, PackedSource>();
  /**
   * Manifests, environment files and named files, which archives omit: a change of `replicas` must not change the source,
   * and passwords must not be uploaded.
   */
  readonly #local = new Set<string>();
  readonly #read = new Set<string>();
  /** Digests of directories whose package.json names packages that are not in them. */
  readonly #bare = new Set<string>();
  /** What .gitignore keeps out of build contexts, by their digests. */
  readonly #ignoredNotes = new Map<string, string | undefined>();
  readonly #ends: (() => void)[] = [];

  addManifest(file: string): void {
    this.#local.add(resolve(file));
    this.#read.add(resolve(file));
  }

  /** The text of a file with variables. Throws `USAGE`. */
  variablesOf(file: string): string {
    this.#local.add(file);
    return this.textOf(file);
  }

  /** The digest of a named file. Throws `USAGE`. */
  digestOf(file: string): string {
    this.#local.add(file);
    this.#read.add(file);
    if (checkoutRoot() !== undefined)
      throw new OrionError('USAGE', 'a commit cannot upload a named file: write url and sha256');
    try {
      const measured = this.named.get(file) ?? measure(file);
      this.named.set(file, measured);
      return measured.sha256;
    } catch (error) {
      throw unreadable(file, messageOf(error), error);
    }
  }

  /** The text of a file that a manifest names. Throws `USAGE`. */
  textOf(file: string): string {
    this.#read.add(file);
    return textOfFile(file);
  }

  /** Returns the placeholder for `written`. `base`: the directory of its manifest. */
  stand(written: string, base: string, dockerfile?: string): Source {
    const git = gitPlaceOf(written, base);
    const place: Place =
      git === undefined ? { directory: resolve(base, written), dockerfile } : { git, written, dockerfile };
    if ('directory' in place) assertInCheckout(place.directory);
    else if (checkoutRoot() !== undefined && /^(?:\/|file:)/.test(place.git.url)) {
      const message = `${written} is a local repository, and a commit can use only its own files: name a directory, or the URL of a server`;
      throw new OrionError('USAGE', message);
    }
    const key = JSON.stringify([git ?? place, dockerfile]);
    const known = this.#places.get(key);
    if (known !== undefined) return known.stand;
    const stand = { digest: `sha256:${String(this.#places.size).padStart(64, '0')}`, bytes: 0 };
    this.#places.set(key, { place, stand });
    return stand;
  }

  /**
   * Packs all sources. Throws the first error, with the position that `locate` returns for its placeholder.
   */
  async pack(locate: (stand: Source, error: OrionError) => OrionError): Promise<void> {
    for (const { place, stand } of this.#places.values()) {
      try {
        this.#packed.set(stand.digest, await this.#pack(place));
      } catch (error) {
        this.release();
        throw isOrionError(error) ? locate(stand, error) : error;
      }
    }
  }

  /** Returns the archive for a placeholder, and any other source unchanged. */
  archiveOf(source: Source): Source {
    return this.#packed.get(source.digest)?.source ?? source;
  }

  /** A warning about the files that a program may need, but that are not sent. */
  omissionOf({ source, build, runtime, dockerfile }: ServiceSpec): string | undefined {
    if (source === undefined) return undefined;
    if (dockerfile !== undefined) return this.#ignoredNotes.get(source.digest);
    return build === undefined && ['node', 'command'].includes(runtime) && this.#bare.has(source.digest)
      ? 'node_modules is not sent: install the packages on the nodes, as build: npm ci --omit=dev'
      : undefined;
  }

  get archives(): readonly PackedSource[] {
    return [...new Map([...this.#packed.values()].map((packed) => [packed.source.digest, packed])).values()];
  }

  /** Maps every file that was read or packed to a string that changes whenever the file does. */
  async versions(): Promise<ReadonlyMap<string, string>> {
    const versions = new Map(this.mounted.versions());
    for (const file of this.#read) {
      const stats = statSync(file, { throwIfNoEntry: false });
      if (stats !== undefined) versions.set(file, versionOf(stats));
    }
    for (const { place } of this.#places.values()) {
      if (!('directory' in place)) continue;
      try {
        const listed = await listSource(place.directory, this.#options('directory', place));
        for (const [file, version] of listed.versions()) versions.set(file, version);
      } catch (error) {
        versions.set(place.directory, messageOf(error)); // A different error counts as a change.
      }
    }
    return versions;
  }

  /** Removes the git checkouts (P2). */
  release(): void {
    for (const end of this.#ends.splice(0)) end();
  }

  #options(kind: keyof typeof ignoreFiles, { dockerfile }: Place): SourceOptions {
    return {
      fileNames: ignoreFiles[kind],
      textOf: (file) => textOfFile(file),
      excluded: this.#local,
      dockerfile,
    };
  }

  async #pack(place: Place): Promise<PackedSource> {
    if ('directory' in place) {
      const options = this.#options(checkoutRoot() === undefined ? 'directory' : 'git', place);
      const packed = await packSource(place.directory, options);
      const { dependencies } = packageIn(place.directory);
      const needsPackages = isRaw(dependencies) && Object.keys(dependencies).length > 0;
      if (needsPackages && !packed.hasPackages) this.#bare.add(packed.source.digest);
      if (place.dockerfile !== undefined)
        this.#ignoredNotes.set(
          packed.source.digest,
          gitIgnoredNote(place.directory, place.dockerfile, this.#local),
        );
      return packed;
    }
    const { directory, commit, remove } = await checkOut(place.git);
    this.#ends.push(remove);
    const root = realpathSync(directory);
    const { source, ...packed } = await inCheckout(root, () => packSource(root, this.#options('git', place)));
    const url = withoutPassword(place.written.replace(/#.*$/s, ''));
    return { source: { ...source, git: { url, commit } }, ...packed };
  }
}

function measure(path: string): FileUpload {
  if (!statSync(path).isFile()) throw new Error('it is not a regular file');
  const hash = createHash('sha256');
  const buffer = Buffer.allocUnsafe(MiB);
  const file = openSync(path, 'r');
  try {
    for (let bytes = 0; ;) {
      const read = readSync(file, buffer);
      if (read === 0) return { sha256: hash.digest('hex'), bytes };
      hash.update(buffer.subarray(0, read));
      bytes += read;
    }
  } finally {
    closeSync(file);
  }
}
