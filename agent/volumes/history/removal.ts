// Removes kept data: on request, when it has expired, and when its disk is nearly full (retention.ts).
//
// The age of an entry is counted in its `age.json`, once an hour while the agent runs. So no clock can make
// it expire early. The ages of entries on named disks are in `.ages.json` of the default place instead, so
// that these disks can sleep. Precopies and the notes of given-up data age in the same way, in `.terms.json`.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { messageOf } from '../../../src/lib/errors.ts';
import type { Log } from '../../../src/lib/log.ts';
import { withReserve } from '../../../src/platform/fs/reserve.ts';
import { readWhole, writeWhole } from '../../files.ts';
import { mountsWithin } from '../../mounts/mount-points.ts';
import { entriesIn, unlessUnreadable } from '../directories.ts';
import { givenUpNotes, noteGivenUp } from '../given-up.ts';
import type { KeptEntry, VolumeLayout } from '../layout.ts';
import type { VolumeExtension, VolumeHost } from '../orders/extension.ts';
import { pendingRevertId } from '../orders/moved-original.ts';
import { hasUnclaimedPrecopy, releasePrecopy, wasReleased } from '../precopy.ts';
import { isDependent, passOn } from '../thin.ts';
import { isGettingFull, isNearlyFull } from './fullness.ts';
import { expiredEntries, firstToGiveUp, isAging, keptHours } from './retention.ts';

const hourMs = 3_600_000;

const ageSchema = z.object({ hours: z.int() });
/** Hours, by the id of an entry or by a path. */
const agesSchema = z.record(z.string(), z.int());

const ageFileOf = ({ path }: KeptEntry): string => join(dirname(path), 'age.json');

function addHourToAges(
  kept: readonly KeptEntry[],
  { sites }: VolumeLayout,
): (KeptEntry & { readonly hours: number })[] {
  const file = join(sites.own.root, '.ages.json');
  const saved = unlessUnreadable(() => readWhole(file, agesSchema)) ?? {};
  const isComplete = sites.present().length > sites.disks.length;
  const ages = Object.fromEntries(
    Object.entries(saved).filter(([id]) => !isComplete || kept.some((one) => one.id === id)),
  );
  const aged = kept.map((entry) => ({
    ...entry,
    hours: ages[entry.id] ?? unlessUnreadable(() => readWhole(ageFileOf(entry), ageSchema))?.hours ?? 0,
  }));
  for (const entry of aged.filter((one) => isAging(one, aged))) {
    entry.hours += 1;
    if (sites.around(entry.path).disk !== undefined) ages[entry.id] = entry.hours;
    else unlessUnreadable(() => writeWhole(ageFileOf(entry), { hours: entry.hours }));
  }
  if (!isDeepStrictEqual(ages, saved)) unlessUnreadable(() => writeWhole(file, ages));
  return aged;
}

/** Counts an hour for each of the paths, and returns those that are over a week old. */
function addHourToTerms(paths: readonly string[], { sites }: VolumeLayout): string[] {
  const file = join(sites.own.root, '.terms.json');
  const saved = unlessUnreadable(() => readWhole(file, agesSchema)) ?? {};
  const isComplete = sites.present().length > sites.disks.length;
  const ages = isComplete ? {} : { ...saved };
  for (const path of paths) ages[path] = (saved[path] ?? 0) + 1;
  if (!isDeepStrictEqual(ages, saved)) unlessUnreadable(() => writeWhole(file, ages));
  return paths.filter((path) => (ages[path] ?? 0) > keptHours);
}

/** Whether `one` is from before a later change of images of the same volume. */
const isLaterEntry = (one: KeptEntry, { uid, rollout = '' }: KeptEntry): boolean =>
  one.uid === uid && one.isExpiring === true && (one.rollout ?? '') > rollout;

