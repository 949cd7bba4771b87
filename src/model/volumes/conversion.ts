// A *conversion* turns the existing data of an app into volumes, for `orion start`. That data, the
// *originals*, are directories and files of a node, and volumes of its container engine. A conversion is an
// import (operations.ts) whose commit also changes the app's mounts. Apply and the Compose importer share the
// functions here. Loads without zod.
//
// N1. The data is copied while the app runs. The app then stops, and the rest is copied, so no write is lost.
// N2. One log entry gives the volumes their data, and changes the mounts of the app in all its revisions.
//     Before that entry, only the app changes an original. After it, no undo or revert returns to one.
// N3. Only a volume without data is filled, or one that nothing mounts and whose original has all that an app has served. That holds
//     until the app has worked on it or kept it for half an hour, and again once its path has got the volume's files back, which
//     only the node knows. That node keeps the data that the volume had.
// N4. A manifest of the app cannot return to an original by accident, as an old file would.
// N5. An original that stays at its path is also recognised under another path, by marks that the entry of N2 records
//     (agent/volumes/conversion/marks.ts).
// N6. From level 6, the path of an original shows its volume, once an app mounts that (agent/volumes/host-paths/host-paths.ts). Earlier
//     conversions get that once a user has agreed.
// N7. The apps that share an original take part in its conversion: they all stop, and the entry of N2 changes them all.

import { fnv1a } from '../../lib/fnv.ts';
import { basename, isWithin, join, relative } from '../../lib/posix-path.ts';
import type { VolumeMount } from '../services/volume-schema.ts';
import type { Original, VolumeOperation } from './status-schema.ts';

/** The level of N7. */
export const sharingLevel = 6;

/** The apps whose mounts a conversion changes (N7). */
export const appsOf = ({ app, sharedWith = [] }: Pick<Original, 'app' | 'sharedWith'>): readonly string[] => [
  app,
  ...sharedWith,
];

/** Whether a conversion in which `app` takes part fills `volume` now. */
export const isInConversionOf = (
  app: string,
  { status: { operation } }: { readonly status: { readonly operation?: VolumeOperation | undefined } },
): boolean => operation?.conversion !== undefined && appsOf(operation.conversion).includes(app);

/** On the services of an app that `orion start` protects. */
export const protectLabel = 'orion/protect';

/** On the services of an app whose user has declined protection. `protectLabel` overrides it. */
export const unprotectedLabel = 'orion/no-protect';

/** On the services of an app whose `failover: auto` comes from its protection, and not from its file. */
export const impliedFailoverLabel = 'orion/implied-failover';

/** On the services of an app that `orion adopt` has taken over: the node that has its original containers. */
export const adoptedLabel = 'orion/adopted-on';

/** On the services of an adopted app while it may still return to Compose with the other projects of its group. Its originals stay. */
export const provisionalLabel = 'orion/provisional';

/** False for a service from another host, where a project may have the name of one on `node`. */
export const mayComeFrom = (node: string, labels: Readonly<Record<string, string>>): boolean =>
  (labels[adoptedLabel] ?? node) === node;

/** On a service that may mount an original again, as an exception to N4. */
export const usesOriginalLabel = 'orion/uses-original';

/** On a service that mounts a path which `x-orion.local` keeps on its node. A path is not a valid label, so it has a digest. */
export const localPathLabel = (path: string): string => `orion/local-${fnv1a(path).toString(36)}`;

/** Whether the path of an original shows its volume (N6). */
export const isShown = (original: Pick<Original, 'view'> | undefined): boolean =>
  (original?.view ?? 'original') !== 'original';

/** A path of a node, and the volume that takes its place. */
export interface Replacement {
  readonly volume: string;
  readonly path: string;
  /** The volume has this one file. */
  readonly isFile?: boolean | undefined;
  readonly links?: Original['links'];
}

/** `source`, or the place to which one of `links` leads it. */
export function followLinks(source: string, links: Original['links'] = {}): string {
  const [link, target] = Object.entries(links).find(([path]) => isWithin(source, [path])) ?? [];
  return link === undefined || target === undefined ? source : join(target, relative(link, source));
}

/** The volume and sub-path that replace `source`. Undefined if `source` is not within the original. */
export function replacedBy(
  { volume, path, isFile, links }: Replacement,
  source: string,
): { readonly volume: string; readonly subPath?: string } | undefined {
  const below = relative(path, followLinks(source, links));
  if (below.split('/').includes('..')) return undefined;
  const subPath = isFile === true ? basename(path) : below;
  return { volume, ...(subPath !== '' && { subPath }) };
}

/** A conversion and the next start both sort volume mounts this way, so that the start changes nothing. */
export const byTarget = (a: Pick<VolumeMount, 'target'>, b: Pick<VolumeMount, 'target'>): number =>
  (a.target ?? '') < (b.target ?? '') ? -1 : 1;
