// The problems that statuses show: each fires once, also across a change of leader, and is resolved when it ends.

import { describe, expect, test } from 'vitest';
import { findStateRetention } from '../../src/features/alerts/find-state-backup.ts';
import type { Facts } from '../../src/features/alerts/finding.ts';
import { statusFinders } from '../../src/features/alerts/status-alerts.ts';
import { repositoryBodySchema } from '../../src/features/git/schema.ts';
import { volumeEpoch } from '../../src/features/volumes/control/copies.ts';
import { present } from '../../src/lib/assert.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { manifest } from '../control/backup-world.ts';
import { mounting } from '../control/copy-world.ts';
import { AlertWorld } from './alert-world.ts';

async function start(app: Parameters<typeof AlertWorld.with>[0] = {}): Promise<AlertWorld> {
  const it = await AlertWorld.with({});
  if (Object.keys(app).length > 0) it.world.applyApp({ services: {}, ...app });
  await it.after(15);
  return it;
}

const run = ({ world }: AlertWorld, command: CommandBody): void =>
  expect(world.run(command)).not.toMatchObject({ kind: 'refused' });

describe('a service', () => {
  /** As its agent reports it. */
  function restart(it: AlertWorld, restarts: number, reason?: string): void {
    const { lab } = it.world;
    const message = reason && `restarted after ${reason}: exited with code 1`;
    const startedAt = new Date(lab.time).toISOString();
    const id = present(it.world.rows('web')[0], 'it has a replica').metadata.name;
    run(it, lab.reporting(id, 'running', { restarts, startedAt, ...(message && { message }) }));
  }

  test.each([35, 140])(
    'that crashes every %i s fires with the third crash, and does not flap',
    async (seconds) => {
      const it = await start({ services: { web: {} } });
      restart(it, 1);
      expect(await it.after(seconds)).toEqual([]);
      restart(it, 2, 'CRASHED');
      expect(await it.after(seconds)).toEqual([]);
      it.changeLeader();
      restart(it, 3, 'CRASHED');
      expect(await it.after(2)).toEqual(['firing crash-loop web']);
      expect(await it.after(seconds)).toEqual([]);
      restart(it, 4, 'CRASHED');
      expect(await it.after(seconds)).toEqual([]);
      restart(it, 4);
      expect(await it.after(seconds)).toEqual([]);
      expect(await it.after(seconds + 20)).toEqual(['resolved crash-loop web']);
    },
  );

  test.each([
    ['crashes every 200 s', 200, 'CRASHED'],
    ['exits with 0 every minute', 60, undefined],
  ])('that %s gives no alert', async (_name, seconds, reason) => {
    const it = await start({ services: { web: {} } });
    for (let restarts = 1; restarts <= 4; restarts += 1) {
      restart(it, restarts, restarts > 1 ? reason : undefined);
      expect(await it.after(seconds)).toEqual([]);
    }
  });

  test('that has ended with 0 gives no alert', async () => {
    const it = await start({ services: { web: { restart: 'on-failure' } } });
    for (const { metadata } of it.world.rows('web'))
      run(it, it.world.lab.reporting(metadata.name, 'exited', { reason: 'COMPLETED', exitCode: 0 }));
    expect(await it.after(200)).toEqual([]);
  });

  test('whose last good version fails after a failed rollout fires again', async () => {
    const rollout = { strategy: 'recreate' };
    const it = await start({ services: { web: { rollout } } });
    const { world } = it;
    const reportAll = (state: 'failed' | 'running', reason: string): void => {
      for (const { metadata } of world.rows('web'))
        run(it, world.lab.reporting(metadata.name, state, { reason, ready: false }));
    };
    world.readiness = () => false;
    world.applyApp({ services: { web: { rollout, image: 'web:2' } } });
    await it.after(5);
    reportAll('failed', 'CRASH_LOOP');
    expect(await it.after(15)).toEqual(['firing rollout-failed web']);
    world.readiness = () => true;
    expect(await it.after(20)).toEqual([]);
    expect(world.condition('web', 'Available')).toMatch(/^True/);
    world.readiness = () => false;
    reportAll('running', 'NOT_READY');
    expect(await it.after(40)).toEqual(['firing service-unavailable web']);
  });

  test('with one unready replica is degraded', async () => {
    const it = await start({ services: { web: { replicas: 2 } } });
    const { lab } = it.world;
    const id = present(it.world.rows('web')[0], 'it has a replica').metadata.name;
    it.world.readiness = ({ metadata }) => metadata.name !== id;
    run(it, lab.reporting(id, 'running', { ready: false, reason: 'NOT_READY' }));
    expect(await it.after(130)).toEqual(['firing service-degraded web']);
    it.world.readiness = () => true;
    expect(await it.after(10)).toEqual(['resolved service-degraded web']);
  });
});

