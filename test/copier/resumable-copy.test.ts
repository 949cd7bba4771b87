// The copy of a conversion: exact after any edits and interruptions, and continued instead of repeated.

import fc from 'fast-check';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { copierLimits } from '../../agent/volumes/copier/limits.ts';
import { type ResumableCopyOptions, copyResumably } from '../../agent/volumes/copier/resumable-copy.ts';
import { Tree } from '../../agent/volumes/copier/tree.ts';
import { applyEdit, edits } from './edits.ts';
import {
  ageStamps,
  awaitTick,
  canCompare,
  differences,
  newRig,
  overwrite,
  type Rig,
  watchLookups,
} from './rig.ts';

const runs = Number(process.env['COPIER_RUNS'] ?? 16);

function resumableCopyOf(rig: Rig, files: Readonly<Record<string, string | Buffer>> = {}) {
  const { data: from } = rig.volume('original', files);
  const directory = rig.place();
  const run = (isFinal: boolean, options: Partial<ResumableCopyOptions> = {}): Promise<void> =>
    copyResumably(
      { from, directory, isFinal },
      { mappedInodes: () => new Set(), reserveBytes: 0, ...options },
    );
  /** Fails at the first lookup for which `isDue` holds, with everything before it in the journal. */
  async function interrupt(isDue: (path: string) => boolean, checkpointMs = 0): Promise<void> {
    const stop = watchLookups((path) => {
      if (fs.existsSync(join(directory, 'journal')) && isDue(path)) throw new Error('interrupted');
    });
    await run(false, { checkpointMs })
      .catch((error: unknown) => expect(String(error)).toContain('interrupted'))
      .finally(stop);
  }
  return { from, directory, copy: join(directory, 'data'), run, interrupt };
}

/** The files of the original that are read from now on. */
function watchReads(): () => string[] {
  const spy = vi.spyOn(Tree.prototype, 'openFile');
  onTestFinished(() => spy.mockRestore());
  return () => spy.mock.calls.map(([{ path }]) => path.slice(1));
}

describe.skipIf(!canCompare)('a resumable copy', () => {
  const photos = Object.fromEntries(['a', 'b', 'c', 'd'].map((name) => [name, Buffer.alloc(200_000, name)]));

  test('equals its original after any edits and interruptions', async () => {
    const rig = newRig();
    onTestFinished(ageStamps());
    const round = fc.record({
      changes: edits(8),
      lookups: fc.nat(60),
      checkpointMs: fc.constantFrom(0, 60_000),
    });
    const property = fc.asyncProperty(fc.array(round, { minLength: 2, maxLength: 4 }), async (rounds) => {
      const { from, copy, run, interrupt } = resumableCopyOf(rig, photos);
      const places = { root: from, outside: rig.volume('outside', { 'a b': 'x' }).data, hidden: rig.place() };
      for (const { changes, lookups, checkpointMs } of rounds) {
        awaitTick(rig.root);
        for (const change of changes) applyEdit(places, change)?.();
        let count = 0;
        await interrupt(() => count++ >= lookups, checkpointMs);
      }
      await run(true);
      expect(differences(from, copy)).toEqual([]);
    });
    await fc.assert(property, { numRuns: runs });
  });

  test('continues after an interruption, and its final pass reads only what has changed', async () => {
    const rig = newRig();
    onTestFinished(ageStamps());
    const { from, copy, run, interrupt } = resumableCopyOf(rig, photos);
    let isReading = false;
    await interrupt((path) => (isReading ||= fs.existsSync(join(copy, 'c'))) && path === '/d');
    const reads = watchReads();
    await run(false);
    expect(reads()).toEqual(['d']);
    awaitTick(rig.root);
    overwrite(join(from, 'b'), 70_000, 'new');
    await run(true);
    expect(reads()).toEqual(['d', 'b']);
    expect(differences(from, copy)).toEqual([]);
  });

  test('does not trust a file that a power cut has left with its size and time, or a torn journal', async () => {
    onTestFinished(ageStamps());
    const { from, directory, copy, run, interrupt } = resumableCopyOf(newRig(), photos);
    await interrupt((path) => path === '/d' && fs.existsSync(join(copy, 'c')), 60_000);
    const { mtimeNs } = fs.statSync(join(copy, 'a'), { bigint: true });
    overwrite(join(copy, 'a'), 0, Buffer.alloc(200_000));
    fs.utimesSync(join(copy, 'a'), 0, (Number(mtimeNs / 1_000n) + 0.5) / 1e6);
    fs.appendFileSync(join(directory, 'journal'), 'torn');
    await run(true);
    expect(differences(from, copy)).toEqual([]);
  });

  test('reads a file again that was mapped, since such writes set no time', async () => {
    onTestFinished(ageStamps());
    const { from, run } = resumableCopyOf(newRig(), photos);
    const { ino } = fs.statSync(join(from, 'c'), { bigint: true });
    await run(false, { mappedInodes: () => new Set([ino]) });
    const reads = watchReads();
    await run(true);
    expect(reads()).toEqual(['c']);
  });

  test('is refused if the original keeps changing, or does not fit', async () => {
    const { from, run } = resumableCopyOf(newRig(), photos);
    await expect(run(false, { reserveBytes: 2 ** 60 })).rejects.toMatchObject({ code: 'DISK_FULL' });
    let passes = 0;
    const mappedInodes = (): Set<bigint> => {
      fs.writeFileSync(join(from, 'log'), String(passes++));
      return new Set();
    };
    await expect(run(true, { mappedInodes })).rejects.toMatchObject({ code: 'BUSY' });
    expect(passes).toBe(copierLimits.draftsMax);
  });
});
