// The property of the copier: after any edits, also during the copy, each holder has what the volumes had at one moment.

import fc from 'fast-check';
import * as fs from 'node:fs';
import { expect } from 'vitest';
import { copyGeneration } from '../../../agent/volumes/copier/local-copy.ts';
import { createDataDirectory } from '../../../agent/volumes/copier/subvolumes.ts';
import { applyEdit, type Edit, edits } from './edits.ts';
import { differences, duplicate, Rig } from './rig.ts';

const round = fc.record({
  before: edits(16),
  /** One before each pass, and one with each chunk that is sent. */
  meanwhile: fc.oneof(fc.constant<Edit[]>([]), edits(12)),
  afterPause: edits(3),
  isSecondHolderUp: fc.boolean(),
  restarts: fc.boolean(),
  isLocal: fc.nat(4).map((value) => value === 4),
});

/** Returns the methods that were used. */
export async function expectFaithfulCopies(numRuns: number, parent?: string): Promise<Set<string>> {
  const methods = new Set<string>();
  const property = fc.asyncProperty(fc.array(round, { minLength: 2, maxLength: 4 }), async (rounds) => {
    const rig = new Rig(parent);
    try {
      const volumes = ['one', 'two'].map((name) => ({
        name,
        uid: name,
        epoch: 1,
        data: rig.place(),
        exclude: [],
      }));
      for (const { data } of volumes) await createDataDirectory(data);
      const all = [await rig.holder('first'), await rig.holder('second')];
      let count = 0;
      const edit = (change: Edit | undefined): void => {
        if (change !== undefined) applyEdit(volumes[count++ % 4 === 0 ? 1 : 0]?.data ?? '', change);
      };
      for (const { before, meanwhile, afterPause, isSecondHolderUp, restarts, isLocal } of rounds) {
        before.forEach(edit);
        const holders = all.slice(0, isSecondHolderUp ? 2 : 1);
        const waiting = [...meanwhile];
        // The data at the last pause, or else at the start of the last pass.
        let moment: string[] = [];
        let isFixed = false;
        const note = (): void => {
          if (!isFixed) moment = volumes.map(({ data }) => duplicate(data, rig.place()));
        };
        rig.writers.whileRunning = () => {
          edit(waiting.shift());
          note();
        };
        rig.writers.onPause = () => {
          note();
          isFixed = true;
        };
        rig.writers.onResume = () => afterPause.forEach(edit);
        for (const holder of holders) {
          holder.tap = (chunk) => {
            expect(rig.writers.isPaused).toBe(false);
            edit(waiting.shift());
            return chunk;
          };
        }
        if (restarts) {
          rig.sender = rig.newSender();
          for (const holder of all) await holder.restart();
        }
        if (isLocal) {
          const copies = volumes.map(({ data }) => ({ data, to: rig.place() }));
          await copyGeneration(copies, { writers: rig.writers, pauseMs: 600_000, reserveBytes: 0 });
          expect(copies.flatMap(({ to }, at) => differences(moment[at] ?? '', to))).toEqual([]);
          continue;
        }
        const pushed = await rig.push(volumes, holders);
        methods.add(pushed.method);
        expect(pushed.holders).toEqual(holders.map(({ node }) => ({ node })));
        expect(pushed.warnings).toEqual([]);
        for (const holder of holders) {
          expect(holder.copies.list().map(({ generation }) => generation)).toEqual(
            expect.arrayContaining([...pushed.generations]),
          );
          expect(
            volumes.flatMap((volume, at) => differences(moment[at] ?? '', holder.dataOf(volume))),
          ).toEqual([]);
          expect(await holder.copies.verify('one')).toBeUndefined();
          expect(fs.readdirSync(holder.directory)).toEqual(['one', 'two']);
        }
      }
    } finally {
      await rig.remove();
    }
  });
  await fc.assert(property, { numRuns, endOnFailure: true });
  return methods;
}
