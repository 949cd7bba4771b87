// The time zone of a schedule that names none.

import { expect, test } from 'vitest';
import { scheduleStateOf } from '../../src/features/volume-backups/schedules.ts';
import { present } from '../../src/lib/assert.ts';
import { randomId } from '../../src/lib/hash.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { oldestLevel, supportedLevel } from '../../src/model/level.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { planTicks } from '../../src/server/control/jobs/ticks.ts';
import { HintWorld } from '../control/hint-world.ts';
import { Lab, newState } from './lab.ts';

function write(lab: Lab, timeZone: string | undefined, body: CommandBody): unknown {
  const origin = {
    actor: 'ann',
    agent: '',
    from: '',
    method: 'POST',
    path: '/',
    operation: randomId(),
    timeZone,
  };
  const { result } = lab.entry(body, origin);
  expect(result).not.toMatchObject({ kind: 'refused' });
  return result;
}

function applying(schedule: string, names = ['a']): CommandBody {
  const spec = {
    services: names.map((name) => ({ name, image: 'app:1', update: { mode: 'auto', schedule } })),
    jobs: names.map((name) => ({ name: `${name}-job`, image: 'app:1', schedule })),
  };
  const text = JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'shop' }, spec });
  return { kind: 'manifest.apply', manifests: parseManifests(text, 'json'), prune: false };
}

/** The zone of the updates of a service, and the hour in UTC at which its job runs. */
function timesOf(lab: Lab, name: string): readonly unknown[] {
  const job = present(lab.state.table('job').get(`${name}-job`), 'it exists');
  const { command } = planTicks(job, lab.time);
  return [lab.service(name).status.timeZones?.['update'], new Date(command?.nextTick ?? '').getUTCHours()];
}

test('a schedule keeps the zone of its first author, and passes it to the rest of its manifest', () => {
  const lab = new Lab();
  write(lab, 'Asia/Tokyo', applying('0 12 * * *'));
  expect(write(lab, 'Europe/Oslo', applying('0 12 * * *'))).toMatchObject({
    changes: [{ action: 'unchanged' }, { action: 'unchanged' }],
  });
  write(lab, undefined, applying('0 13 * * *'));
  write(lab, 'Europe/Oslo', applying('0 13 * * *', ['a', 'b']));
  for (const name of ['a', 'b']) expect(timesOf(lab, name)).toEqual(['Asia/Tokyo', 4]);
  write(lab, 'Asia/Tokyo', applying('CRON_TZ=Asia/Dubai 0 13 * * *'));
  expect(timesOf(lab, 'a')).toEqual([undefined, 9]);
});

test('a schedule of the previous release stays in UTC, and so does one in an unknown zone', () => {
  const lab = new Lab(newState(), oldestLevel);
  write(lab, 'Asia/Tokyo', applying('0 12 * * *'));
  lab.raiseLevel(supportedLevel);
  write(lab, 'Asia/Tokyo', applying('0 12 * * *', ['a', 'b']));
  for (const name of ['a', 'b']) expect(timesOf(lab, name)).toEqual([undefined, 12]);
  write(lab, 'Mars/Olympus', applying('0 14 * * *', ['c']));
  expect(timesOf(lab, 'c')[1]).toBe(14);
});

test('backups and restore tests are due in the zone of their author', async () => {
  const { lab } = (await HintWorld.start()).world;
  const apply = (timeZone: string, backup: object): readonly unknown[] => {
    const spec = {
      volumes: [{ name: 'data', backup: { to: 'nas', ...backup } }],
    };
    const text = JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'shop' }, spec });
    write(lab, timeZone, { kind: 'manifest.apply', manifests: parseManifests(text, 'json'), prune: false });
    const volume = present(lab.state.table('volume').get('data'), 'it exists');
    const ready = { ...volume, status: { ...volume.status, phase: 'ready' as const } };
    return (['backup', 'test'] as const).map((kind) => scheduleStateOf(ready, kind, lab.time)?.schedule);
  };
  expect(apply('Asia/Tokyo', {})).toEqual(['CRON_TZ=Asia/Tokyo 0 3 * * *', undefined]);
  expect(apply('Europe/Oslo', { test: { schedule: '@weekly' } })).toEqual([
    'CRON_TZ=Asia/Tokyo 0 3 * * *',
    'CRON_TZ=Europe/Oslo @weekly',
  ]);
  expect(apply('Europe/Oslo', { schedule: '0 2 * * *' })[0]).toBe('CRON_TZ=Europe/Oslo 0 2 * * *');
});
