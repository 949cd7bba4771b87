// The manual's table of differences from Compose, and the stories that hold it to the truth.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { projectRoot } from '../e2e/program.ts';
import { knownRows, rowsInManual } from './known-differences.ts';
import { drawStory, seedsPerBatch } from './story.ts';

test('each row of the manual has a test, and no other row excuses a difference (K2)', () => {
  expect(rowsInManual().toSorted()).toEqual(Object.keys(knownRows).toSorted());
  const tests = Object.values(knownRows).flatMap((row) => ('shownBy' in row ? row.shownBy : []));
  expect(tests.filter((file) => !existsSync(join(projectRoot, file)))).toEqual([]);
});

const sharedStepsOf = (seed: number): readonly string[] =>
  drawStory(seed).steps.map(({ kind }) => (['adopt', 'reboot', 'restart-engine'].includes(kind) ? kind : ''));

test('the stories of a batch share the steps that concern a whole machine (S2)', () => {
  for (let seed = 1; seed <= 200; seed += 1)
    expect(sharedStepsOf(seed)).toEqual(sharedStepsOf(seed - ((seed - 1) % seedsPerBatch)));
});