describe('a job', () => {
  const schedule = '*/20 * * * * *';

  test('that hangs fires within a minute of the third skipped tick, until a run is in time', async () => {
    const it = await start({ jobs: { dump: { schedule } } });
    const skipped = (): number => it.world.lab.state.table('job').get('dump')?.status.missedCount ?? 0;
    while (skipped() < 3) expect(await it.after(1)).toEqual([]);
    await it.after(20);
    it.changeLeader();
    expect(await it.after(20)).toEqual(['firing job-stuck dump']);
    expect(it.transcript.lastSummary).toContain('`orion cancel dump-1`');
    it.finish('dump', 0);
    expect(await it.after(150)).toEqual([]);
    expect(await it.after(40, () => it.finish('dump', 0))).toEqual(['resolved job-stuck dump']);
  });

  test('that is still stopped while a part of its app runs fires, but not while all of it is stopped', async () => {
    const it = await start({ services: { db: {}, web: {} }, jobs: { dump: { schedule: '0 3 1 1 *' } } });
    const name = present(it.world.lab.service('db').metadata.owner, 'it belongs to an app');
    run(it, { kind: 'app.stop', name });
    expect(await it.after(620)).toEqual([]);
    run(it, { kind: 'service.start', name: 'db' });
    expect(await it.after(620)).toEqual(['firing job-stuck dump']);
    expect(it.transcript.lastSummary).toContain(`\`orion start app/${name}\``);
    run(it, { kind: 'app.start', name });
    expect(await it.after(10)).toEqual(['resolved job-stuck dump']);
  });

  test('whose runs are all replaced fires', async () => {
    const it = await start({ jobs: { dump: { schedule, overlap: 'replace' } } });
    expect(await it.after(150)).toEqual(['firing job-stuck dump']);
  });

  test('that fits no node fires, even without a schedule', async () => {
    const it = await start({ jobs: { dump: { placement: { labels: { gpu: 'yes' } } } } });
    run(it, { kind: 'job.run', name: 'dump' });
    expect(await it.after(45)).toEqual(['firing job-stuck dump']);
    run(it, { kind: 'run.cancel', name: 'dump-1' });
    expect(await it.after(10)).toEqual(['resolved job-stuck dump']);
  });

  test('whose node is down gives only node-down', async () => {
    const it = await start({
      services: { db: mounting('data') },
      jobs: { dump: { ...mounting('data'), schedule } },
    });
    it.finish('dump', 0);
    it.world.kill('n1');
    expect(await it.after(360)).toEqual(['firing node-down n1']);
  });
});

