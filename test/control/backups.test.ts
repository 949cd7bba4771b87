// Backups in the control plane: targets, schedules, placement, the alarm, and who may change them.

import { describe, expect, test } from 'vitest';
import { ordersByNode } from '../../src/features/volumes/control/orders.ts';
import { present } from '../../src/lib/assert.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { doubtAboutNewest } from '../../src/model/volumes/backups.ts';
import { BackupWorld, manifest, nas, secret, shop } from './backup-world.ts';
import { mounting } from './copy-world.ts';
import { nodes } from './data-world.ts';

const holderOf = ({ world }: BackupWorld): string => present(world.status().holders?.[0], 'it has a holder');

describe('a backup', () => {
  test('runs on a holder after a copy, and only that node gets the secrets', async () => {
    const backups = await BackupWorld.with({ data: {} });
    const { world } = backups;
    backups.isSlow = true;
    world.stalled.add('n1');
    backups.request('backup');
    await backups.pass(2);
    expect(nodes.filter((node) => backups.orders(node))).toEqual([]);
    expect(backups.request('backup')).toMatchObject({ message: expect.stringMatching(/in progress/) });

    world.stalled.clear();
    await backups.pass(2);
    const holder = holderOf(backups);
    expect(nodes.filter((node) => backups.orders(node))).toEqual([holder]);
    expect(backups.orders(holder)?.backups).toMatchObject([
      {
        repository: { location: 's3:https://nas.lan/orion/data', password: { key: `for-${holder}` } },
        keep: { daily: 7, weekly: 4, monthly: 6 },
        isOnOwner: false,
      },
    ]);

    backups.isSlow = false;
    await backups.pass(1);
    expect(world.status().backup).toMatchObject({ snapshot: '00000001', sizeBytes: 1e6, target: 'nas' });
    expect([world.status().tasks, backups.orders(holder)]).toEqual([undefined, undefined]);
  });

  test('that is scheduled waits for the update of its app, and a requested one does not', async () => {
    const backups = await BackupWorld.with({ data: { copies: 0 } });
    const { world } = backups;
    const about = { fence: world.lab.fence, id: 'update' };
    const targets = [{ service: 'db', image: `db:1@sha256:${'2'.repeat(64)}` }];
    expect(world.run({ kind: 'update.start', id: 'update', name: 'shop', targets }).kind).toBe('done');
    world.run({ kind: 'update.advance', ...about, step: 'preparing' });
    await backups.at('02T03:00');
    expect(backups.runs).toEqual([]);
    expect(backups.request('test').kind).toBe('done');
    world.run({ kind: 'update.fail', ...about, step: 'stopping', message: 'it was given up' });
    await backups.pass(6);
    expect(backups.runs).toContain('backup data@n1');
  });

  test.each([
    ['a user', {}, [50, 4_000, 50]],
    ['its schedule', {}, [50, 50, 50]],
    ['a user', { megabytesPerSecond: 5 }, [5, 5, 5]],
  ])('that %s has begun with %j is copied at the rates %j', async (origin, spec, expected) => {
    const backups = await BackupWorld.with({ data: spec });
    const { world } = backups;
    const rate = (): unknown => ordersByNode(world.facts).get('n1')?.groups[0]?.megabytesPerSecond;
    const before = rate();
    backups.isSlow = true;
    const task = { kind: 'volume.startTask', name: 'data', id: 'own', task: 'backup' } as const;
    world.run(origin === 'a user' ? task : { ...task, isScheduled: true });
    const during = rate();
    await backups.pass(3);
    expect([before, during, rate()]).toEqual(expected);
  });

  test('runs on the owner without a copy', async () => {
    const backups = await BackupWorld.with({ data: { copies: 0 } });
    await backups.at('02T03:00');
    expect(backups.runs).toEqual(['backup data@n1']);
  });

  test('of volumes that are due together runs on one node', async () => {
    const backups = await BackupWorld.with({ data: {}, cache: { copies: 0 } });
    await backups.at('02T03:00');
    expect(backups.runs.toSorted()).toEqual(['backup cache@n1', 'backup data@n1']);
  });

  test('that is due takes along a volume of its group with the same tick, also one that has just had its own', async () => {
    const backups = await BackupWorld.with({ data: {}, files: {} });
    backups.world.lab.time = Date.parse('2030-01-02T03:00:01Z');
    backups.request('backup', 'files');
    await backups.pass(8);
    expect(backups.runs.map((run) => run.split('@')[0])).toEqual([
      'backup files',
      'backup data',
      'backup files',
    ]);
  });

  test('fails when its node is down, and is retried on another', async () => {
    const backups = await BackupWorld.with({ data: {} });
    backups.isSlow = true;
    await backups.at('02T03:00');
    const holder = holderOf(backups);
    backups.world.kill(holder);
    backups.isSlow = false;
    await backups.pass(15);
    expect(backups.warnings).toEqual([`BackupFailed: the node ${holder} is down`]);
    await backups.at('02T03:02');
    expect(backups.runs).toEqual([expect.not.stringContaining(holder)]);
    expect(backups.world.status().backup).toBeDefined();
  });

  test('that has collapsed warns, until a user accepts it', async () => {
    const backups = await BackupWorld.with({ data: {} });
    await backups.at('02T03:00');
    backups.sizeBytes = 0;
    for (const day of ['03', '09']) {
      await backups.at(`${day}T03:00`);
      expect(backups.world.status().warnings).toContainEqual(expect.stringMatching(/shrank from .* to 0/));
    }
    backups.isSlow = true;
    await backups.at('09T12:00');
    backups.request('backup');
    await backups.pass(2);
    expect(backups.orders(holderOf(backups))?.backups).toMatchObject([{ expectedBytes: 1e6 }]);
    backups.isSlow = false;
    await backups.at('09T12:01');
    await backups.at('11T03:00');
    expect(backups.world.status().warnings).toContainEqual(
      expect.stringContaining('orion volume accept data'),
    );
  });
});

