// Each check accepts a correct history, and finds each kind of violation in a history that differs from it by little.

import { expect, test } from 'vitest';
import {
  type Attempt,
  type Entry,
  type EntryOf,
  type History,
  longestGapMs,
  type Outcome,
} from '../history.ts';
import { type CheckName, checks, judge } from './checks.ts';

const alertMessage = {
  kind: 'message' as const,
  id: '1',
  alert: 'a',
  subject: '',
  summary: '',
  affected: [],
};
const bounds = { outageMs: 1_000, recoveryMs: 1_000 };
const at = (beginMs: number, outcome: Outcome = 'ok'): Attempt => ({
  url: 'peer',
  beginMs,
  endMs: beginMs + 1,
  outcome,
});
const add = (key: string, attempt: Attempt, version?: number): Entry => ({
  kind: 'add',
  ...attempt,
  key,
  version,
});
const put = (value: string, attempt: Attempt, version?: number): Entry => ({
  kind: 'register',
  ...attempt,
  key: 'k',
  call: { kind: 'put', condition: { kind: 'none' }, value, version },
});
const read = (value: string, attempt: Attempt, version: number): Entry => ({
  kind: 'register',
  ...attempt,
  key: 'k',
  call: { kind: 'read', seen: { value, version } },
});
const repeat = (value: 'first' | 'second', status: number, version: number): Entry => ({
  kind: 'repeat',
  ...at(0),
  key: 'r',
  value,
  status,
  version,
});
const bookmark = (watcher: string, version: number): Entry => ({ kind: 'bookmark', watcher, version });
const change = (watcher: string, version: number, writes: string): Entry => ({
  kind: 'change',
  watcher,
  version,
  writes,
  digest: writes,
});
const take = (message: string, beginMs: number, attempts: number): Entry => ({
  kind: 'take',
  ...at(beginMs),
  message,
  attempts,
});
const state = (index: number, hash: string): Entry => ({
  kind: 'state',
  peer: 'p',
  source: 'disk',
  index,
  hash,
});
const exit = (status: string, lastLine = ''): Entry => ({
  kind: 'exit',
  atMs: 0,
  program: 'p',
  status,
  lastLine,
});
const fault = (endMs: number, isTolerable: boolean): Entry => ({
  kind: 'fault',
  name: 'f',
  target: '',
  beginMs: 0,
  endMs,
  isTolerable,
});
const singleton = (beginMs: number, endMs: number): Entry => ({
  kind: 'singleton',
  process: 'p',
  beginMs,
  endMs,
});
const settings = (items: EntryOf<'settings'>['items'] = {}): Entry => ({
  kind: 'settings',
  peer: 'p',
  items: {
    a: { value: 'a', version: 1, generation: 1 },
    r: { value: 'second', version: 21, generation: 2 },
    ...items,
  },
});
const spec = { version: 'v2', replicas: 1 };
const services = (fields: Partial<EntryOf<'services'>> = {}): Entry => ({
  kind: 'services',
  stored: spec,
  processes: ['web v2', 'singleton'],
  answers: ['v2'],
  ...fields,
});

const correct: History = [
  { kind: 'cause', alert: 'a', beginMs: 0, healedMs: 1, endMs: 2 },
  { ...alertMessage, state: 'firing', atMs: 1 },
  { ...alertMessage, state: 'resolved', atMs: 2 },
  { kind: 'address', expects: 'stays', node: 'node-1', beginMs: 0, healedMs: 1, endMs: 2 },
  add('a', at(800), 1),
  add('unknown', at(1_500, 'unknown')),
  add('refused', at(1_500, 'refused')),
  put('late', at(0, 'unknown')),
  put('x', at(10), 10),
  read('late', at(20), 11),
  repeat('first', 201, 20),
  repeat('second', 200, 21),
  repeat('first', 201, 20),
  settings(),
  { kind: 'audit', isComplete: true, writes: { r: 2 } },
  bookmark('w', 0),
  change('w', 1, 'a=a'),
  bookmark('w', 1),
  bookmark('w', 5),
  { kind: 'push', ...at(0), message: 'm' },
  { kind: 'push', ...at(0, 'unknown'), message: 'unknown' },
  { kind: 'push', ...at(0, 'refused'), message: 'refused' },
  take('m', 10, 1),
  take('m', 20, 2),
  { kind: 'ack', ...at(30), message: 'm' },
  { kind: 'push', ...at(0), endMs: 50, message: 'slow' },
  take('slow', 10, 1),
  { kind: 'ack', ...at(20), message: 'slow' },
  { kind: 'writer', process: 'a/1', found: { rows: 0, last: '' }, rows: 9, beginMs: 0, endMs: 1 },
  { kind: 'drained' },
  { kind: 'apply', ...at(0), spec },
  services(),
  { kind: 'execution', token: 't' },
  { kind: 'result', token: 't', state: 'succeeded' },
  { kind: 'result', token: 'u', state: 'unknown' },
  singleton(0, 9_000),
  singleton(8_800, 20_000),
  state(5, 'a'),
  state(5, 'a'),
  state(6, 'b'),
  { kind: 'role', atMs: 0, peer: 'p', role: 'leader', term: 1 },
  exit('exit code 7'),
  fault(1_600, true),
  fault(9_000, false),
  { kind: 'recovery', name: 'f', beginMs: 0, endMs: 1 },
];

