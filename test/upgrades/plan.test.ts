// The decisions of an upgrade. test/machines/release-upgrade.ts runs real ones.

import { expect, test } from 'vitest';
import { upgradeLimits } from '../../src/features/upgrades/limits.ts';
import { nextStatus, type ProgressFacts } from '../../src/features/upgrades/progress.ts';
import { type RequestFacts, specOf } from '../../src/features/upgrades/request.ts';
import type { Upgrade, UpgradeBody } from '../../src/features/upgrades/schema.ts';
import type { UpgradeReport } from '../../src/model/upgrade.ts';
import type { PeerView } from '../../src/protocol/api/api.ts';

const release = {
  version: '2',
  build: '2',
  level: 4,
  arch: 'x64',
  node: '24',
  digest: 'x',
  bytes: 1,
} as const;

/** `a` leads, `b` and `c` follow, and `nas` has no peer. */
function fleet() {
  const peers = ['a', 'b', 'c'].map(
    (id) => ({ id, voter: true, lastContactMs: 0, match: 9, version: '1' }) as PeerView,
  );
  const reports = new Map<string, UpgradeReport | undefined>(
    ['a', 'b', 'c', 'nas'].map((name) => [name, { build: '1', arch: 'x64', state: 'prepared' }]),
  );
  const replica = { id: 'web-1', service: 'web', isReady: true };
  let last: Upgrade | undefined;
  const facts = (ageMs = 0): RequestFacts & ProgressFacts => ({
    cluster: { self: 'a', peers, commitIndex: 9, alarms: [] },
    reports,
    level: 3,
    releases: [release, { ...release, digest: 'old', level: 2 }, { ...release, digest: 'far', level: 5 }],
    last,
    ageMs,
    replicasOf: () => [replica],
  });
  const peer = (name: string, change: Partial<PeerView>) =>
    Object.assign(peers.find(({ id }) => id === name) ?? {}, change);
  return {
    peers,
    reports,
    replica,
    peer,
    start(body: UpgradeBody = { digests: ['x'] }) {
      last = { spec: specOf(body, facts()), status: { state: 'preparing', done: [] } } as unknown as Upgrade;
      return last.spec;
    },
    step(ageMs = 0) {
      const upgrade = last as Upgrade;
      upgrade.status = nextStatus(upgrade, facts(ageMs));
      return upgrade.status;
    },
    switched(name: string, state: UpgradeReport['state'] = 'idle') {
      reports.set(name, { build: '2', arch: 'x64', state });
      peer(name, { version: '2' });
    },
  };
}

test('machines switch once all are prepared, one at a time, the leader last', () => {
  const at = fleet();
  at.start();
  at.reports.set('c', { build: '1', arch: 'x64', state: 'preparing' });
  expect(at.step().state).toBe('preparing');
  at.reports.set('c', { build: '1', arch: 'x64', state: 'prepared' });
  at.step();
  expect(() => at.start()).toThrow('An upgrade is running');
  for (const name of ['nas', 'b', 'c', 'a']) {
    expect(at.step().current?.name).toBe(name);
    at.switched(name, 'switching');
    expect(at.step().done).not.toContain(name);
    at.switched(name);
    expect(at.step().done.at(-1)).toBe(name);
  }
  at.peer('b', { lastContactMs: null });
  expect(at.step().state).toBe('switching');
  at.peer('b', { lastContactMs: 0 });
  expect(at.step().state).toBe('complete');
});

test('no voter stops if that would end the quorum, at the start or later', () => {
  const at = fleet();
  at.peer('c', { lastContactMs: 60_000 });
  expect(() => at.start()).toThrow(/stopping a .*quorum: c is not connected/);
  at.peer('c', { lastContactMs: 0 });
  at.start({ digests: ['x'], skip: ['nas'] });
  at.step();
  at.peer('c', { lastContactMs: 60_000 });
  expect(at.step()).toEqual({ state: 'switching', done: [] });
  expect(at.step(upgradeLimits.betweenMs + 1).message).toContain('would end the quorum');
  at.start({ digests: ['x'], skip: ['nas'], force: true });
  at.step();
  expect(at.step().current?.name).toBe('b');
});

test('one or two machines need no force, but a single peer for several nodes does', () => {
  const fleetOf = (peers: number, nodes: number): ReturnType<typeof fleet> => {
    const at = fleet();
    at.peer('b', { voter: false });
    at.peers.splice(peers);
    for (const name of [...at.reports.keys()].slice(nodes)) at.reports.delete(name);
    return at;
  };
  expect(fleetOf(2, 2).start().machines).toHaveLength(2);
  expect(() => fleetOf(1, 2).start()).toThrow('fewer than three voters');
  const at = fleetOf(1, 1);
  at.start();
  at.step();
  expect(at.step().current?.name).toBe('a');
});

test('a replica that stops being ready fails the upgrade; a repeated request keeps the way back', () => {
  const at = fleet();
  at.start();
  at.step();
  at.step();
  at.switched('nas');
  at.replica.isReady = false;
  expect(at.step().done).toEqual([]);
  expect(at.step(upgradeLimits.machineMs + 1).message).toBe(
    'nas did not return: a replica of web is no longer ready',
  );
  at.start();
  at.reports.set('b', { build: '1', arch: 'x64', state: 'failed', problem: 'no space' });
  expect(at.step()).toMatchObject({ state: 'failed', message: 'b: no space' });
  expect(at.start({ undo: true }).machines).toContainEqual({ name: 'nas', from: '2', to: '1' });
});

test('a request that cannot succeed is refused with its cause', () => {
  const at = fleet();
  expect(() => at.start({ undo: true })).toThrow('no upgrade to undo');
  expect(() => at.start({ digests: ['x', 'y'] })).toThrow('orion release upload');
  expect(() => at.start({ digests: ['old'] })).toThrow('cannot open feature level 3');
  expect(() => at.start({ digests: ['far'] })).toThrow('upgrade to each release in turn');
  expect(() => at.start({ digests: ['x'], skip: ['d'] })).toThrow('no machine d');
  at.reports.set('b', { build: '1', arch: 'arm64', state: 'idle' }).set('nas', undefined).delete('c');
  expect(() => at.start()).toThrow(
    /b: add the tarball for arm64; c: its peer has no agent.*nas: its agent is not connected/,
  );
});
