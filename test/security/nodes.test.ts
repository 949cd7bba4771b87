// Nodes of a secure cluster: their removal, the list of members, trust, and the archives that they get.

import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { KnownRows } from '../../agent/network/known-rows.ts';
import { archivesNeededBy } from '../../src/features/archives/needed.ts';
import { GitCalls } from '../../src/features/git/calls.ts';
import { limits } from '../../src/lib/limits.ts';
import { mayEntrust } from '../../src/model/security/node-trust.ts';
import { Liveness } from '../../src/server/control/liveness.ts';
import { noResponse } from '../../src/server/dispatcher/agent-calls.ts';
import { networkKeys, networkRow } from '../../src/server/dispatcher/network.ts';
import type { ControlPlane } from '../../src/server/peer/control-plane.ts';
import { isStranger } from '../../src/server/security/peer-keys.ts';
import { FakeControlPlane } from '../api/fake-control-plane.ts';
import { noArchives } from '../api/no-archives.ts';
import { buildTestApi, everyone } from '../api/rig.ts';
import { fakeAgents, noAgents } from '../dispatcher/fake-agents.ts';
import { applying, type Lab } from '../state/lab.ts';
import { joinMachine, lockedLab } from '../state/locked-lab.ts';
import { secure } from '../state/roles.ts';
import { tempDirectory } from '../storage/temp-directory.ts';

const digestOf = (digit: number): string => `sha256:${String(digit).repeat(64)}`;

/** The node `a` has a replica with a source, and `b` has none. */
function cluster(): Lab {
  const lab = lockedLab();
  for (const node of ['a', 'b']) {
    joinMachine(lab, node);
    lab.register(node);
  }
  lab.run(applying('shop', { web: { source: { digest: digestOf(1), bytes: 1 } } }));
  lab.place('web', 0, 'a');
  return lab;
}

const force = (name: string) => ({ kind: 'node.delete', name, force: true }) as const;
const trusted = ({ state }: Lab): string[] =>
  [...state.nodes.values()].map(({ metadata }) => metadata.name).filter((name) => mayEntrust(state, name));

describe('a connected node', () => {
  test('is removed only by force', () => {
    expect(cluster().refusal({ kind: 'node.delete', name: 'b' })).toBe('CONFLICT');
    const lab = cluster();
    expect(lab.run(force('b')).kind).toBe('deleted');
    expect([lab.state.nodes.get('b'), lab.state.security.credential('agent', 'b')]).toEqual([
      undefined,
      undefined,
    ]);
  });

  test('loses its credentials at once, but keeps its replicas until it is down', () => {
    const lab = cluster();
    lab.run(force('a'));
    expect(lab.state.security.credential('agent', 'a')).toBeUndefined();
    expect(lab.refusal(lab.creation('web', 0, 'b'))).toBeDefined();
    expect([lab.register('a').kind, lab.nodeState('a', 'ready').kind]).toEqual(['refused', 'refused']);
    joinMachine(lab, 'a');
    lab.nodeState('a', 'down');
    expect([lab.state.nodes.get('a'), lab.state.assignments.size]).toEqual([undefined, 0]);
    expect(lab.state.security.credential('agent', 'a')).toBeDefined();
  });

  test('is not down before its lease has ended, even under a new leader', () => {
    const lab = cluster();
    lab.run(force('a'));
    const liveness = new Liveness({ monotonicMs: 0, wallMs: lab.time });
    let nowMs = 0;
    while (liveness.tick(nowMs, [lab.node('a')]).length === 0) nowMs += 100;
    expect(nowMs).toBeGreaterThan(limits.nodeDownMs);
  });
});

test('agents know the members, keep them without a leader, and admit none before the first', async () => {
  const directory = await tempDirectory();
  const known = new KnownRows(directory, () => {});
  const send = ({ state }: Lab): void => {
    const rows = Object.fromEntries(networkKeys(state).map((key) => [key, networkRow(key, state) ?? null]));
    known.onMessage({ type: 'network', version: { epoch: 1, term: 1, version: 1 }, complete: true, rows });
  };
  expect(known.members).toEqual({});
  const lab = cluster();
  lab.run(force('a'));
  send(lab);
  known.close();
  expect(new KnownRows(directory, () => {}).members).toEqual({
    b: lab.state.security.credential('agent', 'b')?.key,
  });
});

test('a peer refuses an unknown key, unless it may be the one that lags', () => {
  const lab = cluster();
  joinMachine(lab, 'c', 'peer');
  const { key = '' } = lab.state.security.credential('peer', 'c') ?? {};
  const current = {
    view: lab.state,
    notReady: () => [],
    freshness: () => ({ index: 1, leader: 'e', lastContactMs: 0 }),
  };
  expect([
    isStranger(current, 'c', key),
    isStranger(current, 'c', 'old'),
    isStranger(current, 'd', key),
    isStranger(current, 'e', key),
  ]).toEqual([false, true, true, false]);
  expect(isStranger({ ...current, notReady: () => ['no leader'] }, 'd', key)).toBe(false);
});

