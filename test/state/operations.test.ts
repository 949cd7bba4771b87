// What is remembered of users' writes, and what one hears that comes again.

import { describe, expect, test } from 'vitest';
import type { CommandBody, EntryResult, Origin } from '../../src/model/command.ts';
import { decodeRow, encodeRow } from '../../src/server/state/row-codec.ts';
import { State } from '../../src/server/state/state.ts';
import { applying, contentOf, hashOfRows, Lab, rowsOf } from './lab.ts';

function originOf(operation: string, more: Partial<Origin> = {}): Origin {
  return { actor: 'anonymous', method: 'PUT', path: '/p', from: '::1', agent: 'test', operation, ...more };
}

const put = (data: string): CommandBody => ({ kind: 'setting.put', name: 'motd', data });

/** Applies a user's command. */
function write(lab: Lab, body: CommandBody, origin: Origin): EntryResult | undefined {
  return lab.entry(body, origin).result;
}

/** The window of changes begins anew behind an entry that changes more than it tells of. */
function forgetChanges(lab: Lab): void {
  for (const letter of ['x', 'y']) {
    const texts = Array.from({ length: 9 }, (_, i) => [`TEXT_${i}`, letter.repeat(100_000)] as const);
    const env = Object.fromEntries(texts);
    expect(lab.run(applying('large', { a: { env }, b: { env }, c: { env } })).kind).toBe('applied');
  }
  expect(lab.state.windowStart).toBe(lab.state.appliedIndex);
}

describe('a write that comes again', () => {
  test('is done once, and answered as the first was, whatever others have written since', () => {
    const lab = new Lab();
    const first = write(lab, put('one'), originOf('a'));
    const index = lab.state.appliedIndex;
    expect(first).toMatchObject({ kind: 'object', created: true, object: { spec: { data: 'one' } } });
    const again = { kind: 'repeated', index, result: first };
    lab.run(put('two'));
    expect(write(lab, put('one'), originOf('a'))).toEqual(again);
    lab.run({ kind: 'setting.delete', name: 'motd' });
    expect(write(lab, put('one'), originOf('a'))).toEqual(again);
    lab.run(put('another of that name'));
    const before = lab.state.hash();
    expect(write(lab, put('one'), originOf('a'))).toEqual(again);
    expect(lab.state.hash()).toBe(before);
    expect(lab.state.settings.get('motd')?.spec.data).toBe('another of that name');
  });

  test('is answered the same by a peer that loaded the state', () => {
    const lab = new Lab();
    const first = write(lab, put('one'), originOf('a'));
    lab.run(put('two'));
    const { state } = lab;
    const loaded = new State({
      applied: state.appliedIndex,
      clusterId: state.clusterId,
      rows: rowsOf(state),
      hash: state.hash(),
    });
    expect(write(new Lab(loaded), put('one'), originOf('a'))).toMatchObject({ result: first });
  });

  test('hears of a service as its write left it, though its status has changed since', () => {
    const lab = new Lab();
    lab.run(applying('shop', { web: {} }));
    const scale = { kind: 'service.scale', name: 'web', replicas: 2 } as const;
    const first = write(lab, scale, originOf('a'));
    lab.run({ ...scale, replicas: 5 });
    expect(write(lab, scale, originOf('a'))).toMatchObject({ result: first });
  });

  test('answers with the version that it left, not with its own index, where it changed nothing', () => {
    const lab = new Lab();
    lab.run(put('one'));
    const version = String(lab.state.appliedIndex);
    const unchanged = { created: false, object: { metadata: { resourceVersion: version } } };
    expect(write(lab, put('one'), originOf('a'))).toMatchObject(unchanged);
    expect(write(lab, put('one'), originOf('a'))).toMatchObject({ result: unchanged });
    lab.run(put('two'));
    expect(write(lab, put('one'), originOf('a'))).toMatchObject({ result: unchanged });
  });

  test.each<[string, CommandBody, object]>([
    ['a deletion', { kind: 'setting.delete', name: 'there' }, { kind: 'deleted' }],
    [
      'manifests',
      applying('shop', { web: {} }),
      { kind: 'applied', changes: [{ kind: 'Service', name: 'web', action: 'created' }] },
    ],
    [
      'a refusal',
      { kind: 'setting.put', name: 'there', data: 'x', ifMatch: '1' },
      { kind: 'refused', code: 'PRECONDITION_FAILED' },
    ],
  ])('hears the same of %s', (_, body, expected) => {
    const lab = new Lab();
    lab.run({ kind: 'setting.put', name: 'there', data: 'a' });
    expect(write(lab, body, originOf('a'))).toMatchObject(expected);
    const index = lab.state.appliedIndex;
    lab.run({ kind: 'setting.put', name: 'there', data: 'b' });
    expect(write(lab, body, originOf('a'))).toMatchObject({ kind: 'repeated', index, result: expected });
  });

  test('hears of the object as it is, under its own version, once what it left is forgotten', () => {
    const lab = new Lab();
    write(lab, put('one'), originOf('a'));
    const index = lab.state.appliedIndex;
    lab.run(put('two'));
    forgetChanges(lab);
    const now = lab.state.settings.get('motd');
    expect(write(lab, put('one'), originOf('a'))).toEqual({
      kind: 'repeated',
      index,
      result: { kind: 'object', created: true, object: now },
    });
    lab.run({ kind: 'setting.delete', name: 'motd' });
    const gone = { kind: 'refused', code: 'NOT_FOUND', message: expect.stringContaining(`version ${index}`) };
    expect(write(lab, put('one'), originOf('a'))).toMatchObject({ kind: 'repeated', result: gone });
    lab.run(put('another of that name'));
    expect(write(lab, put('one'), originOf('a'))).toMatchObject({ kind: 'repeated', result: gone });
  });

  test('is refused when it is another request, and changes nothing', () => {
    const lab = new Lab();
    write(lab, put('one'), originOf('a', { bodyDigest: 'x' }));
    const before = lab.state.hash();
    for (const bodyDigest of ['y', undefined]) {
      const answer = write(lab, put('two'), originOf('a', { bodyDigest }));
      expect(answer).toMatchObject({ kind: 'refused', code: 'IDEMPOTENCY_MISMATCH' });
    }
    expect(lab.state.hash()).toBe(before);
  });
});

