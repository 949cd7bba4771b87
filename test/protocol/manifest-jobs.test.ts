// Jobs in manifests, and the ticks of their schedules.

import { expect, test } from 'vitest';
import { isOrionError } from '../../src/lib/errors.ts';
import { lastTicksBetween, ticksBetween } from '../../src/model/jobs/schedule.ts';
import { renderManifests } from '../../src/model/manifest/manifest.ts';
import { objectSchemas } from '../../src/model/objects.ts';
import { parseManifests } from './file-schema.ts';
import { jobsText } from './job-manifests.ts';

const parsed = (fields: object) => parseManifests(jobsText({ a: fields }), 'json');

function issuesOf(fields: object): string {
  try {
    parsed(fields);
    return 'none';
  } catch (error) {
    if (!isOrionError(error, 'INVALID')) throw error;
    return error.issues.map(({ path, message }) => `${path}: ${message}`).join('\n');
  }
}

test('short forms are stored in the long form, which parses to itself', () => {
  const manifests = parsed({
    schedule: '@daily',
    after: 'b',
    retries: '2',
    env: ['KEY=${secrets.key}'],
    resources: { cpu: '500m' },
    keep: null,
  });
  const spec = objectSchemas.Job.shape.spec.parse(manifests[0]?.jobs?.[0]?.spec);
  expect(spec).toMatchObject({
    schedule: ['@daily'],
    after: ['b'],
    retries: 2,
    secrets: { env: { KEY: '${secrets.key}' } },
    resources: { cpu: 0.5 },
  });
  expect(parseManifests(renderManifests(manifests), 'json')).toEqual(manifests);
});

test('defaults are not stored', () => {
  const defaults = {
    timeZone: 'UTC',
    overlap: 'forbid',
    retries: 0,
    parallel: 1,
    keep: 10,
    after: [],
    triggers: [],
  };
  expect(parsed({ schedule: '@daily', ...defaults })).toEqual(parsed({ schedule: '@daily' }));
  expect(parsed({ overlap: 'allow', onIsolation: 'keep' })).toEqual(parsed({}));
});

test('a job with a queue keeps retries: 0, which differs from the retries of a message', () => {
  const triggers = [{ queue: 'mail' }];
  expect(parsed({ triggers, retries: 0 })).not.toEqual(parsed({ triggers }));
});

test('a rare date is a valid schedule', () => {
  expect(issuesOf({ schedule: '0 0 29 2 +MON' })).toBe('none');
});

test.each([
  ['0/5 * * * *', { schedule: ['*/5 * * * *'] }],
  [
    '10/20 5/15,7 1/6 2/10 FEB/3 Monday/2',
    { schedule: ['10-59/20 5-59/15,7 1-23/6 2-31/10 FEB-12/3 MON-6/2'] },
  ],
  ['0 9 * january,May Monday-friday', { schedule: ['0 9 * JAN,May MON-FRI'] }],
  ['CRON_TZ=Europe/Berlin 0 3 * * *', { schedule: ['0 3 * * *'], timeZone: 'Europe/Berlin' }],
  ['TZ=UTC @daily', { schedule: ['@daily'] }],
])('%s is stored in a form that every release reads', (schedule, fields) => {
  expect(parsed({ schedule })).toEqual(parsed(fields));
  expect(parsed({ schedule })[0]?.jobs?.[0]?.spec).toMatchObject(fields);
});

test.each([
  ['@every 90m', 90 * 60],
  ['@every 7h', 7 * 3_600],
  ['@every 1d1m30s', 86_490],
])('%s keeps its distance across midnight and the start of summer time', (expression, seconds) => {
  const spec = { schedule: [expression], timeZone: 'Europe/Berlin' };
  const interval = { fromMs: Date.parse('2026-03-27'), toMs: Date.parse('2026-03-31') };
  const ticks = ticksBetween(spec, interval, 100);
  expect(new Set(ticks.slice(1).map((tick, at) => tick - (ticks[at] ?? 0)))).toEqual(
    new Set([seconds * 1_000]),
  );
  expect(lastTicksBetween(spec, interval, 100)).toEqual(ticks);
});