describe('a schedule', () => {
  test('writes nothing between its ticks, and makes up for missed ones with one run', async () => {
    const backups = await BackupWorld.with({ data: {} });
    const entries = backups.world.lab.log.length;
    await backups.at('02T02:59');
    expect([backups.runs, backups.world.lab.log.length]).toEqual([[], entries]);
    await backups.at('09T12:00');
    await backups.at('10T02:59');
    expect(backups.runs).toHaveLength(1);
  });

  test('follows its time zone', async () => {
    const backups = await BackupWorld.with({
      data: { backup: { to: 'nas', schedule: 'CRON_TZ=Europe/Berlin 0 3 * * *' } },
    });
    await backups.at('02T01:59');
    expect(backups.runs).toHaveLength(0);
    await backups.at('02T02:00');
    expect(backups.runs).toHaveLength(1);
  });

  test('retries a failed run after waits that double', async () => {
    const backups = await BackupWorld.with({ data: {} });
    backups.error = 'it is unreachable';
    const counts = [];
    for (const time of ['03:00', '03:00:20', '03:10', '03:19', '03:21', '05:00', '05:59', '06:01']) {
      await backups.at(`02T${time}`);
      counts.push(backups.runs.length);
    }
    expect(counts).toEqual([1, 1, 2, 2, 3, 4, 4, 5]);
  });
});

describe('the alarm', () => {
  test('is raised once when the last success is too old, and only a success ends it', async () => {
    const backups = await BackupWorld.with({ data: {} });
    const { world } = backups;
    await backups.at('02T03:00');
    backups.error = 'it is unreachable';
    await backups.at('03T08:59');
    expect(world.status().warnings).toBeUndefined();
    await backups.at('03T09:01');
    world.run(shop({ data: { backup: { to: 'nas', schedule: '0 4 1 * *' } } }));
    await backups.at('03T10:00');
    const alarm = expect.stringMatching(/last backup is from 2030-01-02T03:00.*overdue: .*it is unreachable/);
    expect([world.status().warnings, world.events('BackupOverdue')]).toEqual([[alarm], [alarm]]);

    backups.error = undefined;
    backups.request('backup');
    await backups.pass(4);
    expect([world.status().warnings, world.events('BackupRecovered').length]).toEqual([undefined, 1]);
  });

  test.each<[string, (backups: BackupWorld) => void]>([
    ['hangs', (backups) => (backups.isSlow = true)],
    ['cannot start', ({ world }) => world.kill('n1')],
  ])('needs no failure: it is also raised if the backup %s', async (_name, prevent) => {
    const backups = await BackupWorld.with({ data: {} });
    prevent(backups);
    await backups.at('02T03:00');
    await backups.at('02T09:01');
    expect(backups.world.status().warnings).toContain('no backup has succeeded yet, and one is overdue');
  });
});

