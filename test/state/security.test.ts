import { expect, test } from 'vitest';
import type { CommandBody, Origin } from '../../src/model/command.ts';
import type { JoinedMachine } from '../../src/model/security/security.ts';
import { State } from '../../src/server/state/state.ts';
import { hashOfRows, Lab, rowsOf } from './lab.ts';

const machine = (
  role: 'peer' | 'agent',
  name: string,
  overrides: Partial<JoinedMachine> = {},
): JoinedMachine => ({
  role,
  name,
  key: `key of ${role} ${name}`,
  box: `box of ${role} ${name}`,
  authority: 'a1',
  expires: '2026-04-01T00:00:00.000Z',
  ...overrides,
});

const founding: CommandBody & { kind: 'security.found' } = {
  kind: 'security.found',
  mode: 'locked',
  domain: 'abc.orion.internal',
  authority: { certificate: 'PEM 1', fingerprint: 'a1', expires: '2036-01-01T00:00:00.000Z' },
  authorityKey: 'sealed key 1',
  secret: { recovery: 'r1', 'peer/pi-1': 's1' },
  recoveryKey: 'recovery',
  machines: [machine('peer', 'pi-1'), machine('agent', 'pi-1')],
  invite: { id: 'i1', role: 'peer', seconds: 60 },
};

const joining = (
  invite: string,
  machines: readonly JoinedMachine[],
  more: Partial<CommandBody & { kind: 'machine.join' }> = {},
): CommandBody => ({ kind: 'machine.join', invite, machines, sealed: { 1: 's' }, ...more });

const rotating = (generation: number, peers: readonly string[]): CommandBody => ({
  kind: 'security.rotate',
  generation,
  authority: {
    certificate: `PEM ${generation}`,
    fingerprint: `a${generation}`,
    expires: '2036-01-01T00:00:00.000Z',
  },
  authorityKey: `sealed key ${generation}`,
  cross: `cross ${generation}`,
  sealed: Object.fromEntries(['recovery', ...peers.map((name) => `peer/${name}`)].map((to) => [to, 's'])),
});

const renewing = (role: 'peer' | 'agent', name: string, authority: string): CommandBody => {
  const { key, expires } = machine(role, name);
  return { kind: 'machine.renew', role, name, key, authority, expires };
};

function founded(): Lab {
  const lab = new Lab();
  expect(lab.run(founding)).toEqual({ kind: 'done' });
  return lab;
}

test('a cluster is open until its security is founded, which happens once', () => {
  const lab = new Lab();
  expect(lab.state.security.cluster).toBeUndefined();
  expect(lab.refusal({ kind: 'invite.create', invite: { id: 'i', role: 'agent', seconds: 1 } })).toBe(
    'CONFLICT',
  );
  lab.run(founding);
  expect(lab.state.security.cluster).toMatchObject({ mode: 'locked', secrets: [{ generation: 1 }] });
  expect(lab.refusal({ ...founding, domain: 'other' })).toBe('CONFLICT');
  expect(lab.state.security.cluster?.domain).toBe('abc.orion.internal');
  expect(lab.state.security.credentials().map(({ role, name }) => `${role} ${name}`)).toEqual([
    'agent pi-1',
    'peer pi-1',
  ]);
});

test('security is part of the state: of its rows, its hash, and of what is restored from them', () => {
  const lab = founded();
  lab.run(joining('i1', [machine('peer', 'pi-2')]));
  expect(lab.state.hash()).toBe(hashOfRows(rowsOf(lab.state)));
  const restored = new State({
    applied: lab.state.appliedIndex,
    clusterId: lab.state.clusterId,
    rows: rowsOf(lab.state),
    hash: lab.state.hash(),
  });
  expect(restored.security.cluster).toEqual(lab.state.security.cluster);
  expect(restored.security.credentials()).toEqual(lab.state.security.credentials());
  expect(restored.security.invite('i1')).toEqual(lab.state.security.invite('i1'));
});

