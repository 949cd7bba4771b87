// The archives that the state refers to: those of services and their kept revisions, of jobs and their attempts, images and releases.

import { serviceNameOf } from '../../model/jobs/jobs.ts';
import { archivesOf, currentArchivesOf } from '../../model/services/mounted-files.ts';
import { blobsOf } from '../../model/services/stored-image.ts';
import type { ArchiveName } from '../../protocol/api/archives.ts';
import { usedImages } from '../../server/state/used-images.ts';
import type { RowChange, View } from '../../server/state/view.ts';

export class NamedArchives {
  readonly #view: View;
  #byDigest: ReadonlyMap<string, ArchiveName> | undefined;

  constructor(view: View) {
    this.#view = view;
  }

  /** Revisions change with their service, and the last attempt of a run ends with a change of its job. */
  onChanges(changes: readonly RowChange[]): void {
    if (changes.some(mayNameOthers)) this.forget();
  }

  /** Call after a snapshot has replaced the state. */
  forget(): void {
    this.#byDigest = undefined;
  }

  has(digest: string): boolean {
    return this.all().has(digest);
  }

  /** By digest. */
  all(): ReadonlyMap<string, ArchiveName> {
    this.#byDigest ??= new Map([
      ...[...this.#view.table('release').values()].map(({ spec }) => [spec.digest, spec] as const),
      ...this.sources(),
    ]);
    return this.#byDigest;
  }

  /** Those of services, jobs and images, by digest. */
  sources(): ReadonlyMap<string, ArchiveName> {
    const named = new Map<string, ArchiveName>();
    for (const service of this.#view.services.values()) {
      const revisions = this.#view.revisionsOf(service.metadata.name);
      for (const archive of currentArchivesOf(service, revisions)) named.set(archive.digest, archive);
      for (const { spec } of [service, ...revisions]) {
        for (const archive of archivesOf(spec)) named.set(archive.digest, archive);
      }
    }
    for (const job of this.#view.table('job').values()) {
      const attempts = this.#view.assignmentsOfService(serviceNameOf(job.metadata.name));
      for (const program of [job.spec, ...attempts.map(({ spec }) => spec.workload)]) {
        for (const archive of archivesOf(program)) named.set(archive.digest, archive);
      }
    }
    for (const image of usedImages(this.#view))
      for (const blob of blobsOf(image)) named.set(blob.digest, blob);
    return named;
  }
}

const mayNameOthers = ({ before, after }: RowChange): boolean =>
  before?.kind === 'Assignment'
    ? after === undefined && before.spec.storedImage !== undefined
    : ['Service', 'Job', 'Image', 'Release'].includes((after ?? before)?.kind ?? '');
