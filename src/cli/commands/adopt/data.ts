// What each project of a machine mounts, and which of that is data that an adoption copies. Pure.

import type { HostPath } from '../../../importing/compose/translate/storage.ts';
import type { ServiceDraft } from '../../../importing/draft.ts';
import { shortNameOf } from '../../../importing/image-ports.ts';
import { isWithin } from '../../../lib/posix-path.ts';
import { isSystemPath } from '../../../model/services/system-paths.ts';
import { cached, type Subject } from './relations.ts';

export interface Place {
  readonly path: string;
  /** Its name, if it is a volume of the engine. */
  readonly volume?: string | undefined;
}

export interface Mounted extends Place {
  readonly isReadOnly: boolean;
  readonly isSystem: boolean;
  /** Of its service, without registry and tag. */
  readonly image: string;
  readonly service: string;
}

interface DraftedMount {
  readonly source?: string;
  readonly volume?: string;
  readonly files?: string;
  readonly target: string;
  readonly readOnly?: boolean;
}

/** Only a container reports the path of a volume. Without one, it is taken to be where Docker keeps it. */
function placeOfVolume(volume: string, { project }: Subject): Place {
  const mount = project.containers.flatMap(({ mounts }) => mounts).find((one) => one.volume === volume);
  return { path: mount?.source ?? `/var/lib/docker/volumes/${volume}/_data`, volume };
}

/** The paths and volumes of its containers, and those of its file. */
export const mountsOf = cached((subject): readonly Mounted[] => {
  const { project, draft } = subject;
  const running = project.containers.flatMap(({ service, image, mounts }) =>
    mounts
      .filter(({ type }) => type === 'bind' || type === 'volume')
      .map(({ source: path, volume, readOnly: isReadOnly }) => ({
        path,
        volume,
        isReadOnly,
        image: shortNameOf(image),
        service,
      })),
  );
  const drafted = (draft?.services ?? []).flatMap((one) => {
    const image = shortNameOf((one.get('image') as string | undefined) ?? '');
    return ((one.get('mounts') ?? []) as readonly DraftedMount[]).flatMap(
      ({ source, files, volume = '', readOnly }) => {
        const [path, engineName] = [source ?? files, draft?.data.engineVolumes.get(volume)];
        const place = path === undefined ? engineName && placeOfVolume(engineName, subject) : { path };
        if (!place || running.some((other) => other.path === place.path)) return [];
        return {
          path: place.path,
          volume: engineName,
          isReadOnly: files !== undefined || readOnly === true,
          image,
          service: one.name,
        };
      },
    );
  });
  return [...running, ...drafted].map((one) => Object.assign(one, { isSystem: isSystemPath(one.path) }));
});

/** A service on every node has nothing to take elsewhere. */
export const movingOf = ({ draft }: Subject): readonly ServiceDraft[] =>
  (draft?.services ?? []).filter((one) => one.get('everyNode') !== true);

/** The paths of the machine that its moving services need. */
export function pathsOf(subject: Subject): readonly HostPath[] {
  const sources = movingOf(subject).flatMap((one) => (one.get('mounts') ?? []) as readonly DraftedMount[]);
  return (subject.draft?.data.paths ?? []).filter(({ path }) =>
    sources.some(({ source = '/' }) => isWithin(source, [path])),
  );
}

/** What `--protect` copies or has copied, unless another project uses it. A volume that stands for a share or a path is not copied. */
export const dataOf = cached((subject): readonly Place[] => {
  const { draft } = subject;
  const named = new Set(draft?.data.engineVolumes.values());
  const isCopied = (volume: string): boolean =>
    draft === undefined || named.has(volume) || /^[0-9a-f]{64}$/.test(volume);
  const places: readonly Place[] = [
    ...(draft?.data.paths ?? []).flatMap(({ path, isWritable, obstacle }) =>
      isWritable && obstacle === undefined ? { path } : [],
    ),
    ...[...(draft?.data.converted ?? [])].flatMap(([path, volume]) =>
      path.startsWith('/') && volume !== undefined ? { path } : [],
    ),
    ...mountsOf(subject).flatMap(({ path, volume }) =>
      volume !== undefined && isCopied(volume) ? { path, volume } : [],
    ),
  ];
  return [...new Map(places.map((one) => [one.path, one])).values()];
});

/** Whether it is only a second file for one of `taken`. It has no containers, and so uses no data. */
export const isVariant = (subject: Subject, taken: Iterable<Subject>): boolean =>
  subject.project.containers.length === 0 &&
  [...taken].some((one) => one !== subject && one.name === subject.name);

export const overlaps = (a: string, b: string): boolean => isWithin(a, [b]) || isWithin(b, [a]);

/** `path` is in `parent`, and is not that parent itself. */
export const isBelow = (path: string, parent: string): boolean => parent !== path && isWithin(path, [parent]);
