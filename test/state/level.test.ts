import { expect, test } from 'vitest';
import { oldestLevel, supportedLevel } from '../../src/model/level.ts';
import { State } from '../../src/server/state/state.ts';
import { hashOfRows, Lab, newState, rowsOf } from './lab.ts';

const raiseTo = (level: number, term = 1) => ({ kind: 'level.raise' as const, fence: { term }, level });

test('a new cluster begins at the level of its genesis, which only rises', () => {
  expect(new Lab().state.level).toBe(supportedLevel);
  const lab = new Lab(newState(), oldestLevel);
  expect(lab.run(raiseTo(supportedLevel))).toEqual({ kind: 'done' });
  for (const level of [supportedLevel, oldestLevel])
    expect(lab.run(raiseTo(level))).toMatchObject({ kind: 'refused', code: 'STALE' });
  expect(lab.state.level).toBe(supportedLevel);
});

test('the level is part of the state: of its rows, its hash, and of what is restored from them', () => {
  const lab = new Lab(newState(), oldestLevel);
  const before = lab.state.hash();
  lab.raiseLevel(supportedLevel);
  expect(lab.state.hash()).not.toBe(before);
  expect(lab.state.hash()).toBe(hashOfRows(rowsOf(lab.state)));
  const restored = new State({
    applied: lab.state.appliedIndex,
    clusterId: lab.state.clusterId,
    rows: rowsOf(lab.state),
    hash: lab.state.hash(),
  });
  expect(restored.level).toBe(supportedLevel);
});
