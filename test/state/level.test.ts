import { expect, test } from 'vitest';
import { supportedLevel } from '../../src/model/level.ts';
import { State } from '../../src/server/state/state.ts';
import { applying, hashOfRows, Lab, rowsOf } from './lab.ts';

const raiseTo = (level: number, term = 1) => ({ kind: 'level.raise' as const, fence: { term }, level });

test('the level is 1 until it is raised, and only rises', () => {
  const lab = new Lab();
  expect(lab.state.level).toBe(1);
  expect(lab.run(raiseTo(2))).toEqual({ kind: 'done' });
  expect(lab.state.level).toBe(2);
  expect(lab.run(raiseTo(2))).toMatchObject({ kind: 'refused', code: 'STALE' });
  expect(lab.run(raiseTo(1))).toMatchObject({ kind: 'refused', code: 'STALE' });
  expect(lab.state.level).toBe(2);
});

test('a state at level 1 has no row that the first release does not know', () => {
  const lab = new Lab();
  lab.run({ kind: 'setting.put', name: 'a', data: '1' });
  expect([...lab.state.rows()].some(({ kind }) => kind === 'Level')).toBe(false);
});

test('the level is part of the state: of its rows, its hash, and of what is restored from them', () => {
  const lab = new Lab();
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

test('a replica gets the one line of a setting by the level at which it is placed', () => {
  const lab = new Lab();
  lab.register('a');
  lab.run({ kind: 'setting.put', name: 'pw', data: 's3cret\n' });
  lab.run(applying('shop', { web: { replicas: 2, env: { PW: '${settings.pw}' } } }));
  const placed = (index: number): string | undefined =>
    lab.assignment(lab.place('web', index, 'a')).spec.workload.env['PW'];
  expect(placed(0)).toBe('s3cret\n');
  lab.raiseLevel(2);
  expect(placed(1)).toBe('s3cret');
});

test('the features that an agent lacks are stored from level 3 on', () => {
  const lab = new Lab();
  const facts = { arch: 'x64', gpus: [], disks: [], runtimes: [], lacks: ['cgroups'] };
  const stored = [2, 3].map((level) => {
    lab.raiseLevel(level);
    lab.register('a', { facts });
    return lab.node('a').status.lacks;
  });
  expect(stored).toEqual([undefined, ['cgroups']]);
});
