import { expect, test } from 'vitest';
import type { CommandBody } from '../../src/model/command.ts';
import { contentsOf } from '../../src/server/state/contents.ts';
import { stateLimits } from '../../src/server/state/limits.ts';
import { Lab, rowsOf } from './lab.ts';

const end = (n: number, endsMs = Number.MAX_SAFE_INTEGER): CommandBody => ({
  kind: 'session.end',
  token: 'ann',
  session: { id: `s${n}`, startedMs: n, endsMs },
});

function withToken(): Lab {
  const lab = new Lab();
  lab.run({ kind: 'token.create', name: 'ann', role: 'admin' });
  return lab;
}

test('a session ends once, and its record is stored until its token is revoked', () => {
  const lab = withToken();
  expect(lab.run(end(1))).toEqual({ kind: 'done' });
  expect([lab.refusal(end(1)), lab.refusal(end(2, 0))]).toEqual(['CONFLICT', 'CONFLICT']);
  expect(contentsOf(rowsOf(lab.state).values()).security.endedSessions('ann')?.sessions).toHaveLength(1);
  lab.run({ kind: 'token.delete', name: 'ann' });
  expect(lab.refusal(end(3))).toBe('CONFLICT');
  expect(lab.state.security.endedSessions('ann')).toBeUndefined();
});

test('the record is bounded, and a session that falls out of it stays ended', () => {
  const lab = withToken();
  for (let n = 1; n <= stateLimits.endedSessionsMax + 2; n += 1)
    expect(lab.run(end(n))).toEqual({ kind: 'done' });
  expect(lab.state.security.endedSessions('ann')?.sessions).toHaveLength(stateLimits.endedSessionsMax);
  expect([lab.refusal(end(1)), lab.refusal(end(2))]).toEqual(['CONFLICT', 'CONFLICT']);
});
