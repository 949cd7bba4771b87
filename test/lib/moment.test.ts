import { expect, test } from 'vitest';
import { parseMoment, withZone } from '../../src/lib/moment.ts';

const now = new Date(2026, 0, 31, 12, 0, 0);

test.each([
  ['14:30', new Date(2026, 0, 31, 14, 30)],
  ['2026-01-30', new Date(2026, 0, 30)],
  ['2026-01-30 14:30:05', new Date(2026, 0, 30, 14, 30, 5)],
  ['2026-01-30T14:30Z', new Date(Date.UTC(2026, 0, 30, 14, 30))],
  ['90s', new Date(2026, 0, 31, 11, 58, 30)],
  ['2d', new Date(now.getTime() - 2 * 86_400_000)],
])('%s is understood on the command line', (text, time) => {
  expect(new Date(parseMoment(withZone(text, now), 'since', now.getTime()))).toEqual(time);
});

test.each(['', 'yesterday', '25:00', '2026-13-01', '10', '10 m', '-5m'])('"%s" is no time', (text) => {
  expect(() => parseMoment(withZone(text, now), 'since', now.getTime())).toThrow('"since" must be an age');
});
