// Replaces the archives of mounted files in manifests.

import type { Manifest, ManifestJob, ManifestService } from '../command.ts';
import type { MountedArchive } from '../services/mounted-files-schema.ts';

/** The table and name of the program that mounts an archive. */
export interface Mounter {
  readonly table: 'service' | 'job';
  readonly name: string;
}

export const mountersIn = ({ services, jobs = [] }: Manifest): readonly Mounter[] => [
  ...services.map(({ name }) => ({ table: 'service', name }) as const),
  ...jobs.map(({ name }) => ({ table: 'job', name }) as const),
];

export function mapMountedArchives(
  manifests: readonly Manifest[],
  change: (archive: MountedArchive, mounter: Mounter) => MountedArchive,
): readonly Manifest[] {
  const changed = <T extends ManifestService | ManifestJob>(table: Mounter['table'], program: T): T => {
    const mountedFiles = program.spec.mountedFiles?.map(({ files, target }) => ({
      files: change(files, { table, name: program.name }),
      target,
    }));
    return mountedFiles === undefined ? program : { ...program, spec: { ...program.spec, mountedFiles } };
  };
  return manifests.map((manifest) => ({
    ...manifest,
    services: manifest.services.map((one) => changed('service', one)),
    ...(manifest.jobs !== undefined && { jobs: manifest.jobs.map((one) => changed('job', one)) }),
  }));
}