describe('trust', () => {
  test('is given to voters, and by an admin, whose decision outlasts a new session', () => {
    const lab = cluster();
    joinMachine(lab, 'c', 'peer');
    lab.register('c');
    expect(trusted(lab)).toEqual([]);
    lab.run({ kind: 'machine.progress', fence: lab.fence, name: 'c', state: 'voter' });
    lab.run({ kind: 'node.trust', name: 'a', trusted: true });
    for (const node of ['a', 'c']) lab.register(node);
    expect(trusted(lab)).toEqual(['a', 'c']);
    lab.run({ kind: 'node.trust', name: 'c', trusted: false });
    expect(trusted(lab)).toEqual(['a']);
  });

  test('ends with the peer, and does not pass to another machine of the same name', () => {
    const lab = cluster();
    for (const name of ['c', 'd']) {
      joinMachine(lab, name, 'peer');
      lab.run({ kind: 'machine.progress', fence: lab.fence, name, state: 'voter' });
      lab.register(name);
    }
    lab.run({ kind: 'node.trust', name: 'a', trusted: true });
    expect(trusted(lab)).toEqual(['a', 'c', 'd']);
    lab.run({ kind: 'machine.remove', role: 'peer', name: 'c' });
    for (const name of ['a', 'd']) joinMachine(lab, name);
    expect(trusted(lab)).toEqual([]);
  });

  test('is inherited by the nodes that exist when the cluster is locked', () => {
    const lab = secure('converting');
    lab.register('a');
    lab.run({ kind: 'security.lock' });
    lab.register('b');
    expect(trusted(lab)).toEqual(['a']);
  });

  test('must last until the plan of an admin has arrived', async () => {
    const lab = cluster();
    const ask = vi.fn<() => Promise<object>>(async () => {
      lab.run({ kind: 'node.trust', name: 'a', trusted: false });
      return { result: { kind: 'listed', branches: [] } };
    });
    const agents = fakeAgents(() => ({ calls: { ask } as never }));
    const git = new GitCalls({ view: lab.state, agents, deliver: () => undefined });
    const list = async (): Promise<string> =>
      (await git.list('a', { url: '/srv/shop', role: 'admin' }, new AbortController().signal)).kind;
    expect([await list(), ask.mock.calls.length]).toEqual(['failed', 0]);
    lab.run({ kind: 'node.trust', name: 'a', trusted: true });
    expect([await list(), ask.mock.calls.length]).toEqual(['failed', 1]);
  });

  test('does not matter for an agent that is away, which is not taken for an old one', async () => {
    const git = new GitCalls({ view: cluster().state, agents: noAgents, deliver: () => undefined });
    const preparation = { files: ['compose.yaml'] } as never;
    const result = await git.prepare('a', { url: '/srv/shop' }, preparation, new AbortController().signal);
    expect(result).toEqual({ kind: 'failed', message: noResponse });
  });
});

describe('the archives of a node', () => {
  test('are all that its agent can list and download', async () => {
    const lab = cluster();
    const controlPlane = Object.assign(new FakeControlPlane(), {
      view: lab.state,
    }) as unknown as ControlPlane;
    const { app } = buildTestApi({
      controlPlane,
      archives: { ...noArchives, list: () => [1, 2].map((digit) => noArchives.status(digestOf(digit))) },
      access: {
        ...everyone,
        isLocked: () => true,
        machineOf: ({ remoteAddress }) => ({ role: 'agent', name: remoteAddress === '10.0.0.1' ? 'a' : 'b' }),
      },
    });
    onTestFinished(() => app.close());
    const seenBy = async (remoteAddress: string): Promise<unknown[]> => {
      const get = (path: string) => app.inject({ url: `/api/archives${path}`, remoteAddress });
      const downloads = await Promise.all([1, 2].map((digit) => get(`/${digestOf(digit)}/content`)));
      return [(await get('')).json().items.length, ...downloads.map(({ statusCode }) => statusCode === 403)];
    };
    expect(await seenBy('10.0.0.1')).toEqual([1, false, true]);
    expect(await seenBy('10.0.0.2')).toEqual([0, true, true]);
  });

  test('include its own release while an upgrade runs', () => {
    const lab = cluster();
    const machines = [{ name: 'b', from: '1', to: '2', archive: { digest: digestOf(2), bytes: 1 } }];
    const upgrade = { spec: { machines }, status: { state: 'preparing' } };
    const table = lab.state.table.bind(lab.state);
    vi.spyOn(lab.state, 'table').mockImplementation((name) =>
      name === 'upgrade' ? ({ get: () => upgrade } as never) : table(name),
    );
    const needs = (node: string): boolean => archivesNeededBy(lab.state, node).has(digestOf(2));
    expect([needs('a'), needs('b')]).toEqual([false, true]);
    upgrade.status.state = 'complete';
    expect(needs('b')).toBe(false);
  });
});