test('a correct history passes every check', () => {
  expect(judge(correct, bounds)).toEqual(Object.keys(checks).map((check) => ({ check, violations: [] })));
});

test('a check without evidence does not pass', () => {
  expect(judge([], bounds)).toEqual([]);
});

test('a required check fails when none of its operations succeeded', () => {
  expect(judge([put('x', at(0, 'unknown'))], bounds, ['linearizability'])).toEqual([
    { check: 'linearizability', violations: [expect.stringContaining('nothing to verify')] },
  ]);
});

test.each<[CheckName, string, ...Entry[]]>([
  ['linearizability', 'a stale read', read('x', at(30), 10)],
  ['durability', 'a lost write', add('b', at(0), 30)],
  ['durability', 'another version on one peer', settings({ a: { value: 'a', version: 2, generation: 1 } })],
  [
    'durability',
    'a refused write that took effect',
    settings({ refused: { value: 'refused', version: 2, generation: 1 } }),
  ],
  ['idempotency', 'another answer to a repetition', repeat('first', 200, 22)],
  [
    'idempotency',
    'a write that took effect twice',
    settings({ r: { value: 'second', version: 21, generation: 4 } }),
  ],
  ['idempotency', 'a surplus record in the audit', { kind: 'audit', isComplete: false, writes: { r: 3 } }],
  ['idempotency', 'a missing record in the audit', { kind: 'audit', isComplete: true, writes: { r: 1 } }],
  ['watches', 'a write that no watcher heard', bookmark('w', 10)],
  ['watches', 'a change that only one watcher heard', bookmark('v', 2), change('v', 3, 'b=b')],
  ['watches', 'a duplicate', change('w', 10, 'k=x'), change('w', 10, 'k=x')],
  ['watches', 'a step back', bookmark('w', 4)],
  ['watches', 'watchers that disagree', bookmark('v', 0), change('v', 1, 'a=b')],
  ['watches', 'a wrong value', change('w', 10, 'k=y')],
  ['queues', 'a lost message', { kind: 'push', ...at(0), message: 'n' }, take('n', 10, 1)],
  ['queues', 'a refused message that is delivered', take('refused', 10, 1)],
  ['queues', 'one delivery to two consumers', take('m', 20, 2)],
  ['queues', 'a deleted message that returns', take('m', 40, 3)],
  ['queues', 'a deleted message that its slow push adds again', take('slow', 40, 1)],
  ['spec', 'a lost apply', services({ stored: { version: 'v1', replicas: 1 } })],
  ['spec', 'a surplus process', services({ processes: ['singleton', 'web v2', 'web v2'] })],
  ['spec', 'an old process', services({ processes: ['singleton', 'web v1'] })],
  ['spec', 'an outdated proxy', services({ answers: ['v2', 'v1'] })],
  ['once', 'a second execution', { kind: 'execution', token: 't' }],
  ['once', 'a success without an execution', { kind: 'result', token: 'v', state: 'succeeded' }],
  ['once', 'two singletons', singleton(15_000, 30_000)],
  ['states', 'different hashes', state(5, 'c')],
  ['states', 'an alarm', { kind: 'alarm', atMs: 0, peer: 'p', alarms: ['state-differs'] }],
  ['answers', 'an internal error', { kind: 'surprise', atMs: 0, text: '500' }],
  ['crashes', 'an assertion', { kind: 'log', file: 'p.log', line: 'broken invariant' }],
  ['crashes', 'an exit', exit('exit code 1')],
  ['crashes', 'a kill from outside', exit('SIGKILL')],
  ['availability', 'an outage despite a majority', fault(2_000, true)],
  [
    'recovery',
    'a cluster that stays unhealthy',
    { kind: 'recovery', name: 'f', beginMs: 0, endMs: 1, problem: 'no leader' },
  ],
  ['recovery', 'a run that ends early', { kind: 'aborted', atMs: 0, text: 'interrupted' }],
])('%s finds %s', (check, _violation, ...entries) => {
  const failed = judge([...correct, ...entries], bounds).filter(({ violations }) => violations.length > 0);
  expect(failed.map((verdict) => verdict.check)).toEqual([check]);
});

test('the time without writes includes both ends of a span, and ignores failed writes', () => {
  const span = { beginMs: 100, endMs: 200 };
  expect(longestGapMs([at(0), at(149, 'unknown'), at(300)], span)).toBe(100);
  expect(longestGapMs([at(169)], span)).toBe(70);
  expect(longestGapMs([at(119)], span)).toBe(80);
  expect(longestGapMs([at(169), at(109)], span)).toBe(60);
});