describe('a restore test', () => {
  const tested = { backup: { to: 'nas', test: { schedule: '0 3 * * *', command: ['check'] } } };

  test('needs a backup', async () => {
    const backups = await BackupWorld.with({ data: {} });
    backups.request('test');
    await backups.pass(1);
    expect(backups.world.status().results).toMatchObject([
      { kind: 'test', error: 'it has no backup yet: run `orion volume backup data`' },
    ]);
  });

  test('follows the backup of the same tick, and has an alarm of its own', async () => {
    const backups = await BackupWorld.with({ data: tested });
    await backups.at('02T03:00');
    await backups.pass(4);
    expect(backups.runs).toEqual([`backup data@${holderOf(backups)}`, 'test data@n1']);
    expect(backups.world.status().test?.time).toMatch(/^2030-01-02T03:00/);
    backups.error = 'it has failed';
    await backups.at('03T09:01');
    expect(backups.world.events('RestoreTestOverdue')).toHaveLength(1);
  });

  test('gets the last backup of each volume of the service, none of which is removed meanwhile', async () => {
    const backups = await BackupWorld.with({ data: tested, files: {}, cache: { backup: undefined } });
    backups.request('backup');
    backups.request('backup', 'files');
    await backups.pass(3);
    backups.isSlow = true;
    backups.request('test');
    backups.request('backup', 'files');
    await backups.pass(2);
    const [order] = backups.orders('n1')?.tests ?? [];
    expect(order).toMatchObject({ command: ['check'], service: { service: 'db' } });
    expect(order?.sources.map(({ name }) => name).toSorted()).toEqual(['data', 'files']);
    expect(backups.orders(holderOf(backups))?.backups.map(({ keep }) => keep)).toEqual([undefined]);
  });
});

test('the test of an app starts its services in order, once for all volumes, and only on a node that may have their secrets', async () => {
  const backups = await BackupWorld.with({ data: {} });
  const { world } = backups;
  const backup = (name: string): object => ({ to: 'nas', test: { schedule: '0 3 * * *', command: [name] } });
  const app = (more: object = {}): CommandBody =>
    manifest({
      services: [
        { name: 'db', image: 'db:1', ...mounting('data', 'files') },
        { name: 'api', image: 'api:1', dependsOn: ['db'], ...more },
        { name: 'unrelated', image: 'other:1' },
        { name: 'radio', image: 'radio:1', dependsOn: ['db'], devices: ['/dev/ttyUSB0'] },
        {
          name: 'tunnel',
          image: 'tunnel:1',
          dependsOn: ['db'],
          labels: { 'orion/skip-restore-test': 'true' },
        },
        {
          name: 'vpn',
          image: 'vpn:1',
          dependsOn: ['db'],
          devices: ['/dev/net/tun'],
          rollout: { deadlineSeconds: 20 },
        },
        { name: 'behind', image: 'behind:1', dependsOn: ['db', 'tunnel'] },
      ],
      volumes: ['data', 'files'].map((name) => ({ name, backup: backup(name) })),
    });
  expect(world.run(app())).toMatchObject({ kind: 'applied' });
  await backups.pass(20);
  await backups.at('02T03:00');
  await backups.pass(4);
  expect(backups.runs.filter((run) => run.startsWith('test'))).toEqual(['test data@n1']);
  expect(world.row('files').status.test).toBeDefined();

  backups.isSlow = true;
  backups.request('test', 'files');
  expect(backups.orders('n1')?.tests[0]?.app).toMatchObject([
    { service: { service: 'db' }, after: [], commands: [['data'], ['files']] },
    { service: { service: 'api' }, after: ['db'], commands: [], deadlineSeconds: 300 },
    { service: { service: 'behind' }, after: ['db'] },
    { service: { service: 'vpn' }, deadlineSeconds: 20 },
  ]);
  world.run(secret('token'));
  world.run(app({ env: { TOKEN: '${secrets.token}' }, placement: { labels: { site: 'elsewhere' } } }));
  world.run({ kind: 'node.trust', name: 'n1', trusted: false });
  await backups.pass(30);
  expect(backups.warnings).toEqual([expect.stringMatching(/secrets .* of api .*orion node trust n1/)]);
});