test('an invitation lets in one box, which may ask again', () => {
  const lab = founded();
  const box = [machine('peer', 'pi-2'), machine('agent', 'pi-2')];
  expect(lab.run(joining('i1', box, { next: { id: 'i2', role: 'peer', seconds: 60 } }))).toEqual({
    kind: 'done',
  });
  expect(lab.state.security.cluster?.secrets[0]?.sealed).toEqual({
    recovery: 'r1',
    'peer/pi-1': 's1',
    'peer/pi-2': 's',
  });
  expect(lab.refusal(joining('i1', box))).toBeUndefined();
  expect(lab.refusal(joining('i1', [machine('peer', 'pi-3')]))).toBe('FORBIDDEN');
  expect(lab.refusal(joining('unknown', [machine('peer', 'pi-3')]))).toBe('FORBIDDEN');
  expect(lab.state.security.credential('peer', 'pi-3')).toBeUndefined();
  expect(lab.refusal(joining('i2', [machine('peer', 'pi-3')]))).toBeUndefined();
});

test('a used invitation does not admit its key under another name', () => {
  const lab = founded();
  const first = machine('peer', 'pi-2');
  const refusals = [first, { ...first, name: 'pi-3' }, first].map((one) => lab.refusal(joining('i1', [one])));
  expect(refusals).toEqual([undefined, 'FORBIDDEN', undefined]);
});

test('a box that asks again gets another invitation in place of the one that it did not hear of', () => {
  const lab = founded();
  const ask = (invite: string, name: string, next: string): string | undefined =>
    lab.refusal(joining(invite, [machine('peer', name)], { next: { id: next, role: 'peer', seconds: 60 } }));
  const isOpen = (invite: string): boolean => {
    const row = lab.state.security.invite(invite);
    return row !== undefined && row.usedBy === undefined;
  };
  for (const next of ['next-1', 'next-2', 'next-3']) expect(ask('i1', 'pi-2', next)).toBeUndefined();
  expect(['next-1', 'next-2', 'next-3'].map(isOpen)).toEqual([false, false, true]);
  expect(ask('next-2', 'pi-3', 'other')).toBe('FORBIDDEN');
  expect(ask('next-3', 'pi-3', 'other')).toBeUndefined();
  expect(ask('i1', 'pi-2', 'next-4')).toBeUndefined();
  expect(['next-4', 'other'].map(isOpen)).toEqual([true, true]);
});

test('an invitation expires, and one for an agent admits no peer', () => {
  const lab = founded();
  lab.run({ kind: 'invite.create', invite: { id: 'agent', role: 'agent', seconds: 3_600 } });
  expect(lab.refusal(joining('agent', [machine('agent', 'pi-4'), machine('peer', 'pi-4')]))).toBe(
    'FORBIDDEN',
  );
  lab.time += 60_000;
  expect(lab.refusal(joining('i1', [machine('peer', 'pi-2')]))).toBe('FORBIDDEN');
  expect(lab.refusal(joining('agent', [machine('agent', 'pi-4')], { sealed: {} }))).toBeUndefined();
  expect(lab.state.security.invite('i1')).toBeUndefined();
});

test('nobody takes the name of another machine by accident', () => {
  const lab = founded();
  const thief = machine('peer', 'pi-1', { key: 'other', box: 'other box' });
  expect(lab.refusal(joining('i1', [thief]))).toBe('STALE');
  const { key } = machine('peer', 'pi-1');
  expect(lab.refusal(joining('i1', [{ ...thief, replaces: key }]))).toBeUndefined();
  expect(lab.state.security.credential('peer', 'pi-1')).toMatchObject({ key: 'other', box: 'other box' });
});

