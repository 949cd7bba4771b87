// Changes the mounts of an app from its originals to the new volumes, in the commit of a conversion. It also
// refuses later manifests that would mount an original again. See N2 and N4 of
// src/model/volumes/conversion.ts.

import { present } from '../../lib/assert.ts';
import { isWithin, join, relative } from '../../lib/posix-path.ts';
import type { ApplyResult, Manifest, Refusal } from '../../model/command.ts';
import type { Job, Service, ServiceSpec, Volume } from '../../model/objects.ts';
import { dataMountsOf, keptVolumesOf, normalPath } from '../../model/services/binding.ts';
import type { Binding } from '../../model/services/data-schema.ts';
import { imageMountOf } from '../../model/services/image-volumes.ts';
import type { VolumeMount } from '../../model/services/volume-schema.ts';
import { writesVolume } from '../../model/services/volumes.ts';
import {
  appsOf,
  byTarget,
  isShown,
  replacedBy,
  type Replacement,
  usesOriginalLabel,
} from '../../model/volumes/conversion.ts';
import type { Original } from '../../model/volumes/status-schema.ts';
import { writersOf } from '../../model/volumes/writers.ts';
import { type CommandOf, refused } from '../../server/state/apply/validate.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { withField } from '../../server/state/with-field.ts';

type Storage = Pick<ServiceSpec, 'mounts' | 'volumes' | 'image' | 'dockerfile' | 'container'>;

/** The volumes that replace the originals of one member of the app. */
interface MountChange {
  readonly paths: readonly Replacement[];
  /** For the volumes of its image. */
  readonly images: readonly VolumeMount[];
}

const replacementsOf = ({ metadata, status: { original } }: Volume): readonly Replacement[] =>
  original?.source.kind === 'path'
    ? [{ volume: metadata.name, path: original.source.path, isFile: original.isFile, links: original.links }]
    : [];

/**
 * Makes all members of `app`, and of the apps that share an original, mount the volumes (N2, N7). `originals`: by the name of a volume that has just got
 * its data.
 */
export function mountConvertedVolumes(
  overlay: Overlay,
  app: string,
  originals: ReadonlyMap<string, Original>,
): void {
  const volumes: Volume[] = [];
  for (const [name, original] of originals) {
    const volume = present(overlay.get('volume', name), 'a converted volume exists');
    const metadata = { ...volume.metadata, owner: app };
    const { fromImage } = original;
    volumes.push({
      ...volume,
      metadata,
      status: { ...volume.status, original, ...(fromImage && { fromImage }) },
    });
  }
  const members = [...overlay.services(), ...overlay.jobs()].flatMap((member) => {
    const own = volumes.filter((one) => isConvertedFor(one, member.spec.app));
    return own.length === 0 ? [] : convertMember(overlay, member, changeFor(member, own));
  });
  for (const volume of volumes) {
    // Replicas that shared the original must be allowed to share the volume.
    const isShared = members.some(
      (one) => writesVolume(one.spec, volume.metadata.name) && writersOf(one).limit > 1,
    );
    overlay.put('volume', isShared ? { ...volume, spec: { ...volume.spec, manyWriters: true } } : volume);
  }
}

const isConvertedFor = ({ status: { original } }: Volume, app: string | undefined): boolean =>
  original !== undefined && appsOf(original).some((one) => one === app);

const changeFor = ({ kind, metadata }: Service | Job, volumes: readonly Volume[]): MountChange => ({
  paths: volumes.flatMap(replacementsOf),
  images: volumes.flatMap(({ metadata: { name }, status: { original } }) => {
    const source = original?.source;
    return kind === 'Service' && source?.kind === 'image' && source.service === metadata.name
      ? imageMountOf(name, source.path)
      : [];
  }),
});

/** No replica runs, so it needs no new revision. */
function convertMember(overlay: Overlay, member: Service | Job, change: MountChange): Service | Job {
  const bindings = member.status.bindings?.flatMap((binding) => withoutOriginals(binding, change));
  if (member.kind === 'Job') {
    const job = {
      ...member,
      spec: withVolumeMounts(member.spec, change),
      status: withField(member.status, 'bindings', bindings),
    };
    overlay.put('job', job);
    return job;
  }
  const service = {
    ...member,
    spec: withVolumeMounts(member.spec, change),
    status: withField(member.status, 'bindings', bindings),
  };
  overlay.put('service', service);
  for (const row of overlay.revisionsOf(member.metadata.name))
    overlay.putRevision({ ...row, spec: withVolumeMounts(row.spec, change) });
  return service;
}

