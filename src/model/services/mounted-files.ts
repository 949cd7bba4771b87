// Mounted files: a local file or directory that the cluster stores as an archive, and mounts read-only into containers.
// Loads without zod.
//
// M1. In a secure cluster, the client encrypts the archive with a random key. So its digest says nothing about the content.
// M2. The request carries that key and the digest of the plain archive as `secret`. The peer seals both like a secret, and only their
//     name, `key`, enters the spec (src/server/api/resources/file-keys.ts). So they are rotated, backed up and delivered like secrets.
// M3. If a program already mounts the same content, the peer keeps that archive and key, and the program is unchanged.
// M4. The plain digest is a client's claim. Agents verify it, and so does an admin's apply before it keeps a developer's archive.
//     A developer's keeps none of a privileged program: the response would confirm a guess of its files.
// M5. Files that were sent from a node have an origin. There, the service mounts their path, so that changes reach it at once.
//     An origin is kept in the status, with the digest of its archive. So an undo to other files ends it.
//     Other nodes get the files as they are there by now (src/features/origins/).
// M6. A revision keeps the files with which it has ended, and an undo or a revert brings these back.

import { MiB } from '../../lib/limits.ts';

export const mountedFileLimits = {
  /** Content of the files of one mount. */
  contentBytesMax: 16 * MiB,
  /** Files, directories and links of one mount. */
  entriesMax: 10_000,
  /** The content with its headers and padding. Clients and agents hold one archive in memory. */
  archiveBytesMax: 32 * MiB,
  /** Such mounts of one service or job. */
  mountsMax: 64,
  /** Keys in the state. A rotation seals them all again in one command. */
  keysMax: 5_000,
} as const;

/**
 * In the mode of an entry: it belonged to the user who packed it, and others could not read it. It is the sticky bit, which has no
 * meaning in a read-only mount.
 */
export const ownerMark = 0o1000;

interface Archive {
  readonly digest: string;
  readonly bytes: number;
}

interface Mounting<Files> {
  readonly mountedFiles?: readonly { readonly files: Files }[] | undefined;
}

export const mountedArchivesOf = <Files>({ mountedFiles = [] }: Mounting<Files>): readonly Files[] =>
  mountedFiles.map(({ files }) => files);

/** The archives of its `source` and of its mounted files. */
export const archivesOf = (
  spec: Mounting<Archive> & { readonly source?: Archive | undefined },
): readonly Archive[] => [...(spec.source === undefined ? [] : [spec.source]), ...mountedArchivesOf(spec)];

export const fileKeysOf = (spec: Mounting<{ readonly key?: string | undefined }>): readonly string[] =>
  mountedArchivesOf(spec).flatMap(({ key }) => key ?? []);

interface Sent {
  readonly target: string;
  readonly digest: string;
}

/** M5. The origins of the files that `workload` mounts. */
export const originsOf = <Origin extends Sent>(
  service: {
    readonly status: { readonly site?: { readonly origins?: readonly Origin[] | undefined } | undefined };
  },
  workload: {
    readonly mountedFiles?: readonly { readonly target: string; readonly files: Archive }[] | undefined;
  },
): Origin[] =>
  (service.status.site?.origins ?? []).filter((origin) =>
    workload.mountedFiles?.some(
      ({ target, files }) => target === origin.target && files.digest === origin.digest,
    ),
  );

interface Refreshed<Files> {
  readonly status: {
    readonly site?:
      | { readonly origins?: readonly (Sent & { readonly current?: Files | undefined })[] | undefined }
      | undefined;
  };
}

/** M5, M6. The archives of a service and of its revisions that are newer than those which were sent. */
export const currentArchivesOf = <Files>(
  { status }: Refreshed<Files>,
  revisions: readonly { readonly followed?: readonly { readonly current?: Files | undefined }[] }[] = [],
): readonly Files[] =>
  [...(status.site?.origins ?? []), ...revisions.flatMap(({ followed = [] }) => followed)].flatMap(
    ({ current }) => (current === undefined ? [] : [current]),
  );

/** M5. `workload` with those archives. */
export function withCurrentFiles<
  Workload extends {
    readonly mountedFiles?: readonly { readonly target: string; readonly files: Archive }[] | undefined;
  },
>(service: Refreshed<Archive>, workload: Workload): Workload {
  const origins = originsOf(service, workload).filter(({ current }) => current !== undefined);
  if (origins.length === 0) return workload;
  const mountedFiles = workload.mountedFiles?.map((mount) => ({
    ...mount,
    files: origins.find(({ target }) => target === mount.target)?.current ?? mount.files,
  }));
  return { ...workload, mountedFiles };
}
