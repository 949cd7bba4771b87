// Copies archives from other peers, a few at a time.

import type { ArchiveClient } from '../../client/archives.ts';
import { messageOf, OrionError } from '../../lib/errors.ts';
import type { Log } from '../../lib/log.ts';
import type { ArchiveName } from '../../protocol/api/archives.ts';
import { archiveLimits } from './limits.ts';
import type { ArchiveStore } from './store.ts';

export interface FetcherOptions {
  readonly store: ArchiveStore;
  /** A client of the other peers. */
  readonly others: Pick<ArchiveClient, 'read' | 'status'>;
  readonly report: Log;
}

export class Fetcher {
  readonly #options: FetcherOptions;
  readonly #waiting = new Map<string, ArchiveName>();
  readonly #running = new Map<string, Promise<void>>();
  readonly #failures = new Map<string, string>();
  readonly #stopped = new AbortController();

  constructor(options: FetcherOptions) {
    this.#options = options;
  }

  /** Starts a copy, unless the archive is present or in flight. Throws BUSY if the queue is full. */
  obtain(archive: ArchiveName): void {
    const { digest } = archive;
    if (this.isFetching(digest) || this.#options.store.status(digest).state === 'complete') return;
    if (this.#waiting.size >= archiveLimits.archivesWaitingMax) {
      throw new OrionError('BUSY', 'this peer is copying too many archives; retry later');
    }
    this.#waiting.set(digest, archive);
    this.#next();
  }

  isFetching(digest: string): boolean {
    return this.#waiting.has(digest) || this.#running.has(digest);
  }

  /** Why the last attempt failed; undefined if it did not. */
  failureOf(digest: string): string | undefined {
    return this.#failures.get(digest);
  }

  async stop(): Promise<void> {
    this.#waiting.clear();
    this.#stopped.abort();
    await Promise.all(this.#running.values());
  }

  #next(): void {
    for (const [digest, archive] of this.#waiting) {
      if (this.#running.size >= archiveLimits.archiveFetchesMax) return;
      this.#waiting.delete(digest);
      const running = this.#copy(archive).finally(() => {
        this.#running.delete(digest);
        this.#next();
      });
      this.#running.set(digest, running);
    }
  }

  async #copy(archive: ArchiveName): Promise<void> {
    const { store, others, report } = this.#options;
    const { digest } = archive;
    const { signal } = this.#stopped;
    try {
      if ((await others.status(digest)).state !== 'complete') throw new Error('no peer that answers has it');
      const offset = store.status(digest).received;
      await store.append(archive, offset, others.read({ ...archive, offset, signal }));
      this.#failures.delete(digest);
    } catch (error) {
      if (signal.aborted) return;
      const failure = messageOf(error);
      if (this.#failures.get(digest) !== failure)
        report({ digest, failure }, 'an archive could not be copied');
      if (this.#failures.size >= archiveLimits.archivesWaitingMax) this.#failures.clear();
      this.#failures.set(digest, failure);
    }
  }
}
