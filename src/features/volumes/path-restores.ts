// Runs the restores of single files and directories: passes the data from the node that has it to the owner of the volume.
// Owns: their progress and recent results. They are not in the log, since a restore that was interrupted can simply be repeated.

import { messageOf, OrionError } from '../../lib/errors.ts';
import { type PathRestore, pathRestoredSchema } from '../../model/volumes/files-schema.ts';
import { writeTo } from '../../platform/tunnels/frame-socket.ts';
import type { FeatureHost } from '../../server/feature.ts';
import { type FileStreams, streamOutput, streamResult, type DataLocation } from './file-streams.ts';
import { volumeLimits } from './limits.ts';

interface Order extends Pick<PathRestore, 'id' | 'path' | 'entry'> {
  readonly from: DataLocation;
  readonly to: DataLocation;
  readonly caller: string;
}

export class PathRestores {
  readonly #streams: FileStreams;
  readonly #onEvent: FeatureHost['onEvent'];
  /** By the uid of the volume and the id, oldest first. */
  readonly #known = new Map<string, PathRestore>();

  constructor(streams: FileStreams, onEvent: FeatureHost['onEvent']) {
    this.#streams = streams;
    this.#onEvent = onEvent;
  }

  find(uid: string, id: string): PathRestore | undefined {
    return this.#known.get(`${uid} ${id}`);
  }

  /** A repeated request gets the first one. Throws BUSY. */
  begin(order: Order): PathRestore {
    const { id, path, entry, to } = order;
    const known = this.find(to.volume.uid, id);
    if (known !== undefined) return known;
    if (this.#known.size >= volumeLimits.pathRestoresMax) {
      const [ended] = [...this.#known].find(([, one]) => (one.result ?? one.error) !== undefined) ?? [];
      if (ended === undefined)
        throw new OrionError('BUSY', 'Too many files are being restored: try again later.');
      this.#known.delete(ended);
    }
    const restore = { id, path, entry, doneBytes: 0 };
    this.#known.set(`${to.volume.uid} ${id}`, restore);
    void this.#run(order, restore);
    return restore;
  }

  async #run({ path, entry, from, to, caller }: Order, restore: PathRestore): Promise<void> {
    const regarding = { kind: 'Volume', ...to.volume } as const;
    const record = (type: 'Normal' | 'Warning', reason: string, message: string): void =>
      this.#onEvent({ regarding, type, reason, message, source: 'peer' });
    // The role readonly sees events, but not the names of files.
    record('Normal', 'PathRestoreStarted', `${caller} began to restore files from ${entry.id}`);
    const ended = new AbortController();
    try {
      const owner = await this.#streams.open(to, { action: 'restore', path }, ended.signal);
      const pass = async (): Promise<void> => {
        for await (const chunk of streamOutput(
          await this.#streams.open(from, { action: 'send', path }, ended.signal),
        )) {
          restore.doneBytes += chunk.length;
          await writeTo(owner, chunk);
        }
      };
      const [result] = await Promise.all([streamResult(owner, pathRestoredSchema), pass()]);
      restore.result = result;
      const kept = result.kept === undefined ? '' : `; those that they replaced are kept as ${result.kept}`;
      record('Normal', 'PathRestored', `files were restored from ${entry.id}${kept}`);
    } catch (error) {
      restore.error = messageOf(error);
      record('Warning', 'PathRestoreFailed', `the restore of files from ${entry.id} failed`);
    } finally {
      ended.abort();
    }
  }
}
