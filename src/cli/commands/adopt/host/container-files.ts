// Reads single files of a container, with their owners and modes. Each function throws EngineError or EngineGone.

import { posix } from 'node:path';
import { isOrionError } from '../../../../lib/errors.ts';
import { type Engine, EngineError, ignoreMissing } from '../../../../platform/engine/engine.ts';
import { ByteReader } from '../../../../platform/tar/byte-reader.ts';
import { nextEntry, type ReadEntry } from '../../../../platform/tar/next-entry.ts';
import { paddedBytes } from '../../../../platform/tar/tar-header.ts';

export interface ContainerFile {
  /** Its path is absolute. */
  readonly entry: ReadEntry;
  readonly content: Buffer;
}

/** With Go's bits in `mode`. */
export interface Stat {
  readonly size: number;
  readonly mode: number;
  readonly mtime: string;
}

/** Podman writes the whole export to disk before it responds. */
const exportMs = 30 * 60_000;

const archiveOf = (id: string, path: string): string =>
  `/containers/${id}/archive?path=${encodeURIComponent(path)}`;

function ignoreRefusal(error: unknown): undefined {
  if (!(error instanceof EngineError)) throw error;
}

/** A path that the engine refuses counts as an empty file: Podman follows links, and only `filesAt` gets a reason. */
export async function statOf(engine: Engine, id: string, path: string): Promise<Stat> {
  const response = await engine.open({ method: 'HEAD', path: archiveOf(id, path) }).catch(ignoreRefusal);
  const stat = response?.resume().headers['x-docker-container-path-stat'];
  if (typeof stat !== 'string') return { size: 0, mode: 0, mtime: '' };
  return JSON.parse(Buffer.from(stat, 'base64').toString()) as Stat;
}

/** Of a directory, only its own entry. Paths that have vanished are left out. */
export async function* filesAt(
  engine: Engine,
  id: string,
  paths: ReadonlySet<string>,
): AsyncGenerator<ContainerFile> {
  if (paths.size === 0) return;
  // For a single path, Podman follows links, and reports the container's user as the owner.
  yield* ((await engine.isPodman()) ? exported : archived)(engine, id, paths);
}

async function* archived(
  engine: Engine,
  id: string,
  paths: ReadonlySet<string>,
): AsyncGenerator<ContainerFile> {
  for (const path of paths) {
    const response = await engine.open({ path: archiveOf(id, path) }).catch(ignoreMissing);
    if (response === undefined) continue;
    try {
      const reader = new ByteReader(response, Infinity);
      const entry = await nextEntry(reader);
      if (entry !== undefined) yield { entry: { ...entry, path }, content: await reader.take(entry.bytes) };
    } finally {
      response.destroy();
    }
  }
}

async function* exported(
  engine: Engine,
  id: string,
  paths: ReadonlySet<string>,
): AsyncGenerator<ContainerFile> {
  const response = await engine.open({ path: `/containers/${id}/export`, timeoutMs: exportMs });
  const reader = new ByteReader(response, Infinity);
  try {
    for (let left = paths.size; left > 0;) {
      const entry = await nextEntry(reader).catch(skipSpecial);
      if (entry === undefined) return;
      if (entry === 'special') continue;
      const path = posix.resolve('/', entry.path);
      let rest = paddedBytes(entry.bytes);
      if (paths.has(path)) {
        yield { entry: { ...entry, path }, content: await reader.take(entry.bytes) };
        rest -= entry.bytes;
        left -= 1;
      }
      while (rest > 0) rest -= (await reader.next(rest)).length;
    }
  } finally {
    response.destroy();
  }
}

/** A device or a pipe has no content. */
function skipSpecial(error: unknown): 'special' {
  if (isOrionError(error, 'INVALID')) return 'special';
  throw error;
}