test('an authority is forgotten once every machine has a certificate of the next one', () => {
  const lab = founded();
  expect(lab.refusal(rotating(2, []))).toBe('STALE'); // not sealed for pi-1
  expect(lab.refusal(rotating(3, ['pi-1']))).toBe('STALE');
  expect(lab.refusal(rotating(2, ['pi-1']))).toBeUndefined();
  expect(lab.refusal(joining('i1', [machine('peer', 'pi-2')]))).toBe('STALE'); // lacks the second secret
  const names = (): readonly string[] | undefined =>
    lab.state.security.cluster?.authorities.map(({ fingerprint }) => fingerprint);
  expect(names()).toEqual(['a1', 'a2']);
  lab.run(renewing('peer', 'pi-1', 'a2'));
  expect(names()).toEqual(['a1', 'a2']);
  lab.run(renewing('agent', 'pi-1', 'a2'));
  expect(names()).toEqual(['a2']);
  expect(lab.state.security.cluster).toMatchObject({
    crosses: ['cross 2'],
    secrets: [{ generation: 1 }, { generation: 2 }],
  });
  lab.run({ kind: 'security.forget' });
  expect(lab.state.security.cluster?.secrets.map(({ generation }) => generation)).toEqual([2]);
});

test('a machine that is removed cannot renew its certificate, and opens no further secret', () => {
  const lab = founded();
  lab.run(joining('i1', [machine('peer', 'pi-2'), machine('agent', 'pi-2')]));
  lab.run({ kind: 'machine.remove', role: 'peer', name: 'pi-2' });
  expect(lab.refusal(renewing('peer', 'pi-2', 'a1'))).toBe('FORBIDDEN');
  expect(lab.state.security.cluster?.secrets[0]?.sealed).not.toHaveProperty('peer/pi-2');
  // An agent goes with its node, also if that never registered.
  lab.register('pi-1');
  lab.nodeState('pi-1', 'down');
  for (const name of ['pi-1', 'pi-2']) {
    expect(lab.run({ kind: 'node.delete', name })).toEqual({ kind: 'deleted' });
    expect(lab.refusal(renewing('agent', name, 'a1'))).toBe('FORBIDDEN');
  }
  expect(lab.refusal({ kind: 'node.delete', name: 'pi-2' })).toBe('NOT_FOUND');
});

test('while an open cluster is being locked, its machines get credentials until they use them', () => {
  const lab = new Lab();
  const waiting = { isWaiting: true } as const;
  const admitting = (one: JoinedMachine, sealed = { 1: 's' }): CommandBody => ({
    kind: 'machine.admit',
    machine: one,
    sealed,
  });
  const late = machine('peer', 'pi-2', waiting);
  expect(lab.refusal(admitting(late))).toBe('CONFLICT');
  lab.run({ ...founding, mode: 'converting', machines: [machine('peer', 'pi-1', waiting)] });
  expect(lab.refusal(admitting(late, {} as { 1: string }))).toBe('STALE'); // it could open nothing
  expect(lab.refusal(admitting(late))).toBeUndefined();
  expect(lab.state.security.cluster?.secrets[0]?.sealed).toHaveProperty('peer/pi-2');
  // It has lost its keys, and made others.
  expect(lab.refusal(admitting({ ...late, key: 'next' }))).toBeUndefined();
  expect(lab.refusal(renewing('peer', 'pi-2', 'a1'))).toBe('FORBIDDEN');
  expect(lab.refusal(admitting(late))).toBeUndefined();
  expect(lab.refusal(renewing('peer', 'pi-2', 'a1'))).toBeUndefined();
  expect(lab.state.security.credential('peer', 'pi-2')).not.toHaveProperty('isWaiting');
  expect(lab.refusal(admitting({ ...late, key: 'thief' }))).toBe('STALE');
  expect(lab.refusal(admitting(machine('agent', 'pi-2', waiting), {} as { 1: string }))).toBeUndefined();
  lab.run({ kind: 'security.lock' });
  expect(lab.refusal(admitting(machine('agent', 'pi-3', waiting)))).toBe('CONFLICT');
});

const by = (actor: string, operation: string): Origin => ({
  actor,
  operation,
  agent: '',
  from: '',
  method: 'POST',
  path: '/',
});

const tokensIn = (lab: Lab): readonly string[] =>
  [...lab.state.table('token').values()].map(({ metadata }) => metadata.name);

