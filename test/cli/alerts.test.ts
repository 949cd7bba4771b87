import { expect, test } from 'vitest';
import { type Canned, FakeApi } from './fake-api.ts';
import { setting } from './objects.ts';
import { orion } from './terminal.ts';

const since = '2020-01-01T00:00:00.000Z';
const metadataOf = (name: string) => ({ ...setting(name, '').metadata, name });
const incident = (summary: string, more = {}) => ({
  state: 'firing',
  severity: 'warning',
  summary,
  since,
  ...more,
});
const alert = (name: string, spec: object, state: string, ...incidents: object[]) => ({
  kind: 'Alert',
  metadata: metadataOf(name),
  spec,
  status: { state, incidents },
});
const silence = (name: string) => ({
  kind: 'Silence',
  metadata: metadataOf(name),
  spec: { alert: name.split('.')[0], subject: name.split('.')[1], until: since, createdBy: 'alice' },
  status: {},
});
const listOf = (...items: object[]): Canned => ({ body: { items, resourceVersion: '7' } });

const nodeDown = alert(
  'node-down',
  {},
  'firing',
  incident('pi-2 is down', { silenced: true }),
  incident('pi-3 is down', { severity: 'critical', sent: { phone: 'firing' } }),
);

const alerts = listOf(
  alert('hot', { metric: 'gpu.celsius', above: 85, forSeconds: 120 }, 'ok'),
  alert('nas', { tcp: 'nas.test:445' }, 'silenced', incident('no route', { silenced: true })),
  nodeDown,
  alert('peer-disk-full', {}, 'firing', incident('stored')),
);

const responses: Record<string, Canned> = {
  'GET /api/alerts': alerts,
  'GET /api/alerts/node-down': { body: nodeDown },
  'GET /api/events?fieldSelector=spec.regarding.kind%3DAlert%2Cspec.regarding.name%3Dnode-down': listOf(),
  'GET /api/silences?fieldSelector=spec.alert%3Dnode-down': listOf(silence('node-down.pi-1')),
  'GET /api/silences': listOf(silence('node-down.pi-1'), silence('node-down.pi-2')),
  'POST /api/silences': { body: silence('node-down.pi-2') },
  'DELETE /api/silences/node-down.pi-1': { body: silence('node-down.pi-1') },
  'DELETE /api/silences/node-down.pi-2': { body: silence('node-down.pi-2') },
};

async function run(line: string, more: Record<string, Canned> = {}) {
  const api = await FakeApi.start({ ...responses, ...more });
  return { api, ...(await orion([...line.split(' '), '--peers', api.url])) };
}

test('get alerts lists the most urgent first', async () => {
  const { stdout } = await run('get alerts');
  expect(
    stdout
      .replaceAll(/\d+d\b/g, 'AGE')
      .replaceAll(/ {2,}/g, '|')
      .trimEnd()
      .split('\n'),
  ).toEqual([
    'NAME|STATE|SEVERITY|SINCE|RULE|SUMMARY',
    'node-down|firing|critical|AGE|built in|pi-3 is down',
    'peer-disk-full|firing|warning|AGE|built in|stored',
    'nas|silenced|warning|AGE|nas.test:445 down|no route',
    'hot|ok|warning|-|gpu.celsius > 85 for 2m|-',
  ]);
});

test('describe shows each incident with its delivery, and the silences', async () => {
  const { stdout } = await run('describe alert node-down');
  expect(stdout).toMatch(/pi-2 is down\s+silenced, began \d+d ago, not sent/);
  expect(stdout).toMatch(/pi-3 is down\s+firing, began \d+d ago, sent to phone/);
  expect(stdout).toMatch(/Silences:\n.*\nnode-down.pi-1 /);
});

test('cluster status shows each alert once, also without a leader', async () => {
  const cluster = {
    self: 'pi-1',
    leader: null,
    peers: [],
    quorum: { need: 2, have: null, voters: 3 },
    log: { base: 0, lastIndex: 1, bytes: 1 },
    level: { active: 3, supported: 3 },
    alarms: [{ peer: 'pi-1', kind: 'disk-full', message: 'reported', sinceMs: 0 }],
  };
  const { stdout } = await run('cluster status', {
    'GET /api/cluster': { body: cluster },
    'GET /api/alerts?consistency=stale': alerts,
    'GET /api/security': { body: { mode: 'open' } },
  });
  expect(stdout.split('\n').filter((line) => /alert/i.test(line))).toEqual([
    'ALERT peer-disk-full of pi-1: reported',
    'ALERT node-down (last known): pi-3 is down',
    'silenced alerts: nas',
  ]);
});

test('a good update is a notice, and a failed one an alert', async () => {
  const list = listOf(
    alert('update-done', {}, 'firing', incident('App a is new.', { severity: 'info', isNotice: true })),
    alert('update-failed', {}, 'firing', incident('App b is old.', { isNotice: true })),
  );
  const log = { base: 0, lastIndex: 1, bytes: 1 };
  const quorum = { need: 1, have: 1, voters: 1 };
  const more = {
    'GET /api/cluster': {
      body: { self: 'pi-1', leader: 'pi-1', quorum, log, alarms: [], level: { active: 5, supported: 5 } },
    },
    'GET /api/alerts': list,
    'GET /api/alerts?consistency=stale': list,
    'GET /api/security': { body: { mode: 'open' } },
  };
  expect((await run('cluster status', more)).stdout).toContain(
    '\nALERT update-failed: App b is old.\nnote: update-done: App a is new.\n',
  );
  expect((await run('get alerts', more)).stdout).toMatch(/\nupdate-failed +firing .*\nupdate-done +notice /);
});

test('silence sends its subject, duration and comment', async () => {
  const { api, stderr } = await run('silence alert/node-down pi-2 --for 2d --comment moving');
  expect(stderr).toBe('');
  expect(JSON.parse(api.asked.at(-1)?.body ?? '')).toEqual({
    alert: 'node-down',
    subject: 'pi-2',
    forSeconds: 172_800,
    comment: 'moving',
  });
});

test('--end ends the silence of one subject, or those of all', async () => {
  expect((await run('silence node-down pi-2 --end')).stdout).toBe('silence/node-down.pi-2 ended\n');
  expect((await run('silence node-down --end')).stdout).toMatch(/pi-1 ended\n.*pi-2 ended\n$/);
});

test.each([
  ['nsa --for 2h', true, /no alert "nsa".*did you mean "nas"\?/],
  ['crashloop --for 30s', true, 'did you mean "crash-loop"?'],
  ['node-dwon pi-2 --end', false, 'did you mean "node-down pi-2"?'],
  ['nas', false, 'give either --for or --end'],
  ['nas --for 2h --end', false, 'give either --for or --end'],
  ['nas --for 2', false, 'such as 30m, 2h or 7d'],
  ['nas --for 367d', false, 'up to 366d'],
])('silence %s', async (line, succeeds, message) => {
  const { stderr, exitCode } = await run(`silence ${line}`);
  expect(stderr).toMatch(message);
  expect(exitCode === 0).toBe(succeeds);
});