export class KeptRemoval implements VolumeExtension {
  readonly #host: Pick<VolumeHost, 'layout' | 'orders' | 'onChange'>;
  readonly #log: Log;
  readonly #timer = setInterval(
    () => void this.#onHour().catch((error: unknown) => this.#onError(error)),
    hourMs,
  ).unref();

  constructor(host: Pick<VolumeHost, 'layout' | 'orders' | 'onChange'>, log: Log) {
    this.#host = host;
    this.#log = log;
  }

  onForget({ name, id }: Pick<KeptEntry, 'name' | 'id'>): void {
    void this.remove((kept) => kept.filter((one) => one.name === name && one.id === id));
  }

  /**
   * Removes the entries that `choose` returns, except one that is being restored. They leave the history at
   * once, and the promise resolves when their files are gone. Never rejects.
   */
  async remove(choose: (kept: readonly KeptEntry[]) => readonly KeptEntry[]): Promise<void> {
    const { layout } = this.#host;
    try {
      const restored = new Set(
        layout
          .areasOf('staged')
          .flatMap((area) => entriesIn(area).map((one) => pendingRevertId(join(area, one)))),
      );
      const removals = choose(layout.kept())
        .filter(({ id }) => !restored.has(id))
        .map(async ({ id, path }) => {
          const files = withReserve(layout.agentDirectory, () => {
            passOn(dirname(path), layout.keptNextTo(path));
            return layout.discard(dirname(path));
          });
          this.#host.onChange();
          await files;
          this.#host.onChange(); // On a full disk, a later attempt has removed it.
          this.#log({ id }, 'kept data removed');
        });
      await Promise.all(removals);
    } catch (error) {
      this.#onError(error);
    }
  }

  #onError(error: unknown): void {
    this.#log({ error: messageOf(error) }, 'failed to remove kept data');
  }

  close(): void {
    clearInterval(this.#timer);
  }

  async #onHour(): Promise<void> {
    this.#endTerms();
    await this.remove((kept) => this.#expired(kept));
    await this.makeSpace();
  }

  /** Removes the notes of given-up data after a week, and releases precopies. `makeSpace` frees their blocks. */
  #endTerms(): void {
    const { layout } = this.#host;
    const notes = unlessUnreadable(() => layout.areasOf('kept').flatMap(givenUpNotes)) ?? [];
    const precopied = unlessUnreadable(() => this.#thinEntries().filter(hasUnclaimedPrecopy)) ?? [];
    for (const path of addHourToTerms([...notes, ...precopied], layout)) {
      unlessUnreadable(() => (notes.includes(path) ? fs.rmSync(path) : releasePrecopy(path)));
      this.#host.onChange();
    }
  }

  /** Their directories, oldest first. */
  #thinEntries(): string[] {
    const thin = this.#host.layout.kept().filter(({ isThin }) => isThin);
    return thin.map(({ path }) => dirname(path)).toReversed();
  }

  /** Gives up precopies, and then expiring entries, while their disk lacks space. Never rejects. */
  async makeSpace(): Promise<void> {
    await this.#releasePrecopies().catch((error: unknown) => this.#onError(error));
    const tried = new Set<string>();
    for (let count = -1; count < tried.size;) {
      count = tried.size;
      await this.remove((kept) => this.#giveUpNext(kept, tried));
    }
  }

  /** Removes the precopies on a disk that is getting full, and the blocks of those that were released. */
  async #releasePrecopies(): Promise<void> {
    const { layout } = this.#host;
    for (const entry of this.#thinEntries()) {
      const isDue = hasUnclaimedPrecopy(entry)
        ? isGettingFull(layout.sites.around(entry).root)
        : wasReleased(entry);
      const blocks = isDue ? releasePrecopy(entry) : undefined;
      if (blocks === undefined) continue;
      await layout.discard(blocks);
      this.#host.onChange();
    }
  }

  /** Chooses at most one entry that is not in `tried`, adds it there, and warns about it. */
  #giveUpNext(kept: readonly KeptEntry[], tried: Set<string>): readonly KeptEntry[] {
    const { sites } = this.#host.layout;
    const isInTheWay = (entry: KeptEntry): boolean => {
      const { root } = sites.around(entry.path);
      // Frequent new images must not fill the disk with full copies. The last way back stays for longer.
      const isEarlierCopy = !isDependent(entry) && kept.some((one) => isLaterEntry(one, entry));
      return isEarlierCopy ? isGettingFull(root) : isNearlyFull(root);
    };
    const inTheWay = kept.filter((one) => one.isExpiring && !tried.has(one.id) && isInTheWay(one));
    const entry = firstToGiveUp(inTheWay, this.#host.orders().endangered);
    if (entry === undefined) return [];
    tried.add(entry.id);
    noteGivenUp(this.#host.layout.keptNextTo(entry.path), entry);
    return [entry];
  }

  /** An entry stays while it contains a mount, whose files may be in use elsewhere. */
  #expired(kept: readonly KeptEntry[]): readonly KeptEntry[] {
    const expired = expiredEntries(addHourToAges(kept, this.#host.layout), this.#host.orders().endangered);
    return expired.filter(({ path }) => mountsWithin(path).length === 0);
  }
}