function rotate(lab: Lab, generation: number): string | undefined {
  const refusal = lab.refusal(rotating(generation, ['pi-1']));
  if (refusal === undefined)
    for (const role of ['peer', 'agent'] as const) lab.run(renewing(role, 'pi-1', `a${generation}`));
  return refusal;
}

test('a rotation that would end a valid token is refused', () => {
  const lab = founded();
  lab.run({ kind: 'token.create', name: 'old', role: 'readonly' });
  lab.run({ kind: 'token.create', name: 'expired', role: 'readonly', ttlSeconds: 1 });
  lab.time += 1_000;
  expect(rotate(lab, 2)).toBeUndefined();
  lab.run({ kind: 'token.create', name: 'new', role: 'admin' });
  for (let generation = 3; generation <= 8; generation += 1) expect(rotate(lab, generation)).toBeUndefined();
  expect(lab.run(rotating(9, ['pi-1']))).toMatchObject({
    code: 'CONFLICT',
    message: expect.stringMatching(/: old\.$/),
  });
  lab.run({ kind: 'token.delete', name: 'old' });
  expect(rotate(lab, 9)).toBeUndefined();
  expect(lab.state.security.cluster?.formerAuthorities).toHaveLength(7);
});

test('finishing a rotation drops former CAs, invitations, and earlier tokens except that of the caller', () => {
  const lab = founded();
  for (const name of ['ann', 'ci']) lab.run({ kind: 'token.create', name, role: 'admin' });
  rotate(lab, 2);
  lab.run({ kind: 'token.create', name: 'bob', role: 'admin' });
  expect(lab.state.security.cluster?.formerAuthorities).toEqual(['PEM 1']);
  lab.entry({ kind: 'security.forget' }, by('ann', '1'));
  expect(lab.state.security.cluster?.formerAuthorities).toBeUndefined();
  expect(lab.state.security.invite('i1')).toBeUndefined();
  expect(tokensIn(lab)).toEqual(['ann', 'bob']);
  lab.entry({ kind: 'security.forget' }, by('bob', '2'));
  expect(tokensIn(lab)).toEqual(['ann', 'bob']);
});

function removeMember(lab: Lab, name: string): void {
  const after = { voters: ['pi-1'], learners: [] };
  const members = { before: { ...after, learners: [name] }, after };
  const index = lab.state.appliedIndex + 1;
  const outcome = { code: 'OK', status: 200, members } as const;
  const payload = { kind: 'members', origin: by('ann', String(index)), outcome } as const;
  lab.state.apply({ index, term: 1, time: lab.time, payload });
}

test('the tokens of a machine end when its peer is removed or replaced, but not when a restore drops it', () => {
  const lab = founded();
  for (const name of ['pi-1', 'pi-2', 'pi-3'])
    lab.run({ kind: 'token.create', name: `root-${name}`, role: 'admin', machine: name });
  lab.run({ kind: 'token.create', name: 'laptop-pi-2', role: 'admin' });
  removeMember(lab, 'pi-2');
  expect(tokensIn(lab)).toEqual(['laptop-pi-2', 'root-pi-1', 'root-pi-3']);
  const replacement = machine('peer', 'pi-1', { key: 'new key', replaces: 'key of peer pi-1' });
  const next = { id: 'i2', role: 'peer', seconds: 60 } as const;
  lab.run(joining('i1', [replacement], { next }));
  expect(tokensIn(lab)).toEqual(['laptop-pi-2', 'root-pi-3']);
  lab.run(joining('i2', [machine('peer', 'pi-3')]));
  lab.run(joining('i2', [machine('peer', 'pi-3')]));
  expect(lab.run({ kind: 'machine.remove', role: 'peer', name: 'pi-3' })).toEqual({ kind: 'done' });
  expect(tokensIn(lab)).toEqual(['laptop-pi-2', 'root-pi-3']);
  expect(lab.state.hash()).toBe(hashOfRows(rowsOf(lab.state)));
});
