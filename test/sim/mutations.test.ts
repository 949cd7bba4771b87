// A sample of the mutation gate: the bugs that take few seeds to find. `npm run sim:mutants` runs all of them.

import { describe, expect, test } from 'vitest';
import { recordOf } from './gate-record.ts';
import { hunt, simulate } from './mutation-gate.ts';
import { mutations } from './mutations/all.ts';

/** Bugs that took at most so many seeds when they were added. */
const quickSeedsMax = 40;
const quick = mutations.filter(({ name }) =>
  [
    'term and vote are written one after the other',
    'a heartbeat names a commit index beyond what the follower matches',
    'controllers run on a state that lags behind the terms before',
    'in a joint configuration the new voters decide alone',
    'a snapshot is acknowledged before it is durable',
    'an impaired peer grants votes',
  ].includes(name),
);

test('each known bug has a name of its own', () => {
  expect(new Set(mutations.map(({ name }) => name)).size).toBe(mutations.length);
  expect(mutations.length).toBeGreaterThanOrEqual(25);
});

test('without a patch the simulator built anew finds nothing', async () => {
  const harmless = { name: 'none', source: '', file: 'raft/log.ts', edits: [] };
  expect(await hunt(await simulate(harmless), 10)).toEqual({ kind: 'missed' });
});

test('a patch that crashes on an unknown name does not count as found', async () => {
  const run = () => ({ failure: 'at 1.000 ms: ReferenceError: judged is not defined' });
  await expect(hunt(run, 1)).rejects.toThrow('out of date');
});

test('the record keeps the rows of bugs that were not hunted again, in the order of the bugs', () => {
  const finding = { seed: 3, failed: 7, failure: 'a\tb' };
  const first = recordOf('', [{ ...finding, name: 'second' }], ['first', 'second', 'third']);
  const both = recordOf(first, [{ ...finding, name: 'first', seed: undefined }], ['first', 'second']);
  expect(both.split('\n').slice(-3)).toEqual(['missed\t7\tfirst\ta b', '3\t7\tsecond\ta b', '']);
});

describe('the simulator finds', () => {
  test.each(quick)('$name', async (mutation) => {
    expect(await hunt(await simulate(mutation), quickSeedsMax)).toMatchObject({ kind: 'found' });
  });
});
