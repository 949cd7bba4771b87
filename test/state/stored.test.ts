// What a status report costs beside a large spec, counted in characters: what is digested, and what a flush writes.

import { beforeEach, expect, test, vi } from 'vitest';
import type * as hashes from '../../src/lib/hash.ts';
import { dispatcherLimits } from '../../src/server/dispatcher/limits.ts';
import { encodeRow } from '../../src/server/state/row-codec.ts';
import { State } from '../../src/server/state/state.ts';
import { applying, hashOfRows, Lab, rowsOf } from './lab.ts';

const digested = vi.hoisted(() => ({ chars: 0 }));

vi.mock('../../src/lib/hash.ts', async (importOriginal) => {
  const original = await importOriginal<typeof hashes>();
  return {
    ...original,
    digest128: (text: string): bigint => {
      digested.chars += text.length;
      return original.digest128(text);
    },
  };
});

const large = 'x'.repeat(250_000);

/** A service with `replicas` that all write the large setting to a file. */
function labWith(replicas: number): { readonly lab: Lab; readonly ids: readonly string[] } {
  const lab = new Lab();
  lab.register('node1');
  lab.run({ kind: 'setting.put', name: 'big', data: large });
  lab.run(applying('shop', { web: { replicas, files: [{ setting: 'big', path: 'big.txt' }] } }));
  const ids = Array.from({ length: replicas }, (_, index) => lab.place('web', index, 'node1'));
  return { lab, ids };
}

/** Characters of the rows that the next flush writes. */
const flushed = ({ state }: Lab): number =>
  [...state.takeDirty().values()].reduce(
    (sum, row) => sum + (row === undefined ? 0 : encodeRow(row).length),
    0,
  );

beforeEach(() => {
  digested.chars = 0;
});

test('a status report costs the status, however large the files of its replica are', () => {
  const { lab, ids } = labWith(20);
  lab.state.hash();
  expect(flushed(lab)).toBeGreaterThan(20 * large.length);
  digested.chars = 0;
  for (const state of ['starting', 'running'] as const) for (const id of ids) lab.report(id, state);
  lab.state.hash();
  expect(digested.chars / (2 * ids.length)).toBeLessThan(dispatcherLimits.agentStatusBytesMax / 4);
  expect(flushed(lab) / ids.length).toBeLessThan(dispatcherLimits.agentStatusBytesMax / 4);
});

test('a state that is restored holds the same objects', () => {
  const { lab, ids } = labWith(2);
  const [first = '', second = ''] = ids;
  lab.report(first, 'running');
  const { appliedIndex } = lab.state;
  lab.report(second, 'running');
  lab.run(lab.stopping(first));
  lab.report(first, 'exited');
  const rows = new Map([...rowsOf(lab.state)].map(([key, row]) => [key, structuredClone(row)]));
  expect(lab.state.hash()).toBe(hashOfRows(rows));
  const { clusterId } = lab.state;
  const restored = new State({ applied: lab.state.appliedIndex, clusterId, rows, hash: lab.state.hash() });
  expect(restored.assignments.values()).toEqual(lab.state.assignments.values());
  for (const state of [lab.state, restored]) {
    const before = [...state.valuesAt('assignment', appliedIndex)];
    expect(before.map(({ metadata }) => metadata.name)).toEqual([first, second]);
    expect(before).toMatchObject(ids.map(() => ({ spec: { workload: { files: [{ data: large }] } } })));
    expect(before.map(({ status }) => 'state' in status && status.state)).toEqual(['running', 'pending']);
  }
});
