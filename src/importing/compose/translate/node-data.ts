// The paths that stay on the node after the mounts have been translated: what `orion start` may convert, and what the user
// must know about the rest.

import { isWithin } from '../../../lib/posix-path.ts';
import { isSystemPath, isWideDirectory } from '../../../model/services/system-paths.ts';
import type { App } from './app.ts';
import type { HostPath, Storage } from './storage.ts';

interface Mount {
  readonly source?: string;
  readonly readOnly?: boolean | undefined;
  readonly shared?: true | undefined;
  readonly optional?: true | undefined;
  readonly propagation?: string | undefined;
  /** Of its service. */
  readonly everyNode?: boolean | undefined;
}

export const wideObstacle = 'it holds more than the data of one app';

/** Paths that a comment names. */
const namedMax = 6;

const sourcesOf = (some: readonly Mount[]): readonly string[] => [
  ...new Set(some.flatMap(({ source }) => (source === undefined || isSystemPath(source) ? [] : source))),
];

const isBelow = (path: string, others: readonly string[]): boolean =>
  others.some((other) => other !== path && isWithin(path, [other]));

interface PathContext {
  readonly project: { readonly directory: string };
  readonly storage: Pick<
    Storage,
    'services' | 'isLocal' | 'hasLocalWithin' | 'titleOf' | 'isInProject' | 'volumeFor'
  >;
}

/** Paths below a writable path share its files, so they are listed only as its `inner`. */
export function hostPathsOf(
  mounts: readonly Mount[],
  { project, storage }: PathContext,
): readonly HostPath[] {
  const own = mounts.filter(({ shared, optional }) => shared !== true && optional !== true);
  const all = sourcesOf(own);
  const written = sourcesOf(own.filter(({ readOnly }) => readOnly !== true));
  const mounted = storage.services.flatMap((service) => service.mounts.map(({ source }) => source));
  const obstacleOf = (path: string): string | undefined => {
    if (storage.isLocal(path) || storage.hasLocalWithin(path)) return 'x-orion.local says so';
    const inner = own.filter(({ source = '/' }) => isWithin(source, [path]));
    if (inner.some(({ everyNode }) => everyNode)) return 'a service has it on every node';
    if (inner.some(({ propagation }) => propagation)) return 'other mounts propagate through it';
    if (/^(?:\/var)?\/run\/(?!media\/|utmp$)/.test(path)) return 'it belongs to a program of the node';
    const isWide = isWideDirectory(path) || isBelow(project.directory, [path]);
    return isWide ? wideObstacle : undefined;
  };
  return all
    .filter((path) => !isBelow(path, written))
    .map((path) => ({
      path,
      title: storage.titleOf(path),
      isWritable: written.includes(path),
      isInProject: storage.isInProject(path),
      inner: all.filter((other) => isBelow(other, [path])),
      volume: storage.volumeFor(path),
      isMounted: mounted.some((source) => isWithin(source, [path])),
      obstacle: obstacleOf(path),
      isPinned: path === project.directory || isBelow(path, all),
    }));
}

/** The command that protects the app, or undefined if the project is not in a directory. */
export const protectCommandOf = ({ project: { disk, files }, storage }: App): string | undefined =>
  disk.kind === 'directory' ? (storage.protection?.command ?? `orion start ${files.join(' ')}`) : undefined;

export function reportNodeData(app: App): void {
  const { storage, findings } = app;
  const command = protectCommandOf(app);
  const written = storage.paths.filter(({ isWritable }) => isWritable);
  if (written.length === 0 || (storage.isProtected && command !== undefined)) return; // `orion start` shows a table.
  const convertible = written.filter(({ obstacle }) => obstacle === undefined);
  const isDemanded = storage.isProtected && storage.extension.protect === true;
  for (const { title } of isDemanded ? convertible.filter(({ isMounted }) => !isMounted) : []) {
    findings.todo(
      `Only \`orion start\` can copy ${title} from a node. For a new volume, write a name instead of the path. To keep the path, list it in x-orion.local.`,
    );
  }
  const titles = written.slice(0, namedMax).map(({ title }) => title);
  const more = written.length > namedMax ? ` and ${written.length - namedMax} more` : '';
  const hint =
    command === undefined ? 'A named volume has both.' : `\`${command}\` turns such data into volumes.`;
  findings.add(
    storage.isDeclined ? 'info' : 'check',
    `The data in ${titles.join(', ')}${more} has no copy and no backup, and ties the app to one node.${convertible.length > 0 ? ` ${hint}` : ''}`,
  );
}
