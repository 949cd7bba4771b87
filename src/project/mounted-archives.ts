// Packs the mounts with `files` that manifests have, and encrypts them for a secure cluster (src/model/services/mounted-files.ts).

import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { Readable } from 'node:stream';
import { messageOf, OrionError } from '../lib/errors.ts';
import type { Manifest } from '../model/command.ts';
import { mapMountedArchives } from '../model/manifest/mounted-archives.ts';
import type { MountedArchive } from '../model/services/mounted-files-schema.ts';
import { mountedFileLimits } from '../model/services/mounted-files.ts';
import { encryptArchive } from '../platform/pki/file-keys.ts';
import type { PackedSource } from '../platform/tar/packed-source.ts';
import { blockBytes, encodeHeader, paddedBytes } from '../platform/tar/tar-header.ts';
import { listMounted, type MountedEntry } from './mounted-entries.ts';

export type UploadedArchive = Pick<PackedSource, 'source' | 'read'>;

/** Manifests in the form for one cluster, and the archives of their mounted files. */
export interface Outgoing {
  readonly manifests: readonly Manifest[];
  readonly archives: readonly UploadedArchive[];
}

interface Packed {
  readonly root: string;
  readonly exclude: readonly string[];
  readonly archive: MountedArchive;
}

export class MountedArchives {
  /** By root and excluded paths. */
  readonly #packed = new Map<string, Packed>();
  /** Tar files by digest. */
  readonly #plain = new Map<string, Buffer>();

  get isEmpty(): boolean {
    return this.#plain.size === 0;
  }

  /** The plain archive of `root`, which is absolute. Throws `INVALID`. */
  pack(root: string, exclude: readonly string[]): MountedArchive {
    const place = JSON.stringify([root, exclude]);
    const known = this.#packed.get(place);
    if (known !== undefined) return known.archive;
    try {
      const tar = tarOf(listMounted(root, exclude));
      const archive = archiveOf(tar);
      this.#packed.set(place, { root, exclude, archive });
      this.#plain.set(archive.digest, tar);
      return archive;
    } catch (error) {
      throw new OrionError('INVALID', `${root} cannot be sent: ${messageOf(error)}`, { cause: error });
    }
  }

  /** Each call for a secure cluster chooses new keys. */
  outgoing(manifests: readonly Manifest[], { isSecure }: { readonly isSecure: boolean }): Outgoing {
    const archives: UploadedArchive[] = [];
    const sent = new Map<string, MountedArchive>();
    for (const [digest, tar] of this.#plain) {
      const encrypted = isSecure ? encryptArchive(tar) : undefined;
      const content = encrypted?.content ?? tar;
      const source = archiveOf(content);
      archives.push({ source, read: (offset) => Readable.from([content.subarray(offset)]) });
      sent.set(digest, { ...source, ...(encrypted && { secret: encrypted.secret }) });
    }
    return { manifests: mapMountedArchives(manifests, (one) => sent.get(one.digest) ?? one), archives };
  }

  /** Yields each file with a string that changes whenever the file does. */
  *versions(): Generator<readonly [file: string, version: string], void, undefined> {
    for (const { root, exclude } of this.#packed.values()) {
      try {
        for (const { file, kind, version, mode } of listMounted(root, exclude))
          if (file !== '') yield [file, kind === 'folder' ? String(mode) : version];
      } catch (error) {
        yield [root, messageOf(error)];
      }
    }
  }
}

export const archiveOf = (content: Buffer): MountedArchive => ({
  digest: `sha256:${createHash('sha256').update(content).digest('hex')}`,
  bytes: content.length,
});

/** Everything is below one top entry, so that this has a mode and an owner too, and may be a file. */
export function tarOf(
  entries: readonly MountedEntry[],
  read: (file: string) => Buffer = readFileSync,
): Buffer {
  const parts = entries.flatMap((entry) => {
    const { path, file, bytes, uid, gid } = entry;
    const content = bytes === 0 ? Buffer.of() : read(file);
    if (content.length !== bytes) throw new Error(`${file} changed while it was read`);
    const header = encodeHeader({ ...entry, path: posix.join('files', path) }, { uid, gid, seconds: 0 });
    return [header, content, Buffer.alloc(paddedBytes(bytes) - bytes)];
  });
  const tar = Buffer.concat([...parts, Buffer.alloc(2 * blockBytes)]);
  if (tar.length >= mountedFileLimits.archiveBytesMax) throw new Error('its paths are too long');
  return tar;
}