describe('a commit', () => {
  async function following() {
    const it = await start();
    run(it, { kind: 'repository.put', name: 'site', spec: repositoryBodySchema.parse({ url: '/srv/site' }) });
    const { uid, generation } = present(
      it.world.lab.state.table('repository').get('site'),
      'it exists',
    ).metadata;
    const planned = (digit: string) => ({
      fence: it.world.lab.fence,
      name: 'site',
      uid,
      generation,
      target: {
        owner: 'site',
        branch: 'main',
        commit: { id: digit.repeat(40), author: 'Ada', message: 'Try it' },
      },
    });
    const spec = { services: [{ name: 'web', image: 'web' }] };
    const text = JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'site' }, spec });
    const content = { manifests: parseManifests(text, 'json'), secrets: [], settings: [], notes: [] };
    return { it, planned, deploy: () => run(it, { kind: 'deployment.start', ...planned('c'), content }) };
  }

  test('that is invalid fires until a later one is applied', async () => {
    const { it, planned, deploy } = await following();
    run(it, { kind: 'deployment.reject', ...planned('a'), message: 'orion.yaml:3: tabs are not allowed' });
    await it.after(5);
    it.changeLeader();
    expect(await it.after(10)).toEqual(['firing deployment-failed site']);
    run(it, { kind: 'deployment.reject', ...planned('b'), message: 'it is empty' });
    expect(await it.after(15)).toEqual([]);
    expect(it.status('deployment-failed')?.incidents[0]?.summary).toMatch(/bbbbbbb.*empty/);
    deploy();
    expect(await it.after(10)).toEqual(['resolved deployment-failed site']);
  });

  test('that waits for consent fires', async () => {
    const { it, planned } = await following();
    run(it, {
      kind: 'deployment.reject',
      ...planned('a'),
      message: '',
      losses: ['service/db: PASSWORD becomes empty'],
    });
    expect(await it.after(15)).toEqual(['firing deployment-failed site']);
    expect(it.transcript.lastSummary).toContain('`orion git sync site`');
  });

  test('whose build fails gives only the alert of its service', async () => {
    const { it, planned, deploy } = await following();
    it.world.readiness = () => false;
    deploy();
    await it.after(2);
    for (const { metadata } of it.world.rows('web'))
      run(it, it.world.lab.reporting(metadata.name, 'failed', { reason: 'BUILD_FAILED' }));
    await it.after(2);
    run(it, { kind: 'deployment.finish', ...planned('c') });
    expect(it.world.lab.state.table('repository').get('site')?.status.deployments[0]?.state).toBe('failed');
    expect(await it.after(60)).toEqual(['firing crash-loop web']);
  });
});

/** Each starts or ends a problem. */
const problems: Readonly<Record<string, (it: AlertWorld, isBroken: boolean) => void>> = {
  'disk-full n2': (it, isBroken) =>
    run(it, {
      kind: 'node.disk',
      fence: it.world.lab.fence,
      node: 'n2',
      ...(isBroken && { problem: 'no inodes are free' }),
    }),
  'proxy-failing n2': (it, isBroken) =>
    run(it, {
      kind: 'node.proxy',
      fence: it.world.lab.fence,
      node: 'n2',
      proxy: isBroken ? { problems: ['Port 80 is in use.'] } : {},
    }),
  'port-blocked n2': (it, isBroken) =>
    run(it, {
      kind: 'node.ports',
      fence: it.world.lab.fence,
      node: 'n2',
      ...(isBroken && { blockage: { reason: 'PortBlocked', message: 'port 9060 is unreachable' } }),
    }),
  'original-running n2': (it, isBroken) =>
    run(it, {
      kind: 'node.originals',
      fence: it.world.lab.fence,
      node: 'n2',
      ...(isBroken && { message: 'original containers run again' }),
    }),
  'engine-failing n3': ({ world }, isBroken) =>
    world.connect('n3', {
      facts: {
        arch: 'x64',
        gpus: [],
        disks: [],
        runtimes: [],
        ...(isBroken && { engineProblem: 'permission denied' }),
      },
    }),
  'path-unresponsive n2': (it, isBroken) =>
    run(it, {
      kind: 'node.paths',
      fence: it.world.lab.fence,
      paths: [{ path: '/mnt/nas' }],
      reports: [{ node: 'n2', states: [isBroken ? 'unresponsive' : 'present'] }],
    }),
  'drain-blocked n1': (it, isBroken) => {
    for (const name of ['n2', 'n3']) run(it, { kind: 'node.schedule', name, schedulable: !isBroken });
    run(
      it,
      isBroken
        ? { kind: 'node.drain', name: 'n1' }
        : { kind: 'node.schedule', name: 'n1', schedulable: true },
    );
  },
  'route-broken shop': (it, isBroken) => {
    const services = [{ name: 'shop', image: 'shop', ports: [{ name: 'http' }] }];
    run(it, manifest({ services, routes: [{ name: 'shop', host: 'shop.test', service: 'shop' }] }, 'edge'));
    if (isBroken) run(it, { kind: 'service.delete', name: 'shop' });
  },
  'certificate-failing shop': (it, isBroken) =>
    run(
      it,
      isBroken
        ? {
            kind: 'certificate.want',
            fence: it.world.lab.fence,
            name: 'shop',
            host: 'shop.test',
            issuer: 'acme',
          }
        : { kind: 'certificate.delete', name: 'shop' },
    ),
  'dns-records-failing example.org': (it, isBroken) => {
    it.dnsProblems = new Map([['example.org', isBroken ? ['the token is invalid'] : []]]);
  },
  'plugin-failing audit': (it, isBroken) =>
    run(
      it,
      isBroken
        ? {
            kind: 'plugin.report',
            fence: it.world.lab.fence,
            name: 'audit',
            spec: { scheduling: false },
            status: { state: 'missing', peer: 'n1', cursor: '0' },
          }
        : { kind: 'plugin.delete', name: 'audit' },
    ),
  'queue-dead-messages mail': (it, isBroken) => {
    const message = { id: 'a', json: '1', priority: 0, retries: 0, delaySeconds: 0 };
    const delivery = { queue: 'mail', id: 'a', receipt: 'r' };
    const steps = [
      { kind: 'push', queue: 'mail', messages: [message] },
      { kind: 'take', queue: 'mail', receipt: 'r', hideSeconds: 9 },
      { kind: 'release', ...delivery, delaySeconds: 0, reason: 'failed' },
    ] as const;
    run(it, { kind: 'queue.batch', steps: isBroken ? steps : [{ kind: 'discard', queue: 'mail', id: 'a' }] });
  },
  'volume-at-risk data': ({ world }, isBroken) => {
    world.stalled.add('n1');
    const warnings = isBroken ? [{ uid: world.row().metadata.uid, message: 'a file cannot be read' }] : [];
    world.states.onReport('n1', { ...present(world.states.current.get('n1'), 'a report'), warnings });
  },
  'volume-unavailable data': (it, isBroken) => {
    const { world } = it;
    run(it, { kind: 'service.stop', name: 'db' });
    if (isBroken) world.stalled.add('n1');
    else world.stalled.clear();
    const report = present(world.states.current.get('n1'), 'a report');
    world.states.onReport('n1', { ...report, directories: [], missing: [volumeEpoch(world.row())] });
  },
};