describe('the message of a refusal', () => {
  const absent: CommandBody = { kind: 'service.delete', name: 'absent' };

  function restart({ state }: Lab): Lab {
    const { appliedIndex: applied, clusterId } = state;
    const rows = new Map([...rowsOf(state)].map(([key, row]) => [key, decodeRow(encodeRow(row))]));
    return new Lab(new State({ applied, clusterId, rows, hash: state.hash() }));
  }

  test('is not stored, and a retry gets it from the stored reason, also after a restart', () => {
    const lab = new Lab();
    const first = write(lab, absent, originOf('a'));
    const again = { kind: 'repeated', index: lab.state.appliedIndex, result: first };
    const message = 'There is no Service "absent".';
    expect(first).toEqual({ kind: 'refused', code: 'NOT_FOUND', message, issues: [] });
    expect(lab.state.operation('a')).not.toHaveProperty('message');
    expect(restart(lab).state.operation('a')?.reason).toEqual(['not-found', 'Service', 'absent']);
    lab.run(applying('shop', { absent: {} }));
    expect(write(lab, absent, originOf('a'))).toEqual(again);
    expect(write(restart(lab), absent, originOf('a'))).toEqual(again);
  });
});

describe('the rows of operations', () => {
  test('tell who wrote what, when and how that ended', () => {
    const lab = new Lab();
    write(lab, put('one'), originOf('a', { bodyDigest: 'x' }));
    const { appliedIndex } = lab.state;
    expect(lab.state.operation('a')).toEqual({
      kind: 'Operation',
      id: 'a',
      index: appliedIndex,
      time: new Date(lab.time).toISOString(),
      actor: 'anonymous',
      method: 'PUT',
      path: '/p',
      from: '::1',
      agent: 'test',
      bodyDigest: 'x',
      code: 'OK',
      status: 201,
      object: {
        kind: 'Setting',
        name: 'motd',
        uid: lab.state.settings.get('motd')?.metadata.uid,
        resourceVersion: String(appliedIndex),
      },
    });
    write(lab, { kind: 'service.delete', name: 'absent' }, originOf('b'));
    const reason = ['not-found', 'Service', 'absent'];
    expect(lab.state.operation('b')).toMatchObject({ code: 'NOT_FOUND', status: 404, reason });
  });

  test('are no changes of objects, and none is made for what no user asked', () => {
    const lab = new Lab();
    lab.run(put('one'));
    expect(lab.state.operationsBefore(Number.POSITIVE_INFINITY, 9)).toEqual([]);
    expect(lab.entry({ kind: 'setting.delete', name: 'absent' }, originOf('a')).changes).toEqual([]);
  });

  test('come back with the state, and answer there', () => {
    const lab = new Lab();
    write(lab, put('one'), originOf('a'));
    const { state } = lab;
    const loaded = new State({
      applied: state.appliedIndex,
      clusterId: state.clusterId,
      rows: rowsOf(state),
      hash: state.hash(),
    });
    expect(contentOf(loaded)).toEqual(contentOf(state));
    expect(write(new Lab(loaded), put('one'), originOf('a'))).toMatchObject({ kind: 'repeated' });
  });
});

describe('a change of members', () => {
  const members = {
    before: { learners: [], voters: ['a', 'b'] },
    after: { learners: [], voters: ['b'] },
  } as const;
  const entry = (state: State, operation: string): void => {
    const origin = originOf(operation, { method: 'DELETE', path: '/api/cluster/peers/a' });
    const payload = { kind: 'members', origin, outcome: { code: 'OK', status: 200, members } } as const;
    const { result, changes } = state.apply({ index: state.appliedIndex + 1, term: 1, time: 7, payload });
    expect([result, changes]).toEqual([undefined, []]);
  };

  test('is an operation that says who the members were and are; the same one comes once', () => {
    const { state } = new Lab();
    entry(state, 'a');
    const index = state.appliedIndex;
    entry(state, 'a');
    entry(state, 'b');
    expect(state.operation('a')).toMatchObject({ index, method: 'DELETE', code: 'OK', status: 200, members });
    expect(state.operationCountBefore(Number.POSITIVE_INFINITY)).toBe(2);
    expect(state.hash()).toBe(hashOfRows(rowsOf(state)));
  });

  test('and a transfer of leadership says who led', () => {
    const lab = new Lab();
    const moved = { kind: 'leadership.moved', before: 'a', after: 'b' } as const;
    expect(write(lab, moved, originOf('t', { method: 'POST' }))).toEqual({ kind: 'done' });
    expect(lab.state.operation('t')).toMatchObject({ status: 200, leader: { before: 'a', after: 'b' } });
  });
});
