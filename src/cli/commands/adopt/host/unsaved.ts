// Finds the directories in which a container has written much outside its volumes. A new container lacks these files.

import { posix } from 'node:path';
import { type Inspected, nameOf } from '../../../../importing/containers/inspected.ts';
import { groupBy } from '../../../../lib/group-by.ts';
import { isWithin } from '../../../../model/security/privileges.ts';
import { type Engine, ignoreMissing } from '../../../../platform/engine/engine.ts';

export interface Unsaved {
  readonly container: string;
  readonly path: string;
  readonly bytes: number;
}

const unnamedBytesMax = 10 * 2 ** 20;
/** Each costs a request. The bytes of further files count for the directory that contains them all. */
const measuredFilesMax = 200;
const deleted = 2;

/** Throws EngineError or EngineGone. */
export async function unsavedOf(engine: Engine, container: Inspected): Promise<readonly Unsaved[]> {
  const path = `/containers/${container.Id}`;
  const { SizeRw: total = 0 } = await engine.ask<{ readonly SizeRw?: number }>({
    path: `${path}/json?size=1`,
  });
  if (total <= unnamedBytesMax) return [];
  const changes = await engine.ask<readonly { readonly Path: string; readonly Kind: number }[] | null>({
    path: `${path}/changes`,
  });
  const parents = new Set(changes?.map(({ Path }) => posix.dirname(Path)));
  const mounted = (container.Mounts ?? []).map(({ Destination }) => Destination);
  const changed = (changes ?? [])
    .filter(({ Path, Kind }) => Kind !== deleted && !parents.has(Path) && !isWithin(Path, mounted))
    .map(({ Path }) => Path);
  // Small trees first, so that the files that are not measured are close to each other.
  const files = [...groupBy(changed, (file) => posix.dirname(file).split('/', 3).join('/')).values()]
    .toSorted((a, b) => a.length - b.length)
    .flat();
  const sizes: (readonly [string, number])[] = [];
  for (const file of files.slice(0, measuredFilesMax))
    sizes.push([
      posix.dirname(file),
      await bytesOf(engine, `${path}/archive?path=${encodeURIComponent(file)}`),
    ]);
  const others = files.slice(measuredFilesMax).map((file) => posix.dirname(file));
  const rest = total - sizes.reduce((sum, [, bytes]) => sum + bytes, 0);
  if (others.length > 0 && rest > 0) sizes.push([others.reduce(commonDirectory), rest]);
  return largeDirectories(sizes).map(([directory, bytes]) => ({
    container: nameOf(container),
    path: directory,
    bytes,
  }));
}

async function bytesOf(engine: Engine, path: string): Promise<number> {
  const response = await engine.open({ method: 'HEAD', path }).catch(ignoreMissing);
  const stat = response?.resume().headers['x-docker-container-path-stat'];
  if (typeof stat !== 'string') return 0;
  return (JSON.parse(Buffer.from(stat, 'base64').toString()) as { readonly size: number }).size;
}

const commonDirectory = (a: string, b: string): string =>
  a === '/' || isWithin(b, [a]) ? a : commonDirectory(posix.dirname(a), b);

/** The deepest directories with too many bytes. Those of a smaller one count for its parent. */
function largeDirectories(
  sizes: readonly (readonly [string, number])[],
): readonly (readonly [string, number])[] {
  const totals = new Map<string, number>();
  const add = (path: string, bytes: number): void => {
    if (path !== '/' && !totals.has(path)) add(posix.dirname(path), 0);
    totals.set(path, (totals.get(path) ?? 0) + bytes);
  };
  for (const [path, bytes] of sizes) add(path, bytes);
  const large: (readonly [string, number])[] = [];
  for (const path of [...totals.keys()].toSorted().toReversed()) {
    const bytes = totals.get(path) ?? 0;
    if (bytes > unnamedBytesMax) large.unshift([path, bytes]);
    else add(posix.dirname(path), bytes);
  }
  return large;
}
