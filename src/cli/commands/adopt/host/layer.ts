// Reads the files that a container has outside its mounts. A new container would lack them.
//
// L1. Each change of the layer is carried over, or is noise, or is an obstacle.
// L2. What an entrypoint writes again is carried over, too. Nothing tells it from an edit by hand, and the new container then starts as
//     the original would at a restart.

import { isUtf8 } from 'node:buffer';
import { posix } from 'node:path';
import { gzipSync } from 'node:zlib';
import { composeLabelOf, type Container } from '../../../../importing/containers/inspected.ts';
import { limits, MiB } from '../../../../lib/limits.ts';
import { isWithin } from '../../../../lib/posix-path.ts';
import { type Layer, layerCharsMax } from '../../../../model/services/layer.ts';
import type { Engine } from '../../../../platform/engine/engine.ts';
import { blockBytes, encodeHeader, paddedBytes } from '../../../../platform/tar/tar-header.ts';
import { formatBytes } from '../../../../views/text.ts';
import { type ContainerFile, filesAt, type Stat, statOf } from './container-files.ts';

export interface LayerFile extends ContainerFile {
  /** It replaces a file of the image, and was written after the start. */
  readonly isPatch: boolean;
  /** It is the working directory, or one with other changes in it. */
  readonly isParent: boolean;
}

export interface OwnFiles {
  readonly files: readonly LayerFile[];
  /** Each follows the name of the container. */
  readonly obstacles: readonly string[];
}

interface Change {
  readonly Path: string;
  readonly Kind: number;
}

const [modified, deleted] = [0, 2];
/** Each costs a request. */
const changesMax = 5_000;
const filesMax = 500;
const bytesMax = 8 * MiB;
/** Compose copies its files between the creation of a container and its first start. */
const creationMs = 60_000;

const noise = new RegExp(
  [
    /^\/(?:dev|proc|sys|var\/lock|var\/lib\/php\/sessions)(?:\/|$)/,
    /\/(?:\.?cache|__pycache__|\.npm|logs?)(?:\/|$)/,
    /(?:\.(?:pid|log|sock|pyc)|\/\.\w+_history|\/\.pwd\.lock)$/,
    // The engine and NVIDIA's runtime provide these.
    /^\/etc\/(?:hosts|hostname|resolv\.conf|mtab|ld\.so\.cache)$|\/docker-init$|^\/\.dockerenv$/,
    /^\/(?:usr|lib|etc)\/.*(?:nvidia|nvcr-|\/lib(?:cuda|nv))/,
  ]
    .map(({ source }) => source)
    .join('|'),
);
const scratch = /^\/(?:var\/)?run(?!\/secrets(?:\/|$))(?:\/|$)|\/tmp(?:\/|$)/;
/** Images that take the ids of their user from variables rewrite these at each start. */
const accounts = /^\/etc\/(?:(?:passwd|group)-?|g?shadow-|sub[ug]id-?)$/;

const storeName = /^(?!\/etc\/).*(?:\.(?:db|rdb|aof|bolt|sqlite3?)|\/(?:db|data|database)\.json)$/;

const hasBit = (mode: number, bit: number): boolean => Math.floor(mode / 2 ** bit) % 2 === 1;
const isDirectory = ({ mode }: Stat): boolean => hasBit(mode, 31);
/** A device, pipe or socket. */
const isSpecial = ({ mode }: Stat): boolean => [26, 25, 24].some((bit) => hasBit(mode, bit));

export const someOf = (paths: readonly string[]): string =>
  paths.slice(0, 3).join(', ') + (paths.length > 3 ? ` and ${paths.length - 3} more` : '');

const refusal = (obstacle: string): OwnFiles => ({ files: [], obstacles: [obstacle] });

const tooMuch = (what: string): string =>
  `has ${what} outside its volumes, more than orion carries over: move them to a volume, or delete them`;

/** Throws EngineError or EngineGone. */
export async function readLayer(engine: Engine, container: Container): Promise<OwnFiles> {
  const listed = await engine.ask<Change[] | null>({ path: `/containers/${container.Id}/changes` });
  const all = Array.isArray(listed) ? listed : [];
  const mounted = [
    ...(container.Mounts ?? []).map(({ Destination }) => Destination),
    ...Object.keys({ ...container.HostConfig.Tmpfs, ...container.givenFiles }),
  ].flatMap((path) => [
    path,
    path.replace(/^\/var(?=\/run\/)/, '').replace(/^(?=\/(?:lib|s?bin)\/)/, '/usr'),
  ]); // The usual links
  const parents = new Set([...all.map(({ Path }) => posix.dirname(Path)), container.Config.WorkingDir]);
  const changes = all
    .filter(({ Path, Kind }) => !(Kind === modified && parents.has(Path)))
    .filter(({ Path }) => !noise.test(Path) && !isWithin(Path, mounted))
    .toSorted((a, b) => (a.Path < b.Path ? -1 : 1));
  const lasting = changes.filter(({ Path }) => !scratch.test(Path));
  const gone = lasting.filter(({ Kind }) => Kind === deleted).map(({ Path }) => Path);
  if (gone.length > 0)
    return refusal(
      `has deleted ${someOf(gone)} of its image, which orion cannot carry over: if its entrypoint does that, stop it, and use orion start`,
    );
  if (lasting.length > changesMax) return refusal(tooMuch(`${lasting.length} files`));

  const found: (Change & Stat)[] = [];
  for (const change of [...lasting, ...changes.filter(({ Path }) => scratch.test(Path)).slice(0, filesMax)]) {
    const stat = change.Kind === deleted ? undefined : await statOf(engine, container.Id, change.Path);
    if (stat !== undefined && !isSpecial(stat)) found.push({ ...change, ...stat });
  }
  const chosen = worthKeeping(found, container);
  if (chosen.every(({ Path }) => parents.has(Path) || accounts.test(Path)))
    return { files: [], obstacles: [] };
  if (!fits(chosen)) {
    const largest = chosen.toSorted((a, b) => b.size - a.size).map(({ Path }) => Path);
    return refusal(tooMuch(`${formatBytes(bytesOf(chosen))} in ${someOf(largest)}`));
  }
  const files: LayerFile[] = [];
  const byPath = new Map(chosen.map((one) => [one.Path, one]));
  for await (const file of filesAt(engine, container.Id, new Set(byPath.keys()))) {
    const change = byPath.get(file.entry.path);
    const isPatch = change?.Kind === modified && !isFromCreation(change, container);
    files.push({ ...file, isPatch, isParent: parents.has(file.entry.path) });
  }
  // Each restart would return it to the state of today.
  const databases = files.filter(
    ({ entry, content }) =>
      storeName.test(entry.path) || content.subarray(0, 16).toString() === 'SQLite format 3\0',
  );
  if (databases.length > 0)
    return refusal(`has the database ${someOf(databases.map(pathOf))} outside its volumes: move it to one`);
  return { files, obstacles: [] };
}

