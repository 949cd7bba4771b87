// Volumes on whole simulated peers: each fault in each phase of a copy, a move and a failover, and known bugs that the ledger must find.

import { expect, test } from 'vitest';
import { hunt, rebuildWith } from '../mutation-gate.ts';
import type { Mutation } from '../mutations/mutation.ts';
import { faults, runVolumes, strikes } from './volumes/run.ts';

test.each(faults)('no data is lost and the service runs again: %s, in each phase', async (fault) => {
  for (const [at, strike] of strikes.entries()) {
    if (strike.fault !== fault) continue;
    const { failure, struck } = await runVolumes(at + 1);
    expect(failure, `npm run sim:volumes -- --seed ${at + 1}`).toBeUndefined();
    expect(struck).toBe(strike);
  }
});

const mutations: readonly (Mutation & { readonly expected: RegExp })[] = [
  {
    name: 'a move does not wait for the end of a replica that was asked to stop',
    source: 'X3 of src/model/volumes/operations.ts',
    file: 'src/model/volumes/operations.ts',
    edits: [{ find: '(one) => isReserving(one) &&', replace: "(one) => one.spec.desired === 'running' &&" }],
    expected: /lost rows|two writers/,
  },
  {
    name: 'a move takes its first copy for the last one',
    source: 'S2 of src/server/control/volumes/operation-steps.ts',
    file: 'src/server/control/volumes/operation-steps.ts',
    edits: [{ find: ' && step === running.step', replace: '' }],
    expected: /lost rows/,
  },
  {
    name: 'the lease of a node outlasts the time after which its volumes fail over',
    source: 'A3 of src/server/control/volumes/failover.ts',
    file: 'agent/limits.ts',
    edits: [
      { find: 'leaseMs: 5_500', replace: 'leaseMs: 15_500' },
      { find: 'leaseKillMs: 7_500', replace: 'leaseKillMs: 17_500' },
      { find: 'agentLimits.leaseKillMs + 1_000 < limits.nodeDownMs', replace: 'true' },
    ],
    expected: /two writers/,
  },
];

test.each(mutations)('the simulation finds that $name', async (mutation) => {
  const built = (await rebuildWith(mutation, 'test/sim/whole/volumes/run.ts')) as {
    runVolumes: typeof runVolumes;
  };
  expect(await hunt(built.runVolumes, strikes.length)).toMatchObject({
    failure: expect.stringMatching(mutation.expected),
  });
});
