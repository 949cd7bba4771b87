// Removes named files when space is short, least recently used first.
//
// C1. A whole file is removed only with the leader's consent: it may be the last copy of an upload.
// C2. A spare file gives way only to another file, and only if that then fits. Otherwise a sleeping model on a disk that is always
//     nearly full would be downloaded at each wake.

import { OrionError } from '../../src/lib/errors.ts';
import type { Log } from '../../src/lib/log.ts';
import { namedFileLimits } from '../../src/model/services/named-files.ts';
import { readDiskSpace } from '../../src/platform/fs/disk-space.ts';
import type { FilePlan } from '../../src/protocol/agent/named-files.ts';
import { formatBytes } from '../../src/views/text.ts';
import { freeBytesIn } from '../sources/disk-space.ts';
import { fileLimits } from './limits.ts';
import type { FileStore, StoredFile } from './store.ts';

type Consent = Pick<FilePlan, 'unused' | 'spare'>;

interface CleanupOptions {
  readonly store: FileStore;
  /** Undefined without a leader. */
  readonly askLeader: () => Promise<Consent | undefined>;
  readonly isNeededHere: (sha256: string) => boolean;
  readonly log: Log;
}

export class Cleanup {
  readonly #options: CleanupOptions;

  constructor(options: CleanupOptions) {
    this.#options = options;
  }

  async sweep(): Promise<void> {
    const { freeBytes, sizeBytes } = await readDiskSpace(this.#options.store.directory);
    const bytes = sizeBytes * fileLimits.freeShare - freeBytes;
    if (bytes <= 0) return;
    const files = await this.#removable(['unused']);
    await this.#remove(firstThatFree(files, bytes) ?? files);
  }

  /** Makes space for one more file. Throws DISK_FULL. */
  async makeSpace(bytes: number): Promise<void> {
    const { store } = this.#options;
    const lackingBytes = bytes - (await freeBytesIn(store.directory));
    if (lackingBytes <= 0 && store.list().length < namedFileLimits.perNodeMax) return;
    const files = firstThatFree(await this.#removable(['unused', 'spare']), lackingBytes); // C2
    if (files !== undefined) return this.#remove(files);
    throw new OrionError(
      'DISK_FULL',
      lackingBytes > 0
        ? `it needs ${formatBytes(lackingBytes)} more in ${store.directory}: free some disk space`
        : `this node has ${namedFileLimits.perNodeMax} named files, and all are in use`,
    );
  }

  async #removable(kinds: readonly (keyof Consent)[]): Promise<readonly StoredFile[]> {
    const { store, askLeader, isNeededHere } = this.#options;
    const consent = await askLeader(); // C1
    const files = store.list().filter(({ sha256 }) => !isNeededHere(sha256));
    return [
      ...files.filter(({ isPartial }) => isPartial),
      ...kinds.flatMap((kind) => files.filter(({ sha256 }) => consent?.[kind].includes(sha256))),
    ];
  }

  async #remove(files: readonly StoredFile[]): Promise<void> {
    const { store, isNeededHere, log } = this.#options;
    for (const file of files) {
      if (isNeededHere(file.sha256)) continue;
      await store.remove(file);
      log({ sha256: file.sha256, bytes: file.bytes }, 'removed a file to free space');
    }
  }
}

/** At least one file. Undefined if all of them are not enough. */
function firstThatFree(files: readonly StoredFile[], bytes: number): readonly StoredFile[] | undefined {
  let freed = 0;
  const last = files.findIndex((file) => (freed += file.bytes) >= bytes);
  return last === -1 ? undefined : files.slice(0, last + 1);
}
