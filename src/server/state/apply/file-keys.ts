// The keys of mounted files (src/model/services/mounted-files.ts). Each is stored while a revision, a job, a replica or an origin names it.

import type { Issue } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import { programsIn } from '../../../model/jobs/jobs.ts';
import type { Service } from '../../../model/objects.ts';
import type { RevisionRow } from '../../../model/records.ts';
import { fileKeySecret, isFileKeySecret } from '../../../model/security/own-secrets.ts';
import { currentArchivesOf, fileKeysOf, mountedFileLimits } from '../../../model/services/mounted-files.ts';
import type { SectionApplier } from '../feature.ts';
import type { Overlay } from '../overlay.ts';
import { rootOf } from './outcome.ts';
import { unopenable } from './secret.ts';
import { refused } from './validate.ts';

/** Stores the new keys, and refuses a manifest that names one that does not exist. */
export const storeFileKeys: SectionApplier = (overlay, { manifests, fileKeys = [] }) => {
  for (const sealed of fileKeys) {
    const unopened = unopenable(overlay, sealed);
    if (unopened !== undefined) return unopened;
    overlay.security.put({ kind: 'SealedSecret', ...sealed });
  }
  if (fileKeys.length > 0 && storedKeys(overlay).length > mountedFileLimits.keysMax)
    return refused('CONFLICT', ['too-many-file-keys', mountedFileLimits.keysMax]);
  const issues = manifests.flatMap((manifest, number) =>
    programsIn(manifest).flatMap(({ spec, path: [, list, position] }): readonly Issue[] =>
      fileKeysOf(spec).every((key) => overlay.security.secret(fileKeySecret(key)) !== undefined)
        ? []
        : [
            {
              path: `${rootOf(manifests, number)}spec.${String(list)}[${String(position)}].mounts`,
              message: 'the cluster does not have the key of these files: write their local path as `files`',
            },
          ],
    ),
  );
  if (issues.length === 0) return { kind: 'applied', changes: [] };
  return refused('INVALID', ['file-key-missing'], issues.slice(0, limits.issuesMax));
};

/** Runs after every command. */
export function dropUnusedFileKeys(overlay: Overlay): void {
  const mayFreeKeys =
    overlay.deletedRevisions.some(({ spec }) => spec.mountedFiles !== undefined) ||
    overlay.changes('service', (service) => currentKeysOf(service).join() || undefined) ||
    overlay.changes('job', ({ spec }) => spec.mountedFiles) ||
    overlay.changes('assignment', ({ spec }) => spec.workload.mountedFiles);
  if (!mayFreeKeys || storedKeys(overlay).length === 0) return;
  const specs = [
    ...overlay.services(),
    ...overlay.services().flatMap(({ metadata }) => overlay.revisionsOf(metadata.name)),
    ...overlay.jobs(),
  ].map(({ spec }) => spec);
  const workloads = overlay.all('assignment').map(({ spec }) => spec.workload);
  const keys = [
    ...[...specs, ...workloads].flatMap(fileKeysOf),
    ...overlay.services().flatMap((one) => currentKeysOf(one, overlay.revisionsOf(one.metadata.name))),
  ];
  const needed = new Set(keys.map(fileKeySecret));
  for (const row of storedKeys(overlay)) if (!needed.has(row.name)) overlay.security.delete(row);
}

const currentKeysOf = (service: Service, revisions?: readonly RevisionRow[]): readonly string[] =>
  currentArchivesOf(service, revisions).flatMap(({ key }) => key ?? []);

const storedKeys = ({ security }: Overlay): ReturnType<Overlay['security']['secrets']> =>
  security.secrets().filter(({ name }) => isFileKeySecret(name));
