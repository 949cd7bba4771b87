// The property of the copier: after any edits, also during the copy, each holder has what the volumes had at one moment. No link
// is followed: nothing outside the volumes is sent or changed. A pinned copy stays as it is, and kept generations can be restored.

import fc from 'fast-check';
import * as fs from 'node:fs';
import { expect } from 'vitest';
import { copyGeneration } from '../../agent/volumes/copier/local-copy.ts';
import type { Push, SentVolume } from '../../agent/volumes/copier/sender.ts';
import { createDataDirectory } from '../../agent/volumes/copier/subvolumes.ts';
import { present } from '../../src/lib/assert.ts';
import { applyEdit, type Edit, edits, names } from './edits.ts';
import {
  ageStamps,
  awaitTick,
  bytes,
  differences,
  duplicate,
  keeping,
  Rig,
  stampsOf,
  type TestHolder,
  watchLookups,
} from './rig.ts';

const secret = 'a file outside the volumes';

const round = fc.record({
  before: edits(16),
  meanwhile: fc.oneof(fc.constant<Edit[]>([]), edits(12), edits(4)),
  /** How many lookups of the engine pass between two edits. */
  gaps: fc.array(fc.nat(12), { minLength: 1, maxLength: 4 }),
  afterPause: edits(3),
  isSecondHolderUp: fc.boolean(),
  restarts: fc.nat(3).map((value) => value === 3),
  isMoving: fc.boolean(),
  /** Of the first holder. */
  use: fc.constantFrom('none', 'keep', 'keep', 'pin', 'pin'),
  isLocal: fc.nat(4).map((value) => value === 4),
});

type Round = typeof round extends fc.Arbitrary<infer Value> ? Value : never;

const scenario = fc.record({
  rounds: fc.array(round, { minLength: 3, maxLength: 6 }),
  isTracked: fc.boolean(),
  /** Otherwise all stamps are too young to be trusted. */
  isAged: fc.nat(3).map((value) => value > 0),
  /** A plain directory cannot be snapshotted. */
  isPlain: fc.nat(3).map((value) => value === 3),
});

/** inotify does not tell which file a name belonged to that came and went between two copies. */
function withLastingLinks(next: Round): Round {
  const others = (some: Edit[]): Edit[] => some.filter(({ kind }) => kind !== 'link');
  const link = next.isLocal ? undefined : next.before.find(({ kind }) => kind === 'link');
  return {
    ...next,
    before: others(next.before).concat(link ?? []),
    meanwhile:
      link === undefined ? others(next.meanwhile) : next.meanwhile.filter(({ kind }) => kind === 'write'),
    afterPause: others(next.afterPause),
  };
}

/** Returns the methods that were used. */
export async function expectFaithfulCopies(numRuns: number, parent: string): Promise<Set<string>> {
  const methods = new Set<string>();
  const property = fc.asyncProperty(scenario, async ({ rounds, isAged, isPlain, isTracked }) => {
    const rig = new Rig(parent, { isTracked });
    const restoreClock = isAged ? ageStamps() : undefined;
    try {
      const story = new Story(rig, [await rig.holder('first'), await rig.holder('second')]);
      for (const { data } of story.volumes) await (isPlain ? fs.promises.mkdir : createDataDirectory)(data);
      for (const next of rounds) methods.add(await story.play(isTracked ? withLastingLinks(next) : next));
      await story.end();
    } finally {
      restoreClock?.();
      await rig.remove();
    }
  });
  await fc.assert(property, { numRuns, endOnFailure: true });
  return methods;
}

class Story {
  readonly volumes: readonly SentVolume[];
  readonly #rig: Rig;
  readonly #holders: readonly TestHolder[];
  readonly #outside: string;
  readonly #outsideStamps: string;
  #edits = 0;
  /** What each rollout has kept, and what the last push has sent. */
  readonly #kept: string[][] = [];
  #sent: string[] | undefined;
  #pin: { release: () => void; directories: string[] } | undefined;
  #undo: (() => void) | undefined;
  /** The data at the pause, or else at the start of the last pass. */
  #moment = { edits: -1, directories: [] as string[], isFixed: false };

  constructor(rig: Rig, holders: readonly TestHolder[]) {
    this.#rig = rig;
    this.#holders = holders;
    this.volumes = ['one', 'two'].map((name) => ({
      name,
      uid: name,
      epoch: 1,
      data: rig.place(),
      exclude: [],
    }));
    this.#outside = rig.place();
    fs.mkdirSync(`${this.#outside}/a`, { recursive: true });
    for (const name of names.slice(1))
      for (const directory of ['', '/a'])
        fs.writeFileSync(bytes(`${this.#outside}${directory}/${name}`), secret);
    this.#outsideStamps = stampsOf(this.#outside);
  }