function withVolumeMounts<Spec extends Storage>(spec: Spec, { paths, images }: MountChange): Spec {
  const { mounts = [], volumes = [] } = spec;
  const partOf = (source: string): ReturnType<typeof replacedBy> =>
    paths.map((one) => replacedBy(one, source)).find((part) => part !== undefined);
  const replacing = mounts.flatMap(({ source, target, readOnly }): VolumeMount | [] => {
    const part = partOf(source);
    return part === undefined ? [] : { ...part, target, ...(readOnly && { readOnly }) };
  });
  replacing.push(...innerMountsOf(spec, paths));
  const uncovered = keptVolumesOf(spec, {
    mounts: [],
    imageVolumes: images.map(({ target = '' }) => target),
  });
  const added = [...replacing, ...images.filter(({ target = '' }) => uncovered.includes(target))];
  if (added.length === 0) return spec;
  const { mounts: _mounts, ...rest } = spec;
  const all = [...volumes, ...added];
  const left = mounts.filter(({ source }) => partOf(source) === undefined);
  return {
    ...(rest as Spec),
    ...(left.length > 0 && { mounts: left }),
    volumes: replacing.length > 0 ? all.sort(byTarget) : all,
  };
}

/** A mount of a parent directory would still show the original, so the volume is mounted over it. */
function innerMountsOf(
  { mounts = [], volumes = [] }: Storage,
  paths: readonly Replacement[],
): readonly VolumeMount[] {
  const added: VolumeMount[] = [];
  for (const { source, target: outer, readOnly } of mounts.filter((one) => normalPath(one.source) !== '/')) {
    const covered = [...mounts, ...volumes].flatMap(({ target = outer }) =>
      target !== outer && isWithin(target, [outer]) ? target : [],
    );
    for (const one of paths.filter(({ path }) => isWithin(path, [source]) && !isWithin(source, [path]))) {
      const target = join(outer, relative(source, one.path));
      if (!isWithin(target, covered))
        added.push({
          volume: one.volume,
          ...replacedBy(one, one.path),
          target,
          ...(readOnly && { readOnly }),
        });
    }
  }
  return added;
}

function withoutOriginals(binding: Binding, { paths, images }: MountChange): readonly Binding[] {
  const mounts = binding.mounts.filter((path) => paths.every((one) => replacedBy(one, path) === undefined));
  const imageVolumes = binding.imageVolumes.filter((path) =>
    images.every(({ target }) => normalPath(target) !== normalPath(path)),
  );
  return mounts.length + imageVolumes.length === 0 ? [] : [{ ...binding, mounts, imageVolumes }];
}

/** A path that a service still mounts as it is keeps its original. */
export function showPaths(overlay: Overlay, command: CommandOf<'volume.showPaths'>): ApplyResult {
  const moved = new Map(Object.entries(command.moved ?? {}));
  const mounted = [...overlay.services(), ...overlay.jobs()].flatMap(({ spec }) => dataMountsOf(spec));
  for (const volume of overlay.volumes()) {
    const before = volume.status.original;
    if (before?.app !== command.app || before.source.kind !== 'path') continue;
    const path = moved.get(volume.metadata.name) ?? before.source.path;
    const isLeftAlone = !isShown(before) && mounted.some((one) => isWithin(one, [path]));
    const view = (isLeftAlone ? undefined : command.view) ?? before.view;
    if (view === before.view && path === before.source.path) continue;
    const original = { ...before, source: { ...before.source, path }, ...(view && { view }) };
    overlay.put('volume', { ...volume, status: { ...volume.status, original } });
  }
  return { kind: 'done' };
}

/** Refuses a manifest that mounts an original again (N4). */
export function refusedOriginals(overlay: Overlay, manifests: readonly Manifest[]): Refusal | undefined {
  for (const volume of overlay.volumes()) {
    const [replacement] = replacementsOf(volume);
    if (replacement === undefined) continue;
    const returning = manifests
      .filter(({ owner }) => isConvertedFor(volume, owner))
      .flatMap(({ services, jobs = [] }) => [services, jobs].flat())
      .find(
        ({ labels, spec }) =>
          !Object.hasOwn(labels, usesOriginalLabel) &&
          dataMountsOf(spec).some((source) => replacedBy(replacement, source) !== undefined),
      );
    if (returning !== undefined)
      return refused('CONFLICT', ['original-mounted', returning.name, replacement.path, replacement.volume]);
  }
  return undefined;
}