test.each(Object.entries(problems))('%s', async (incident, set) => {
  const it = await start({
    services: { db: mounting('data') },
    volumes: [{ name: 'data', everySeconds: 3_600 }],
  });
  set(it, true);
  expect(await it.after(5)).toEqual([]);
  it.world.lab.time += 600_000;
  expect(await it.after(5)).toEqual([`firing ${incident}`]);
  const { writes } = it;
  expect([await it.after(20), it.writes]).toEqual([[], writes]);
  set(it, false);
  expect(await it.after(10)).toEqual([`resolved ${incident}`]);
});

const condition = { type: 'Spread', status: 'False', reason: 'MoveFailed', message: '' };
const copies = [{ kind: 'target', name: 'nas', state: 'stored', retentionError: 'it is locked' }];

test.each([
  ['hub-disconnected', 'hub', { state: 'disconnected' }, { state: 'connected' }],
  ['upgrade-failed', 'upgrade', { state: 'failed' }, { state: 'complete' }],
  [
    'service-not-spread',
    'service',
    { conditions: [condition] },
    { conditions: [{ ...condition, reason: 'Pending' }] },
  ],
  [
    'address-unavailable',
    'address',
    { state: 'pending', problems: {} },
    { state: 'active', standby: ['n2'] },
  ],
  ['address-no-standby', 'address', { state: 'active', standby: [] }, { state: 'active', standby: ['n2'] }],
  [
    'address-conflict',
    'address',
    { state: 'active', standby: ['n2'], rival: 'mac' },
    { state: 'active', standby: ['n2'] },
  ],
  ['backup-retention-failed', 'backup', { state: 'complete', copies }, { state: 'complete', copies: [] }],
])('%s follows from the status of its %s', (alert, table, broken, healthy) => {
  const row = (status: object) => ({ metadata: { name: 'one', annotations: {} }, spec: {}, status });
  const alertsOf = (status: object): readonly string[] => {
    const view = {
      table: (name: string) => new Set(name === table ? [row(status)] : []),
      nodes: new Set([row({ state: 'ready' }), row({ state: 'ready' })]),
      queues: { names: () => [] },
    };
    const facts = { view, dnsProblems: () => new Map() } as unknown as Facts;
    return [...statusFinders, findStateRetention]
      .flatMap((find) => Array.from(find(facts)))
      .map((one) => one.alert);
  };
  expect([alertsOf(broken), alertsOf(healthy)]).toEqual([[alert], []]);
});
