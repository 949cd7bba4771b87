// The rules of strict isolation, and the step that waits for them. test/apps/ runs them with real engines.

import { expect, test } from 'vitest';
import { isolationStep } from '../../agent/network/strict/isolation-step.ts';
import { strictRulesOf, withFormer } from '../../agent/network/strict/rules.ts';
import { newReplica } from '../../agent/replicas/replica.ts';
import type { Launch } from '../../agent/replicas/step.ts';
import { bridgeOf } from '../../agent/runtimes/containers/app-bridges.ts';
import type { Attachment, SegmentsRow } from '../../src/model/network/segment-schema.ts';
import { routedAddressOf } from '../../src/model/network/service-address.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';

const agentId = 'a1';
const bridge = (app: string, part = ''): string => `"${bridgeOf(agentId, { app, part })}"`;

function elementsOf(set: string, closed: string[], segments: SegmentsRow['segments']): readonly string[] {
  const body = strictRulesOf({ closed, segments, relayKey: '' }, { agentId, servesNames: false }).bodyAt(0);
  return new RegExp(`set ${set} [^}]*elements = { ([^}]*) }`).exec(body)?.[1]?.split(',\n') ?? [];
}

test('a name with the address of a closed service does not open that service', () => {
  const [own, other] = ['web-8556', 'db-1570'];
  expect(routedAddressOf(own)).toBe(routedAddressOf(other));
  const segments = [
    { app: 'blog', segment: '', links: [], reaches: [own] },
    { app: 'shop', segment: '', links: [], reaches: [own, other] },
  ];
  expect(elementsOf('allowed', [own, other], segments)).toEqual([
    `${bridge('shop')} . ${routedAddressOf(other)}`,
  ]);
});

test('the bridge of a former internal segment stays sealed, and reaches no service', () => {
  const before = { app: 'shop', segment: 'a', isInternal: true as const, links: [], reaches: ['db'] };
  const after = { ...before, segment: 'b' };
  const segments = withFormer([after], [before]);
  expect(elementsOf('sealed', ['db'], segments)).toEqual([bridge('shop', 'b'), bridge('shop', 'a')]);
  expect(elementsOf('allowed', ['db'], segments)).toEqual([
    `${bridge('shop', 'b')} . ${routedAddressOf('db')}`,
  ]);
  expect(withFormer([after], segments)).toEqual(segments);
});

const container = (attachment?: Attachment): Assigned =>
  ({ desired: 'running', workload: { runtime: 'container' }, attachment }) as Assigned;

const launchOf = (first: Assigned, latest: () => Assigned): Launch =>
  ({
    replica: newReplica(first),
    latest,
    isWanted: () => true,
    waitFor: (_, work) => work,
  }) as Launch;

test.each([
  ['is turned off', { segment: 'old', links: [] }, undefined],
  ['is turned on', undefined, { segment: 'new', links: [] }],
  ['gives it other networks', { segment: 'old', links: [] }, { segment: 'new', links: [] }],
])('a start takes the latest networks if isolation %s meanwhile', async (_, before, after) => {
  const launch = launchOf(container(before), () => container(after));
  const step = isolationStep({
    covers: ({ attachment }) => attachment?.segment === 'new',
    verify: () => Promise.resolve(),
    problem: undefined,
  });
  expect(await step.run?.(launch)).toBeUndefined();
  expect(launch.replica.assigned.attachment).toEqual(after);
});

test('a container that is not isolated also waits for the rules, but starts if they fail', async () => {
  let isLoaded = false;
  const verify = async (): Promise<void> => {
    await new Promise(setImmediate);
    isLoaded = true;
  };
  const step = isolationStep({ covers: () => false, verify, problem: 'nft failed' });
  expect(await step.run?.(launchOf(container(), container))).toBeUndefined();
  expect(isLoaded).toBe(true);
});

test('a bridge that apps share is closed, and an internal one does not reach the node', () => {
  const sharedBridges = [false, true].map((isInternal) => ({
    bridge: `shared${Number(isInternal)}`,
    isInternal,
  }));
  const rules = strictRulesOf(
    { closed: [], segments: [], relayKey: '' },
    { agentId: 'a', servesNames: false, sharedBridges },
  );
  expect([...rules.bridges]).toEqual(['shared0', 'shared1']);
  expect(rules.bodyAt(0)).toContain('set sealed { type ifname; elements = { "shared1" }; }');
});
