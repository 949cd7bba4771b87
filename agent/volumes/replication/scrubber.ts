// Scrubs the volumes that this node owns, and reports their damage as notices. It runs when a user asks for a
// verification, and after the promotion of an unverified copy. copier/findings.ts stores the results.
//
// N1. Data that came from an unread copy, as after a failover, is read in the background, again after each
//     restart until that is done.
// N2. The first copy of such data waits a moment for the result. Until there is one, holders keep their
//     copies (copier/succession.ts).

import { messageOf } from '../../../src/lib/errors.ts';
import type { Log } from '../../../src/lib/log.ts';
import { sleep } from '../../../src/lib/until.ts';
import type { VolumeEpoch, VolumeId } from '../../../src/model/services/volume-schema.ts';
import type { GroupOrder, VolumeNotice } from '../../../src/protocol/agent/volume-orders.ts';
import { quotePaths } from '../copier/entry.ts';
import type { Sender, SentVolume } from '../copier/sender.ts';
import type { Writers } from '../copier/writers.ts';
import type { Work } from './jobs.ts';

/** The rate of a background check (N1). The services have just started, and need the disk. */
const bytesPerSecond = 50_000_000;
const retryMs = 60_000;
/** The first copy of inherited data waits at most this long for the result of its check (N2). */
const patienceMs = 10_000;

type Ordered = GroupOrder['volumes'][number];

interface ScrubberOptions {
  readonly nodeId: string;
  readonly sender: Sender;
  readonly dataOf: (volume: VolumeEpoch) => string;
  readonly writersOf: (names: readonly string[]) => Writers;
  readonly onChange: () => void;
  readonly log: Log;
}

export class Scrubber {
  readonly #options: ScrubberOptions;
  #owned: readonly Ordered[] = [];
  /** The checks of inherited data, by uid and epoch (N1). */
  readonly #running = new Map<
    string,
    { readonly ended: AbortController; readonly awaited: Promise<unknown> }
  >();

  constructor(options: ScrubberOptions) {
    this.#options = options;
  }

  configure(owned: readonly Ordered[]): void {
    const { sender } = this.#options;
    this.#owned = owned;
    for (const [key, { ended }] of this.#running) {
      if (owned.some((volume) => keyOf(volume) === key)) continue;
      ended.abort();
      this.#running.delete(key);
    }
    for (const volume of owned) {
      const findings = sender.findingsOf(volume.uid);
      if (volume.origin?.kind === 'staged') findings.dropBefore(volume.epoch);
      if (!findings.isUnverified || this.#running.has(keyOf(volume))) continue;
      const ended = new AbortController();
      const done = this.#checkInherited(volume, ended.signal);
      this.#running.set(keyOf(volume), { ended, awaited: Promise.race([done, sleep(patienceMs)]) });
    }
  }

  async awaitFirstResult(volumes: readonly VolumeEpoch[]): Promise<void> {
    for (const volume of volumes) await this.#running.get(keyOf(volume))?.awaited;
  }

  /** Reads all files now. */
  async check(volumes: readonly Ordered[], { signal, onProgress }: Work): Promise<void> {
    const { nodeId, sender, writersOf, onChange } = this.#options;
    for (const volume of volumes) {
      const activity = `verifying ${volume.name} on ${nodeId}`;
      await sender.check(this.#sent(volume), {
        writers: writersOf([volume.name]),
        bytesPerSecond: Infinity,
        readsAll: true,
        signal,
        onProgress: (doneBytes) => onProgress({ activity, doneBytes }),
      });
      onChange();
    }
  }

  /** Forgets the damaged files that were replaced or removed since. */
  async dropReplaced(volumes: readonly Ordered[]): Promise<void> {
    const { sender, dataOf, onChange } = this.#options;
    for (const volume of volumes) await sender.findingsOf(volume.uid).dropReplaced(dataOf(volume));
    onChange();
  }

  notices(volumes: readonly VolumeId[] = this.#owned): VolumeNotice[] {
    const { nodeId, sender } = this.#options;
    return volumes.flatMap(({ name, uid }): VolumeNotice[] => {
      const { paths, id } = sender.findingsOf(uid);
      if (paths.length === 0) return [];
      const hint = `replace or delete these files, and run \`orion volume verify ${name}\`, or restore an entry of \`orion volume history ${name}\``;
      const message = `${name} is damaged on ${nodeId}, in ${quotePaths(paths)}: ${hint}`;
      return [{ uid, id: `damage-${id}`, kind: 'damage', message }];
    });
  }

  /** Reads data that came from an unread copy, and retries until that is done (N1). */
  async #checkInherited(volume: Ordered, signal: AbortSignal): Promise<void> {
    const { sender, writersOf, onChange, log } = this.#options;
    while (!signal.aborted) {
      try {
        const writers = writersOf([volume.name]);
        await sender.check(this.#sent(volume), { writers, bytesPerSecond, readsAll: false, signal });
        log({ volume: volume.name, damaged: sender.findingsOf(volume.uid).paths.length }, 'volume verified');
        return onChange();
      } catch (error) {
        if (!signal.aborted)
          log({ volume: volume.name, error: messageOf(error) }, 'failed to verify a volume');
        await sleep(retryMs, { signal }).catch(() => {});
      }
    }
  }

  #sent(volume: Ordered): SentVolume {
    return { ...volume, data: this.#options.dataOf(volume) };
  }
}

const keyOf = ({ uid, epoch }: VolumeEpoch): string => `${uid}.${epoch}`;