  /** Returns the method of the copy. */
  async play({
    before,
    meanwhile,
    gaps,
    afterPause,
    isSecondHolderUp,
    restarts,
    isLocal,
    isMoving,
    use,
  }: Round): Promise<string> {
    const rig = this.#rig;
    for (const change of before) this.#edit(change);
    // A restart ends a pin without a release.
    if (restarts) this.#pin = undefined;
    if (use !== 'pin') await this.#unpin();
    if (restarts) {
      rig.sender = rig.newSender();
      for (const holder of this.#holders) await holder.restart();
    }
    if (use === 'pin' && this.#sent !== undefined)
      this.#pin ??= { ...(await this.#first.copies.pin(['one', 'two'])), directories: this.#sent };
    this.#moment.isFixed = false;
    rig.writers.whileRunning = () => this.#noteMoment(false);
    rig.writers.onPause = () => this.#noteMoment(true);
    rig.writers.onResume = () => afterPause.forEach((change) => this.#edit(change));
    const waiting = [...meanwhile];
    let gap = gaps[0] ?? 0;
    const endWatch = watchLookups(() => {
      if (rig.writers.isPaused || gap-- > 0) return;
      this.#edit(this.#undo === undefined ? waiting.shift() : undefined);
      gap = gaps[waiting.length % gaps.length] ?? 0;
    });
    const holders = this.#holders.slice(0, isSecondHolderUp ? 2 : 1);
    const method = await (
      isLocal
        ? this.#copyLocally()
        : this.#push(holders, { isMoving, ...(use === 'keep' && keeping(this.#kept.length)) })
    ).finally(endWatch);
    expect(stampsOf(this.#outside)).toBe(this.#outsideStamps);
    return method;
  }

  async end(): Promise<void> {
    await this.#unpin();
    expect(this.#first.kept()).toHaveLength(2 * this.#kept.length);
    for (const holder of this.#holders) {
      for (const entry of holder.kept()) {
        const to = this.#rig.place();
        expect(await holder.restore(entry, to)).toBeUndefined();
        expect(
          differences(this.#kept[Date.parse(entry.time) / 1_000]?.[entry.uid === 'one' ? 0 : 1] ?? '', to),
        ).toEqual([]);
      }
    }
    const oldest = this.#first.kept().find(({ uid }) => uid === 'one');
    if (oldest === undefined) return;
    await this.#first.copies.revert('one', oldest.home, async ({ data }) =>
      expect(differences(this.#kept[0]?.[0] ?? '', data)).toEqual([]),
    );
  }

  get #first(): TestHolder {
    return present(this.#holders[0], 'there are holders');
  }

  async #unpin(): Promise<void> {
    this.#pin?.release();
    if (this.#pin === undefined) return;
    this.#pin = undefined;
    const { copies, release } = await this.#first.copies.pin(['one', 'two']);
    this.#expectMoment(
      copies.map(({ data }) => data),
      this.#sent,
    );
    release();
  }

  async #copyLocally(): Promise<string> {
    const copies = this.volumes.map(({ data }) => ({ data, to: this.#rig.place() }));
    const options = { writers: this.#rig.writers, pauseMs: 600_000, reserveBytes: 0 };
    const { method } = await copyGeneration(copies, options);
    this.#expectMoment(copies.map(({ to }) => to));
    return method;
  }

  async #push(holders: readonly TestHolder[], terms: Partial<Push>): Promise<string> {
    const faults = new Set<string>();
    for (const holder of holders) {
      holder.tap = (chunk) => {
        // Pings go on.
        if (this.#rig.writers.isPaused && chunk.length > 9) faults.add('it sent data during a pause');
        if (chunk.includes(secret)) faults.add('it followed a link');
        return chunk;
      };
    }
    const pushed = await this.#rig.push(this.volumes, holders, terms);
    this.#sent = this.#moment.directories;
    if (terms.keepOf !== undefined) this.#kept.push(this.#sent);
    expect([...faults, ...pushed.warnings]).toEqual([]);
    expect(pushed.holders).toEqual(holders.map(({ node }) => ({ node })));
    for (const holder of holders) {
      expect(holder.copies.list().map(({ generation }) => generation)).toEqual(pushed.generations);
      this.#expectMoment(
        this.volumes.map((volume) => holder.dataOf(volume)),
        holder === this.#first ? this.#pin?.directories : undefined,
      );
      expect(await holder.copies.verify('one')).toBeUndefined();
      expect(fs.readdirSync(holder.directory)).toEqual(['one', 'two']);
    }
    return pushed.method;
  }

  #expectMoment(copies: readonly string[], directories = this.#moment.directories): void {
    const found = copies.flatMap((copy, at) => differences(directories[at] ?? '', copy));
    // Kept data already has a further name of the files that a backlog will remove.
    const isLinked = directories === this.#pin?.directories && this.#kept.length > 0;
    expect(found.filter((line) => !isLinked || !line.endsWith(' names'))).toEqual([]);
  }

  #noteMoment(isFixed: boolean): void {
    if (this.#moment.isFixed && !isFixed) return;
    const directories =
      this.#moment.edits === this.#edits
        ? this.#moment.directories
        : this.volumes.map(({ data }) => duplicate(data, this.#rig.place()));
    this.#moment = { edits: this.#edits, directories, isFixed };
  }

  /** First undoes the last swap. */
  #edit(change: Edit | undefined): void {
    if (change === undefined && this.#undo === undefined) return;
    awaitTick(this.#rig.root);
    this.#undo?.();
    const root = this.volumes[this.#edits++ % 4 === 0 ? 1 : 0]?.data ?? '';
    // A rename cannot leave a subvolume.
    this.#undo = change && applyEdit({ root, outside: this.#outside, hidden: `${root}/hidden` }, change);
  }
}
