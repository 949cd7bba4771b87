import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { type CheckRule, OutsideChecks } from '../../src/features/alerts/checks.ts';
import { outsideCheckLimits } from '../../src/model/outside-check.ts';
import { runChecks } from '../../src/protocol/agent/checks.ts';
import type { View } from '../../src/server/state/view.ts';
import { fakeAgents, serving } from '../dispatcher/fake-agents.ts';
import { FakeClock } from '../lib/fake-clock.ts';

type Behaviour = 'passes' | 'fails' | 'silent' | 'down';

const nas: CheckRule = { name: 'nas', target: { tcp: 'nas.test:445' }, everySeconds: 30 };

/** The nodes are n0, n1 and so on. */
function rig(behaviours: Behaviour[]) {
  const clock = new FakeClock();
  const calls: number[] = [];
  const values = () =>
    behaviours.map((behaviour, i) => ({
      metadata: { name: `n${i}` },
      status: {
        state: behaviour === 'down' ? 'down' : 'ready',
      },
    }));
  const checks = new OutsideChecks({
    clock,
    view: { nodes: { values } } as unknown as View,
    agents: fakeAgents((node) => ({
      calls: serving(runChecks, ({ targets }) => {
        calls.push(targets.length);
        const behaviour = behaviours[Number(node.slice(1))];
        if (behaviour === 'silent') return undefined;
        const result = { passed: behaviour === 'passes', reason: 'connection refused' };
        return { results: targets.map(() => result) };
      }),
    })),
  });
  const runAfter = async (seconds: number, rules = [nas]): Promise<string> => {
    clock.advance(seconds * 1000);
    checks.run(rules);
    await turn();
    return checks.verdict('nas').state;
  };
  return { checks, clock, calls, runAfter };
}

test.each<[Behaviour[], string]>([
  [['fails'], 'down'],
  [['fails', 'passes'], 'up'],
  [['fails', 'passes', 'passes'], 'up'],
  [['fails', 'fails', 'passes'], 'down'],
  [['fails', 'fails', 'silent'], 'down'],
  [['fails', 'passes', 'silent'], 'unknown'],
  [['fails', 'silent', 'silent'], 'unknown'],
  [['passes', 'silent', 'silent'], 'unknown'],
  [['passes', 'down', 'down'], 'up'],
])('the nodes %j give the verdict %s', async (behaviours, state) => {
  expect(await rig(behaviours).runAfter(0)).toBe(state);
});

test('the summary groups the nodes by their reasons', async () => {
  const { checks, runAfter } = rig(['fails', 'silent', 'fails']);
  await runAfter(0);
  expect(checks.verdict('nas').summary).toBe(
    'nas.test:445 is down for 2 of 3 nodes; n0, n2: connection refused; n1: no result',
  );
});

test('a check repeats at its interval, and sooner while it is undecided', async () => {
  const behaviours: Behaviour[] = ['silent'];
  const { runAfter } = rig(behaviours);
  expect(await runAfter(0)).toBe('unknown');
  behaviours[0] = 'passes';
  expect(await runAfter(10)).toBe('up');
  behaviours[0] = 'fails';
  expect(await runAfter(29)).toBe('up');
  expect(await runAfter(1)).toBe('down');
});

test('a running check is not started again, and its result is dropped if its rule has changed', async () => {
  const { checks, clock, calls, runAfter } = rig(['fails']);
  checks.run([nas]);
  clock.advance(60_000);
  checks.run([nas, { ...nas, name: 'other' }]);
  expect(calls).toEqual([1, 1]);
  expect(await runAfter(0, [{ ...nas, target: { tcp: 'nas.test:22' } }])).toBe('unknown');
});

test('a result of an earlier term is dropped', async () => {
  const { checks, runAfter } = rig(['fails']);
  checks.run([nas]);
  checks.reset();
  expect(await runAfter(0)).toBe('unknown');
});

test('calls are bounded, and no rule starves', async () => {
  const { nodesMax, targetsMax } = outsideCheckLimits;
  const { checks, calls, runAfter } = rig(Array<Behaviour>(20).fill('passes'));
  const rules = Array.from({ length: targetsMax * 3 }, (_, i) => ({
    ...nas,
    name: `r${i}`,
    everySeconds: 2,
  }));
  for (let i = 0; i < 6; i += 1) await runAfter(0.5, rules);
  expect(calls).toEqual(Array<number>(nodesMax * 3).fill(targetsMax));
  expect(rules.filter(({ name }) => checks.verdict(name).state !== 'up')).toEqual([]);
});
