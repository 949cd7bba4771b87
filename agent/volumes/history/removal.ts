// Removes kept data: on request, and replaced data that has expired (retention.ts).

import { dirname } from 'node:path';
import { messageOf } from '../../../src/lib/errors.ts';
import type { Log } from '../../../src/lib/log.ts';
import type { KeptEntry } from '../layout.ts';
import type { VolumeExtension, VolumeHost } from '../orders/extension.ts';
import { surplusOfReplaced } from './retention.ts';

const expiryMs = 3_600_000;

export class KeptRemoval implements VolumeExtension {
  readonly #host: Pick<VolumeHost, 'layout' | 'onChange'>;
  readonly #log: Log;
  readonly #timer = setInterval(
    () => void this.remove((kept) => surplusOfReplaced(kept, Date.now())),
    expiryMs,
  ).unref();

  constructor(host: Pick<VolumeHost, 'layout' | 'onChange'>, log: Log) {
    this.#host = host;
    this.#log = log;
  }

  onForget({ name, id }: Pick<KeptEntry, 'name' | 'id'>): void {
    void this.remove((kept) => kept.filter((one) => one.name === name && one.id === id));
  }

  /** The chosen entries leave the history at once; the promise is for their files. Never rejects. */
  async remove(choose: (kept: readonly KeptEntry[]) => readonly KeptEntry[]): Promise<void> {
    const { layout } = this.#host;
    try {
      const removals = choose(layout.kept()).map(async ({ id, path }) => {
        const files = layout.discard(dirname(path));
        this.#host.onChange();
        await files;
        this.#log({ id }, 'kept data removed');
      });
      await Promise.all(removals);
    } catch (error) {
      this.#log({ error: messageOf(error) }, 'failed to remove kept data');
    }
  }

  close(): void {
    clearInterval(this.#timer);
  }
}