export const pathOf = ({ entry }: LayerFile): string => entry.path;

const bytesOf = (all: readonly Stat[]): number => all.reduce((sum, { size }) => sum + size, 0);

const fits = (all: readonly Stat[]): boolean => all.length <= filesMax && bytesOf(all) <= bytesMax;

/** Compose's times are rounded to seconds, so the mode of its files decides within the second of the start. */
function isFromCreation({ mtime, mode }: Stat, { Created, State }: Container): boolean {
  const [ms, createdMs, startedMs] = [Date.parse(mtime), Date.parse(Created), Date.parse(State.StartedAt)];
  const untilMs = hasBit(mode, 7) ? startedMs - 1_000 : startedMs + 1_000;
  return ms >= createdMs - 1_000 && ms < Math.min(untilMs, createdMs + creationMs);
}

function worthKeeping(found: readonly (Change & Stat)[], container: Container): readonly (Change & Stat)[] {
  const all = found
    .filter((one) => !scratch.test(one.Path) || (!isDirectory(one) && isFromCreation(one, container)))
    .filter((one) => one.Kind !== modified || !isDirectory(one));
  // An entrypoint that gives its whole program to a user changes many files, but not their times.
  const imageMs = Date.parse(container.image?.Created ?? '');
  const isChowned = ({ Kind, mtime }: Change & Stat): boolean =>
    Kind === modified && Date.parse(mtime) <= imageMs;
  const chowned = all.filter(isChowned);
  return chowned.length > filesMax / 10 ? all.filter((one) => !isChowned(one)) : all;
}

/** The files that Compose has copied from `configs` and `secrets`, as far as a mount can stand for them. By path. */
export function configsIn({ files }: OwnFiles, container: Container): Readonly<Record<string, string>> {
  const isConfig = ({ entry: { kind, mode, bytes, stamp }, content }: LayerFile): boolean =>
    kind === 'file' &&
    mode === 0o444 &&
    bytes <= limits.secretBytesMax &&
    isUtf8(content) &&
    isFromCreation({ size: bytes, mode, mtime: new Date(stamp.seconds * 1_000).toISOString() }, container);
  const configs = composeLabelOf(container, 'project') === undefined ? [] : files.filter(isConfig);
  return Object.fromEntries(configs.map((one) => [pathOf(one), one.content.toString()]));
}

/** Those that matter, if the service has the files `given` anyway. */
export function filesBeyond({ files }: OwnFiles, given: readonly string[]): readonly LayerFile[] {
  const rest = files.filter((one) => !given.includes(pathOf(one)));
  return rest.some(({ entry, isParent }) => !isParent && !accounts.test(entry.path)) ? rest : [];
}

/** The text for src/model/services/layer.ts. One that is too long is an obstacle. */
export function packLayer(
  files: readonly LayerFile[],
  { image }: Container,
): { readonly text: string; readonly obstacles: readonly string[] } {
  const tarOf = (some: readonly LayerFile[]): string => {
    const blocks = some.flatMap(({ entry, content }) => [
      encodeHeader({ ...entry, path: entry.path.slice(1) }, entry.stamp),
      content,
      Buffer.alloc(paddedBytes(content.length) - content.length),
    ]);
    return gzipSync(Buffer.concat([...blocks, Buffer.alloc(2 * blockBytes)])).toString('base64');
  };
  const [patches, others] = [files.filter((one) => one.isPatch), files.filter((one) => !one.isPatch)];
  const imageCreatedMs = Date.parse(image?.Created ?? '') || undefined;
  const layer: Layer = [
    ...(others.length > 0 ? [{ tar: tarOf(others) }] : []),
    ...(patches.length > 0 ? [{ tar: tarOf(patches), imageCreatedMs }] : []),
  ];
  const text = JSON.stringify(layer);
  const largest = files.toSorted((a, b) => b.entry.bytes - a.entry.bytes).map(pathOf);
  return { text, obstacles: text.length > layerCharsMax ? [tooMuch(someOf(largest))] : [] };
}
