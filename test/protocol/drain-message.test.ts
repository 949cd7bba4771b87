import { expect, test } from 'vitest';
import { drainMessageOf, partsOfDrain } from '../../src/model/scheduling/node.ts';

test('what blocks a drain stays one part, whatever it says', () => {
  const failure = 'web 0: its replacement on pi-2 failed: no such file; see its log';
  expect(partsOfDrain(drainMessageOf(['2 replicas are left', failure, 'web 1: no room']))).toEqual([
    '2 replicas are left',
    failure.replace(';', ','),
    'web 1: no room',
  ]);
});