test('day and weekday each suffice, unless the weekday has a +', () => {
  const january = { fromMs: Date.parse('2026-01-01'), toMs: Date.parse('2026-01-14') };
  const days = (expression: string): number[] =>
    ticksBetween({ schedule: [expression] }, january, 9).map((tick) => new Date(tick).getUTCDate());
  expect([days('0 0 2,5 * MON'), days('0 0 2,5 * +MON')]).toEqual([[2, 5, 12], [5]]);
});

test.each([
  [{ schedule: '61 * * * *' }, '.schedule: Invalid value for minute: 61; write'],
  [{ schedule: ['@daily', '* * *'] }, '.schedule[1]: write [SECOND] MINUTE'],
  [{ schedule: '@every 500ms' }, '.schedule: write an interval'],
  [{ schedule: '@every 0m' }, '.schedule: write an interval'],
  [{ schedule: 'TZ=Mars/Olympus @daily' }, '.schedule: unknown time zone'],
  [{ schedule: 'TZ=Asia/Tokyo @daily', timeZone: 'UTC' }, '.schedule: a job has one time zone'],
  [{ schedule: ['TZ=Asia/Tokyo @daily', '@weekly'] }, '.schedule: a job has one time zone'],
  [{ schedule: '@reboot' }, '.schedule: write'],
  [{ schedule: '2030-01-01T00:00:00' }, '.schedule: write'],
  [{ schedule: '0 0 31 2 *' }, '.schedule: this date never comes'],
  [{ schedule: '@daily', timeZone: 'Mars/Olympus' }, '.timeZone: unknown time zone'],
  [{ startWithinSeconds: 5 }, '.startWithinSeconds: it applies to a schedule'],
  [{ cron: '@daily' }, '.cron: unknown key; did you mean schedule?'],
  [{ replicas: 2 }, '.replicas: unknown key'],
  [{ runtime: 'static' }, '.runtime: a static site never ends'],
  [{ name: 'a'.repeat(53) }, '.name: at most 52 characters'],
  [{ parallel: 100, retries: 4 }, ': parallel × (retries + 1) is at most 400'],
  [{ env: { ORION_TICK: '1' } }, '.env.ORION_TICK: orion sets this variable'],
  [{ build: 'make' }, '.build: only files from `source` are built'],
])('%j is refused', (fields, issue) => {
  expect(issuesOf(fields)).toContain(`spec.jobs[0]${issue}`);
});

test.each([
  [
    'a time that summer time skips fires at the change',
    ['30 2 * * *'],
    '03-28T12:00',
    ['03-29T01:00', '03-30T00:30'],
  ],
  ['a time that comes twice fires once', ['30 2 * * *'], '10-24T12:00', ['10-25T00:30', '10-26T01:30']],
  ['a skipped time of a list fires, too', ['0 2,14 * * *'], '03-28T14:00', ['03-29T01:00', '03-29T12:00']],
  ['a repeated time of a list fires once', ['0 2,14 * * *'], '10-24T13:00', ['10-25T00:00', '10-25T13:00']],
  [
    'an hourly job fires in both of these hours',
    ['@hourly'],
    '10-24T23:00',
    ['10-25T00:00', '10-25T01:00', '10-25T02:00'],
  ],
  [
    'expressions that name the same time make one tick',
    ['@daily', '0 0,12 * * *'],
    '01-01T12:00',
    ['01-01T23:00', '01-02T11:00'],
  ],
])('in Berlin, %s', (_, schedule, from, expected) => {
  const ticks = expected.map((time) => Date.parse(`2026-${time}Z`));
  const interval = { fromMs: Date.parse(`2026-${from}Z`), toMs: Math.max(...ticks) };
  const spec = { schedule, timeZone: 'Europe/Berlin' };
  expect(ticksBetween(spec, interval, 10)).toEqual(ticks);
  expect(lastTicksBetween(spec, interval, 10)).toEqual(ticks);
  expect(lastTicksBetween(spec, { ...interval, toMs: interval.toMs - 1 }, 1)).toEqual(ticks.slice(-2, -1));
});