test('backups continue when a manifest omits them, and end with off', async () => {
  const { world } = await BackupWorld.with({ data: {} });
  const specAfter = (body: object): unknown => {
    expect(world.run(body as CommandBody)).toMatchObject({ kind: 'applied' });
    return world.lab.state.table('volume').get('data')?.spec;
  };
  const backup = { to: 'nas' };
  expect(specAfter(shop({ data: { backup: undefined, copies: 2 } }))).toEqual({ backup, copies: 2 });
  expect(specAfter({ ...shop({}, mounting('data')), prune: true })).toEqual({ backup });
  expect(specAfter(shop({ data: { backup: 'off' } }))).toEqual({ noBackup: true });
});

describe('a target', () => {
  test('needs its secrets, and neither can be deleted while it is used', async () => {
    const { world } = await BackupWorld.with({ data: {} });
    const refusals = [
      manifest({ backupTargets: [{ ...nas, name: 'other', credentials: 'none' }] }),
      manifest({ backupTargets: [{ ...nas, repository: '/mnt/nas' }] }),
      shop({ data: { backup: { to: 'none' } } }),
      { kind: 'secret.delete', name: 'key' } as const,
      { kind: 'backupTarget.delete', name: 'nas' } as const,
    ].map((body) => JSON.stringify(world.run(body)));
    expect(refusals).toEqual(
      ['orion secret set none', 'belongs to', 'no backup target', 'uses the secret', 'volumes data'].map(
        (text) => expect.stringContaining(text),
      ),
    );
  });

  test.each(['nas/orion', 'sftp:-oProxyCommand=x', 'rest:https://user:password@nas.lan/'])(
    'cannot be at %s',
    (repository) => {
      expect(() => manifest({ backupTargets: [{ ...nas, repository }] })).toThrow(
        expect.objectContaining({ code: 'INVALID' }),
      );
    },
  );
});

test('a developer controls the backups of plain services, but no target and nothing of a privileged service', async () => {
  const { world } = await BackupWorld.with({ data: {} });
  const asDeveloper = (body: CommandBody): string => {
    const operation = String(world.lab.state.appliedIndex);
    const origin = { actor: 'dev', agent: '', from: '', method: 'POST', path: '/', operation };
    const { result } = world.lab.entry(body, { ...origin, role: 'developer' });
    return result?.kind === 'refused' ? result.code : 'OK';
  };
  const testing = (command: string): CommandBody =>
    manifest({ volumes: [{ name: 'data', backup: { to: 'nas', test: { command: [command] } } }] });
  const start = (task: 'backup' | 'test'): CommandBody => ({
    kind: 'volume.startTask',
    name: 'data',
    id: task,
    task,
  });
  expect([testing('one'), start('test')].map(asDeveloper)).toEqual(['OK', 'OK']);
  const ofTargets = [
    manifest({ backupTargets: [{ ...nas, name: 'own' }] }),
    secret('key'),
    manifest({ services: [{ name: 'spy', image: 'spy:1', env: { KEY: '${secrets.key}' } }] }),
  ];
  expect(ofTargets.map(asDeveloper)).toEqual(['FORBIDDEN', 'FORBIDDEN', 'FORBIDDEN']);
  world.run(shop({ data: {} }, { container: { privileged: true } }));
  expect([testing('two'), start('backup')].map(asDeveloper)).toEqual(['FORBIDDEN', 'FORBIDDEN']);
});

test('the newest backup is in doubt only if it is of the empty successor of a lost volume', () => {
  const earlier = { time: '2030-01-01T03:00:00Z', uid: 'a', isSuccessor: false };
  const newest = { time: '2030-01-02T03:00:00Z', uid: 'b', isSuccessor: true };
  expect(doubtAboutNewest([newest, earlier])).toContain(`--at ${earlier.time} for the earlier volume`);
  for (const backups of [[], [newest], [{ ...newest, isSuccessor: false }, earlier]])
    expect(doubtAboutNewest(backups)).toBeUndefined();
});
