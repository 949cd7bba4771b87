// The form in which a row has the reason of a refusal,.

import { expect, test } from 'vitest';
import { type Reason, renderReason, toStoredReason } from '../../src/model/refusals/reason.ts';

const store = (reason: Reason) => toStoredReason(reason, 1_024);
const unknown = 'The request was refused for a reason that this version of orion does not know.';

test('a reason that fits is stored as it is', () => {
  const reason: Reason = ['in-use', 'Secret', 'db', ['objects', 'Service', 12, 'api', 'web']];
  expect(store(reason)).toEqual(reason);
  expect(renderReason(reason)).toBe(
    'The secret "db" is used by the services "api", "web" and 10 more: remove it there first.',
  );
});

test('the text of a detail is not stored', () => {
  expect(store(['app-not-moved', 'shop', ['detail', 'pi-1 is full']])).toEqual([
    'app-not-moved',
    'shop',
    ['detail-omitted'],
  ]);
});

test('a long string is cut, and the other arguments stay', () => {
  const stored = store(['label-from-agent', 'pi-1', 'x'.repeat(5_000), 'on']);
  expect(stored).toEqual(['label-from-agent', 'pi-1', `${'x'.repeat(512)}…`, 'on']);
});

test('a long list is cut, and its text counts the rest', () => {
  const names = Array.from({ length: 1_000 }, (_, at) => `token-${at}`.padEnd(63, 'x'));
  const stored = store(['tokens-too-old', 7, names.length, ...names]);
  expect(stored).toEqual(['tokens-too-old', 7, 1_000, ...names.slice(0, 14)]);
  expect(renderReason(stored)).toMatch(/x and 986 more\.$/);
});

test('a reason that cannot be made to fit is not stored', () => {
  let reason: Reason = ['has-devices'];
  for (let depth = 0; depth < 100; depth += 1) reason = ['may-be-base-image', reason];
  expect(store(reason)).toBeUndefined();
  expect(renderReason(undefined)).toBe(unknown);
});

test('a reason of a later release gets a generic sentence, also if it is nested', () => {
  expect(renderReason(['from-the-future', 1])).toBe(unknown);
  expect(renderReason(['constructor'])).toBe(unknown);
  expect(renderReason(['app-not-moved', 'shop', ['from-the-future']])).toBe(unknown);
});

test('a row with an argument that was undefined still renders', () => {
  const row = JSON.parse(JSON.stringify(['not-found', 'Service', undefined]));
  expect(renderReason(row)).toBe('There is no Service "null".');
});
