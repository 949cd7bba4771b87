// Why a peer cannot do what it is asked: the word says what to do.

import { expect, test } from 'vitest';
import { OrionError } from '../../src/lib/errors.ts';
import type { CommandBody } from '../../src/model/command.ts';
import type { Lifecycle } from '../../src/server/peer/lifecycle.ts';
import {
  assertServing,
  assertWritable,
  noLeader,
  notReady,
  quorumProblem,
  tooBusy,
} from '../../src/server/peer/refusals.ts';
import { like } from '../wording.ts';

const memberOf = (peerId: string): object => ({ peerId, storeId: `store-${peerId}` });
const [a, b, c] = ['a', 'b', 'c'].map(memberOf);

/** A running peer `a` of three, as far as refusals look at it. */
function lifeWith(facts: {
  full?: readonly string[];
  lost?: readonly string[];
  linked?: readonly string[];
  outgoing?: readonly unknown[];
  refusesAll?: OrionError;
  refusesWrites?: OrionError;
  received?: number;
  caughtUp?: boolean;
  isFreeing?: boolean;
}): Lifecycle {
  const configuration = { voters: [a, b, c], outgoing: facts.outgoing ?? [], learners: [], removed: [] };
  const core = {
    status: { configuration },
    refusesAll: facts.refusesAll,
    isFreeing: facts.isFreeing,
    stateCheck: { refusesWrites: facts.refusesWrites },
    snapshots: { received: facts.received },
  };
  const alarms = [
    ...(facts.full ?? []).map((peer) => ({ peer, kind: 'disk-full' })),
    ...(facts.lost ?? []).map((peer) => ({ peer, kind: 'corruption' })),
  ];
  const linked = new Set([...(facts.linked ?? []), ...(facts.full ?? []).map((peer) => `store-${peer}`)]);
  return {
    self: a,
    core,
    phase: { kind: 'running', core, caughtUp: facts.caughtUp ?? true },
    isRemoved: false,
    links: { identity: (storeId: string) => (linked.has(storeId) ? {} : undefined) },
    alarms: {
      list: () => alarms,
      isActive: (asked: string) => alarms.some(({ kind }) => kind === asked),
    },
  } as unknown as Lifecycle;
}

test('too much at once is BUSY; disks of a majority that are full are NO_QUORUM, and named', () => {
  expect(tooBusy(lifeWith({}))).toMatchObject({ code: 'BUSY' });
  expect(tooBusy(lifeWith({ full: ['a'] }))).toMatchObject({ code: 'BUSY' });
  expect(tooBusy(lifeWith({ full: ['a', 'b'] }))).toMatchObject({
    code: 'NO_QUORUM',
    message: like('… disks of a, b are full … free up space …'),
  });
});

test('while the quorum needs a full disk, only what frees space is written, and what follows from it', () => {
  const admitted = (facts: Parameters<typeof lifeWith>[0]): string[] =>
    (
      [
        ['setting.put', 'user'],
        ['volume.delete', 'user'],
        ['app.stop', 'user'],
        ['node.register', 'controller'],
        ['assignment.stop', 'controller'],
      ] as const
    ).flatMap(([kind, by]) => {
      try {
        assertWritable(lifeWith(facts), { kind } as CommandBody, by);
        return kind;
      } catch {
        return [];
      }
    });
  const freeing = ['volume.delete', 'app.stop', 'node.register'];
  expect(admitted({ full: ['b'], linked: ['store-c'] })).toHaveLength(5);
  expect(admitted({ full: ['b'] })).toEqual(freeing);
  expect(admitted({ full: ['b', 'c'] })).toEqual(freeing);
  expect(admitted({ full: ['b', 'c'], isFreeing: true })).toEqual([...freeing, 'assignment.stop']);
});

test('a peer that has given way to a takeover reports no lost quorum', () => {
  const life = lifeWith({ linked: [] });
  expect(quorumProblem(life, false)).toContain('reaches 1 of 3 voters');
  expect(quorumProblem(Object.assign(life, { gaveWayTo: {} }), false)).toBeUndefined();
});

test('in a joint configuration both sets of voters must be reached', () => {
  expect(noLeader(lifeWith({ linked: ['store-b'] })).code).toBe('NO_LEADER');
  expect(noLeader(lifeWith({ linked: [] }))).toMatchObject({
    code: 'NO_QUORUM',
    message: expect.stringContaining('reaches 1 of 3 voters, and 2 are needed'),
  });
  expect(noLeader(lifeWith({ linked: ['store-b'], outgoing: [c] }))).toMatchObject({
    code: 'NO_QUORUM',
    message: expect.stringContaining('reaches 0 of 1 voters'),
  });
});

test('where disks that lost entries leave no majority nobody waits for an election', () => {
  const linked = ['store-b'];
  expect(noLeader(lifeWith({ linked, lost: ['c'] })).code).toBe('NO_LEADER');
  expect(noLeader(lifeWith({ linked, lost: ['a'] }))).toMatchObject({
    code: 'NO_QUORUM',
    message: expect.stringMatching(/lost from the disks of a.*orion cluster recover/u),
  });
});

test('a peer whose state differs is not ready, and serves nothing; with no majority it serves all but writes', () => {
  const differs = lifeWith({ refusesAll: new OrionError('NO_LEADER', 'it differs') });
  expect(() => assertServing(differs)).toThrow('it differs');
  expect(notReady(differs, true)).toEqual(['it differs']);
  const undecided = lifeWith({ refusesWrites: new OrionError('NO_QUORUM', 'nobody knows') });
  expect(() => assertWritable(undecided, { kind: 'service.delete', name: 'web' }, 'user')).toThrow(
    'nobody knows',
  );
  expect(() => assertServing(undecided)).not.toThrow();
  expect(notReady(undecided, true)).toEqual([]);
});

test('a peer that takes over a state says how far that is', () => {
  expect(notReady(lifeWith({ caughtUp: false, received: 7 }), true)).toEqual([
    like('… receiving a snapshot: 7 chunks …'),
  ]);
  expect(notReady(lifeWith({ caughtUp: false }), true)).toEqual([like('… still applying … restarted')]);
});
