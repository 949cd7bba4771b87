// Changes the mounted files in manifests.

import type { Manifest, ManifestJob, ManifestService } from '../command.ts';
import type { MountedArchive, SentOrigin } from '../services/mounted-files-schema.ts';

type Mount = NonNullable<ManifestService['spec']['mountedFiles']>[number];

/** The table and name of the program that mounts an archive. */
export interface Mounter {
  readonly table: 'service' | 'job';
  readonly name: string;
}

export const mountersIn = ({ services, jobs = [] }: Manifest): readonly Mounter[] => [
  ...services.map(({ name }) => ({ table: 'service', name }) as const),
  ...jobs.map(({ name }) => ({ table: 'job', name }) as const),
];

export const mapMountedArchives = (
  manifests: readonly Manifest[],
  change: (archive: MountedArchive, mounter: Mounter) => MountedArchive,
): readonly Manifest[] =>
  mapMounts(manifests, (mount, mounter) => ({ ...mount, files: change(mount.files, mounter) }));

/** M5 of mounted-files.ts. */
export const originsIn = (manifests: readonly Manifest[]): readonly SentOrigin[] =>
  manifests
    .flatMap(({ services }) => services)
    .flatMap(({ name, spec: { mountedFiles = [] } }) =>
      mountedFiles.flatMap(({ target, origin }) => (origin ? { ...origin, service: name, target } : [])),
    );

export const withoutOrigins = (manifests: readonly Manifest[]): readonly Manifest[] =>
  mapMounts(manifests, ({ origin: _origin, ...mount }) => mount);

function mapMounts(
  manifests: readonly Manifest[],
  change: (mount: Mount, mounter: Mounter) => Mount,
): readonly Manifest[] {
  const changed = <T extends ManifestService | ManifestJob>(table: Mounter['table'], program: T): T => {
    const mountedFiles = program.spec.mountedFiles?.map((one) => change(one, { table, name: program.name }));
    return mountedFiles === undefined ? program : { ...program, spec: { ...program.spec, mountedFiles } };
  };
  return manifests.map((manifest) => ({
    ...manifest,
    services: manifest.services.map((one) => changed('service', one)),
    ...(manifest.jobs !== undefined && { jobs: manifest.jobs.map((one) => changed('job', one)) }),
  }));
}
