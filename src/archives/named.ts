// Which archives the state names: those of services, and of their kept revisions.

import type { ArchiveName } from '../protocol/archives.ts';
import type { RowChange, View } from '../state/view.ts';

export class NamedArchives {
  readonly #view: View;
  #byDigest: ReadonlyMap<string, ArchiveName> | undefined;

  constructor(view: View) {
    this.#view = view;
  }

  /** Revisions change with their service. */
  onChanges(changes: readonly RowChange[]): void {
    if (changes.some(({ before, after }) => (after ?? before)?.kind === 'Service')) this.forget();
  }

  /** Another state has taken the place of the one before. */
  forget(): void {
    this.#byDigest = undefined;
  }

  has(digest: string): boolean {
    return this.all().has(digest);
  }

  /** By digest. */
  all(): ReadonlyMap<string, ArchiveName> {
    if (this.#byDigest !== undefined) return this.#byDigest;
    const named = new Map<string, ArchiveName>();
    for (const service of this.#view.services.values()) {
      for (const { spec } of [service, ...this.#view.revisionsOf(service.metadata.name)]) {
        if (spec.source !== undefined) named.set(spec.source.digest, spec.source);
      }
    }
    this.#byDigest = named;
    return named;
  }
}
