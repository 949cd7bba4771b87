// What a service or job writes. All of it is data, and updates, reverts, leases and backups ask here.
//
// orion copies, keeps and backs up only volumes. So it cannot take back what a program has done to the other kinds.

import { supportedLevel } from '../level.ts';
import { lansOf } from '../network/lan.ts';
import type { Job, Service, ServiceSpec } from '../objects.ts';
import { dataMountsOf, keptVolumesOf, sharedMountsOf, usesWritten } from './binding.ts';
import { isSystemPath } from './system-paths.ts';
import { volumeNamesOf, writesVolume } from './volumes.ts';

export interface WrittenData {
  /**
   * `directory`, `image-volume` and the files next to a `source` exist on one node. A `share` may be the same on every node: it is a mount that is `shared` or
   * optional, or one that the engine makes.
   */
  readonly kind: 'volume' | 'directory' | 'image-volume' | 'source' | 'share';
  /** The name of a volume, a path on the node, a path in the container, or the device of the engine's share. */
  readonly name: string;
}

type Storage = Pick<ServiceSpec, 'mounts' | 'volumes' | 'container'>;

/** All but the volumes of its image, which only a node knows. Apply passes the active `level`. */
export function dataOfSpec(spec: Storage, level: number = supportedLevel): readonly WrittenData[] {
  return [
    ...asData(
      'volume',
      volumeNamesOf(spec).filter((name) => writesVolume(spec, name)),
    ),
    ...asData('directory', withoutSystemPaths(dataMountsOf(spec), level)),
    ...asData('share', sharesOf(spec, level)),
  ];
}

export function writtenDataOf(
  { spec, status }: Service | Job,
  level: number = supportedLevel,
): readonly WrittenData[] {
  const ofImage = (status.bindings ?? []).flatMap((binding) => keptVolumesOf(spec, binding));
  const hasWritten = status.bindings?.some((binding) => usesWritten(spec, binding)) === true;
  return [
    ...dataOfSpec(spec, level),
    ...asData('image-volume', ofImage),
    ...asData('source', hasWritten ? ['the directory of its source'] : []),
  ];
}

/** What `member` writes outside of volumes, which no copy, kept data or backup has. */
export const unkeptDataOf = (member: Service | Job): readonly WrittenData[] =>
  writtenDataOf(member).filter(({ kind }) => kind !== 'volume');

export function sharesOf(spec: Storage, level: number = supportedLevel): readonly string[] {
  const ofEngine = level < 6 ? [] : (spec.container?.shares ?? []);
  return [
    ...withoutSystemPaths(sharedMountsOf(spec), level),
    ...ofEngine.flatMap(({ device, readOnly }) => (readOnly === true ? [] : device)),
  ];
}

/** What no two containers may hold at once, although no node binds it: its shares, and its addresses in LANs. */
export const leasedBy = (spec: Storage): readonly string[] => [
  ...sharesOf(spec),
  ...lansOf(spec).map(({ address }) => address),
];

/** A path such as `/etc/localtime` is no data of an app, although many files mount it without `:ro`. */
const withoutSystemPaths = (paths: readonly string[], level: number): readonly string[] =>
  level < 6 ? paths : paths.filter((path) => !isSystemPath(path));

const asData = (kind: WrittenData['kind'], names: readonly string[]): readonly WrittenData[] =>
  [...new Set(names)].map((name) => ({ kind, name }));
