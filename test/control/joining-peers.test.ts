import { expect, test } from 'vitest';
import type { CredentialRow, JoiningPeer } from '../../src/model/security/security.ts';
import type { PeerView } from '../../src/protocol/api/api.ts';
import { nextStep } from '../../src/server/control/joining-peers.ts';

const place = (name: string): JoiningPeer => ({ api: `http://${name}:6060`, raft: `${name}:7060` });

const credential = (name: string, joins?: JoiningPeer): CredentialRow => ({
  kind: 'Credential',
  role: 'peer',
  name,
  key: name,
  box: '',
  since: '',
  authority: '',
  expires: '',
  ...(joins !== undefined && { joins }),
});

const learning = (name: string): CredentialRow => credential(name, { ...place(name), isLearner: true });

const member = (id: string, overrides: Partial<PeerView> = {}): PeerView => ({
  id,
  storeId: `disk of ${id}`,
  ...place(id),
  role: 'follower',
  voter: true,
  match: 1,
  replication: 'replicate',
  lastContactMs: 10,
  version: null,
  ...overrides,
});

const learner = (id: string, overrides: Partial<PeerView> = {}): PeerView =>
  member(id, { voter: false, role: 'learner', ...overrides });

test('a peer that joined becomes a learner, and votes once that gives an odd number of voters', () => {
  const [one, two, three] = ['pi-1', 'pi-2', 'pi-3'].map((name) => credential(name)) as [
    CredentialRow,
    CredentialRow,
    CredentialRow,
  ];
  const joined = credential('pi-2', place('pi-2'));
  const added = { kind: 'add', id: 'pi-2', ...place('pi-2'), as: 'learner', replace: false };
  expect(nextStep(1, [one, joined], [member('pi-1')])).toEqual({ kind: 'change', request: added });
  const progress = (name: string, state: string) => ({
    kind: 'write',
    body: { kind: 'machine.progress', fence: { term: 1 }, name, state },
  });
  expect(nextStep(1, [one, joined], [member('pi-1'), learner('pi-2')])).toEqual(progress('pi-2', 'learner'));
  // The second box waits for the third.
  expect(nextStep(1, [one, learning('pi-2')], [member('pi-1'), learner('pi-2')])).toBeUndefined();
  const all = [one, learning('pi-2'), learning('pi-3')];
  const promote = (id: string) => ({ kind: 'change', request: { kind: 'promote', id } });
  const isOff = learner('pi-3', { lastContactMs: 60_000 });
  expect(nextStep(1, all, [member('pi-1'), learner('pi-2'), isOff])).toBeUndefined();
  expect(nextStep(1, all, [member('pi-1'), learner('pi-2'), learner('pi-3')])).toEqual(promote('pi-2'));
  // Another leader goes on from there.
  const half = [member('pi-1'), member('pi-2'), learner('pi-3')];
  expect(nextStep(1, all, half)).toEqual(progress('pi-2', 'voter'));
  expect(nextStep(1, [one, two, learning('pi-3')], half)).toEqual(promote('pi-3'));
  expect(
    nextStep(
      1,
      [one, two, three],
      ['pi-1', 'pi-2', 'pi-3'].map((id) => member(id)),
    ),
  ).toBeUndefined();
});

test('a peer that was removed loses its credentials, and does not come back by itself', () => {
  const removal = { kind: 'write', body: { kind: 'machine.remove', role: 'peer', name: 'pi-2' } };
  expect(nextStep(1, [credential('pi-2')], [member('pi-1')])).toEqual(removal);
  expect(nextStep(1, [learning('pi-2')], [member('pi-1')])).toEqual(removal);
});

test('a box with another disk takes the place of the member that it was', () => {
  const joined = credential('pi-2', { ...place('pi-2'), replaces: 'disk of pi-2' });
  const members = [member('pi-1'), member('pi-2'), member('pi-3')];
  const request = { kind: 'add', id: 'pi-2', ...place('pi-2'), as: 'voter', replace: true };
  expect(nextStep(1, [joined], members)).toEqual({ kind: 'change', request });
  const meanwhile = [...members, learner('pi-2', { storeId: 'new disk' })];
  const isLearner = {
    ...joined,
    joins: { ...place('pi-2'), replaces: 'disk of pi-2', isLearner: true },
  } as const;
  expect(nextStep(1, [isLearner], meanwhile)).toBeUndefined(); // promoted by the core
});
