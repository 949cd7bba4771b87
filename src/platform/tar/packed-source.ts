// The files of a service, ready to be uploaded.

import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { Source } from '../../model/services/source-schema.ts';
import { firstPointer } from '../git/lfs.ts';
import { type ContextFilter, contextFilter, dockerIgnoreFiles } from './docker-ignore.ts';
import type { IgnoreOptions } from './ignore-rules.ts';
import { sourceSelection } from './source-selection.ts';
import { packDirectory, type PackedDirectory } from './tar.ts';

export interface PackedSource {
  readonly source: Source;
  /** The archive from `offset` on. Throws `CONFLICT` when a file has changed since. */
  readonly read: (offset: number) => AsyncIterable<Uint8Array>;
  /** Whether it holds the packages that its package.json asks for. */
  readonly hasPackages: boolean;
}

export interface SourceOptions extends IgnoreOptions {
  /** Absolute paths that are left out. */
  readonly excluded?: ReadonlySet<string>;
  /** The directory is the build context of this file, so .dockerignore applies too. */
  readonly dockerfile?: string | undefined;
}

/** Lists `directory` (absolute) without reading its files. Throws like `packDirectory`, or `INVALID` if nothing is left to pack. */
export async function listSource(directory: string, options: SourceOptions): Promise<PackedDirectory> {
  const { excluded = new Set(), dockerfile, ...ignoring } = options;
  const isInContext = dockerfile === undefined ? undefined : contextOf(directory, dockerfile, options);
  const select = sourceSelection(directory, ignoring);
  const packed = await packDirectory(directory, {
    select: (inside) => {
      const isKept = select(inside);
      const before = inside === '' ? `${directory}/` : `${directory}/${inside}/`;
      return (name, isDirectory) =>
        !excluded.has(`${before}${name}`) &&
        isKept(name, isDirectory) &&
        isInContext?.(join(inside, name), isDirectory) !== false;
    },
    entriesMax: limits.sourceFilesMax,
    remedy: 'List in .orionignore what is not part of the program.',
  });
  if (packed.entries === 0) {
    throw new OrionError('INVALID', `${directory} holds no files, or .gitignore and .orionignore leave none`);
  }
  if (packed.bytes > limits.archiveBytesMax) {
    const message = `${directory} holds ${packed.bytes} bytes, and a service has at most ${limits.archiveBytesMax}: list in .orionignore what is not part of the program`;
    throw new OrionError('TOO_LARGE', message);
  }
  return packed;
}

/** Keeps the Dockerfile and its ignore file, which the builder needs. Throws `INVALID`. */
export function contextOf(directory: string, dockerfile: string, { textOf }: IgnoreOptions): ContextFilter {
  const exists = (path: string): boolean => existsSync(join(directory, path));
  if (!exists(dockerfile))
    throw new OrionError(
      'INVALID',
      `${directory} has no ${dockerfile}: \`dockerfile\` is relative to \`source\``,
    );
  const rules = dockerIgnoreFiles(dockerfile).find(exists);
  const isKept = contextFilter(rules === undefined ? '' : textOf(join(directory, rules)));
  return (path, isDirectory) =>
    path === rules || `${dockerfile}/`.startsWith(`${path}/`) || isKept(path, isDirectory);
}

/** With the digest of its content. Throws `CONFLICT` when a file changes meanwhile. */
export async function packSource(directory: string, options: SourceOptions): Promise<PackedSource> {
  const packed = await listSource(directory, options);
  const files = [...packed.versions().keys()];
  const pointer = firstPointer(files);
  if (pointer !== undefined) {
    const message = `${pointer} is a Git LFS pointer, not the file itself: run \`git lfs install\` and \`git lfs pull\`, or list it in .orionignore`;
    throw new OrionError('INVALID', message);
  }
  const hash = createHash('sha256');
  for await (const part of packed.read()) hash.update(part);
  const source = { digest: `sha256:${hash.digest('hex')}`, bytes: packed.bytes };
  const packages = join(directory, 'node_modules/');
  const hasPackages = files.some((file) => file.startsWith(packages));
  return { source, read: (offset) => packed.read(offset), hasPackages };
}
