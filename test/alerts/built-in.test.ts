// Built-in alerts, and one message per cause. test/sim/whole/alerts.test.ts has the faults of whole peers and agents.

import { expect, test } from 'vitest';
import { repositoryBodySchema } from '../../src/features/git/schema.ts';
import { volumeEpoch } from '../../src/features/volumes/control/copies.ts';
import { present } from '../../src/lib/assert.ts';
import { supportedLevel } from '../../src/model/level.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { givingUp } from '../../src/server/offline/takeover-record.ts';
import { BackupWorld, manifest } from '../control/backup-world.ts';
import { CopyWorld, mounting } from '../control/copy-world.ts';
import { addMirrors, synchronous } from '../control/mirror-world.ts';
import { AlertWorld, channels } from './alert-world.ts';

test('a dead machine gives one alert for all that it took down, resolved when it is back', async () => {
  const it = await AlertWorld.with({
    services: { db: mounting('data') },
    jobs: { dump: { ...mounting('data'), overlap: 'forbid' } },
  });
  it.world.run({ kind: 'job.run', name: 'dump' });
  await it.after(20);
  it.powerOff('n1');
  expect(await it.after(40)).toEqual(['firing node-down n1']);
  expect(it.transcript.lastSummary).toBe(
    'Node n1 is down. 2 of 3 peers are up: one more loss ends the quorum. Affected: peer n1, service db, volume data, job dump.',
  );
  it.changeLeader();
  expect(await it.after(900)).toEqual([]);
  it.world.readiness = () => false;
  it.powerOn('n1');
  expect(await it.after(10)).toEqual(['resolved node-down n1']);
  expect(await it.after(100)).toEqual([]);
  it.world.readiness = () => true;
  expect(await it.after(300)).toEqual([]);
  // The run that the machine lost was the last one.
  it.world.lab.time += 300_000;
  expect(await it.after(5)).toEqual(['firing run-failed dump']);
});

test('a node that has returned does not hide the crash of its service', async () => {
  const it = await AlertWorld.with({ services: { db: mounting('data') } });
  await it.after(20);
  it.world.kill('n1');
  expect(await it.after(60)).toEqual(['firing node-down n1']);
  it.world.connect('n1');
  await it.after(3);
  crash(it, 'db');
  expect(await it.after(15)).toEqual(['firing crash-loop db', 'resolved node-down n1']);
});

test('a firing alert drops what has recovered, which then has its own alerts', async () => {
  const it = await AlertWorld.with({ services: { web: {} } });
  await it.after(20);
  it.powerOff('n1');
  expect(await it.after(40)).toEqual(['firing node-down n1']);
  it.deadPeers.clear();
  expect(await it.after(15)).toEqual([]);
  expect(it.status('node-down')?.incidents).toMatchObject([{ summary: 'Node n1 is down.', affected: [] }]);
  crash(it, 'web');
  expect(await it.after(15)).toEqual(['firing crash-loop web']);
});

test('a summary follows a value that changes, but not one that fluctuates', async () => {
  const it = await AlertWorld.with({}, { name: 'busy', metric: 'node.cpuPercent', above: 50 });
  it.setCpu({ n1: 60 });
  await it.after(5);
  const { writes } = it;
  await it.after(60, (second) => it.setCpu({ n1: 60 + (second % 3) }));
  expect(it.writes).toBe(writes);
  it.setCpu({ n1: 99 });
  expect(await it.after(15)).toEqual([]);
  expect(it.status('busy')?.incidents[0]?.summary).toContain('is 99');
  it.world.lab.time += 3_600_000;
  const later = it.writes;
  await it.after(60, (second) => it.setCpu({ n1: 60 + (second % 30) }));
  expect(it.writes).toBe(later);
});

test('a crash loop that has ended does not stand for a later outage', async () => {
  const it = await AlertWorld.with({ services: { web: {} } });
  const { world } = it;
  await it.after(20);
  crash(it, 'web');
  expect(await it.after(20)).toEqual(['firing crash-loop web']);
  world.readiness = () => false;
  for (const { metadata } of world.rows('web'))
    world.run(world.lab.reporting(metadata.name, 'running', { ready: false, reason: 'NOT_READY' }));
  expect(await it.after(40)).toEqual(['firing service-unavailable web', 'resolved crash-loop web']);
});

test('a node that stays down hides neither the later loss of its peer nor a crash of a service that has moved', async () => {
  const it = await AlertWorld.with({ services: { web: {} } });
  await it.after(20);
  it.world.kill('n1');
  expect(await it.after(400)).toEqual(['firing node-down n1']);
  expect(it.transcript.lastSummary).toBe('Node n1 is down. Affected: service web.');
  it.deadPeers.add('n1');
  crash(it, 'web');
  expect(await it.after(100)).toEqual(['firing crash-loop web', 'firing peer-down n1']);
});

test('the alert of a node that a takeover has given up says how to bring it back', async () => {
  const it = await AlertWorld.with({ services: { web: {} } });
  await it.after(20);
  it.world.kill('n1');
  const { state, term } = it.world.lab;
  for (const command of givingUp(state, ['n1'], { index: state.appliedIndex, term })) it.world.run(command);
  expect(await it.after(60)).toEqual(['firing node-down n1']);
  expect(it.transcript.lastSummary).toMatch(/A takeover has left it behind: .*`orion cluster invite`/);
});

test('a volume that fails over before the alert fires is still listed', async () => {
  const volumes = [{ name: 'data', everySeconds: 5, failover: { afterSeconds: 10 } }];
  const it = await AlertWorld.with({ services: { db: mounting('data') }, volumes });
  await it.after(120);
  it.world.kill('n1');
  await it.after(7);
  expect(it.status('node-down')?.state).toBe('pending');
  await it.world.pass(30);
  expect(it.world.lab.state.table('volume').get('data')?.status.node).not.toBe('n1');
  expect(await it.after(20)).toEqual(['firing node-down n1']);
  expect(it.transcript.lastSummary).toBe('Node n1 is down. Affected: service db, volume data.');
});

function crash({ world }: AlertWorld, service: string, count = Infinity): void {
  for (const { metadata } of world.rows(service).slice(0, count))
    world.run(world.lab.reporting(metadata.name, 'failed', { reason: 'CRASH_LOOP' }));
}

test('the services that depend on a crashing one give no alerts', async () => {
  const it = await AlertWorld.with({ services: { db: {}, web: { dependsOn: ['db'] } } });
  await it.after(120);
  crash(it, 'db');
  crash(it, 'web');
  expect(await it.after(200)).toEqual(['firing crash-loop db']);
});

test('an outage after the warning about one crashing replica is announced', async () => {
  const it = await AlertWorld.with({ services: { web: { replicas: 2 } } });
  await it.after(20);
  crash(it, 'web', 1);
  expect(await it.after(100)).toEqual(['firing crash-loop web']);
  crash(it, 'web');
  expect(await it.after(100)).toEqual(['firing service-unavailable web']);
});

test('stopped, sleeping and starting services, and a single peer, give no alerts', async () => {
  const asleep = { replicas: 0, ports: [{ name: 'http', publish: 8080 }], scale: { min: 0, max: 1 } };
  const it = await AlertWorld.with({ services: { web: {}, asleep } });
  it.peers = ['n1'];
  it.world.run({ kind: 'service.stop', name: 'web' });
  it.world.readiness = ({ spec }) => spec.service !== 'slow';
  it.world.apply({ rollout: { deadlineSeconds: 3_600 } }, 'slow');
  expect(await it.after(900)).toEqual([]);
  expect(
    ['web', 'asleep', 'slow'].map((name) => it.world.condition(name, 'Available')?.split(':')[0]),
  ).toEqual(['False Stopped', 'True Sleeping', 'False ReplicasMissing']);
});

test('two peers put the quorum at risk, and one of five does not', async () => {
  const it = await AlertWorld.with({});
  it.peers = ['a', 'b'];
  expect(await it.after(500)).toEqual([]);
  expect(await it.after(120)).toEqual(['firing quorum-at-risk']);
  it.peers = ['a', 'b', 'c', 'd', 'e'];
  it.deadPeers.add('e');
  expect(await it.after(60)).toEqual(['firing peer-down e', 'resolved quorum-at-risk']);
  expect(it.transcript.lastSummary).toBe('Peer e is down.');
});

test('a machine gives no alert while an upgrade restarts it, but does once the upgrade has failed', async () => {
  const it = await AlertWorld.with({ services: { db: mounting('data') } });
  const { world } = it;
  const machines = [{ name: 'n1', from: 'a', to: 'b' }];
  world.run({ kind: 'upgrade.start', spec: { machines, level: supportedLevel, undo: false, force: false } });
  const report = (state: 'switching' | 'failed'): unknown =>
    world.run({
      kind: 'upgrade.report',
      fence: world.lab.fence,
      resourceVersion: world.lab.state.table('upgrade').get('cluster')?.metadata.resourceVersion ?? '',
      status: { state, done: [], current: { name: 'n1', replicas: [] } },
    });
  report('switching');
  it.powerOff('n1');
  expect(await it.after(200)).toEqual([]);
  report('failed');
  expect(await it.after(60)).toEqual(['firing node-down n1', 'firing upgrade-failed cluster']);
});

test('a drain silences its node until the uncordon, but not the risk to the quorum', async () => {
  const it = await AlertWorld.with({ services: { web: {} } });
  it.world.run({ kind: 'node.drain', name: 'n1' });
  await it.after(30);
  it.powerOff('n1');
  expect(await it.after(400)).toEqual(['firing quorum-at-risk']);
  expect(it.status('node-down')?.state).toBe('silenced');
  it.world.run({ kind: 'node.schedule', name: 'n1', schedulable: true });
  expect(await it.after(1)).toEqual(['firing node-down n1']);
});

test('failed runs give one alert, without their output, until a run succeeds', async () => {
  const it = await AlertWorld.with({ jobs: { dump: {} } });
  const run = async (exitCode: number): Promise<readonly string[]> => {
    it.world.run({ kind: 'job.run', name: 'dump' });
    return it.after(30, (second) => second === 10 && it.finish('dump', exitCode));
  };
  expect(await run(3)).toEqual(['firing run-failed dump']);
  expect(it.transcript.lastSummary).toBe('Run dump-1 of job dump failed: exit code 3');
  expect(await run(3)).toEqual([]);
  expect(await run(0)).toEqual(['resolved run-failed dump']);
});

test('a volume that has lost the last holder that it asks for fires, but not one on a single machine', async () => {
  const it = await AlertWorld.with({
    services: { db: mounting('data') },
    volumes: [{ name: 'data', copies: 1 }],
  });
  const { world } = it;
  for (const name of ['n2', 'n3']) world.kill(name);
  await world.pass(12);
  for (const name of ['n2', 'n3']) world.run({ kind: 'node.delete', name });
  world.applyApp({ services: { blog: mounting('posts') } });
  expect((await it.after(60)).filter((line) => line.includes('volume'))).toEqual([
    'firing volume-no-holder data',
  ]);
  world.connect('n2');
  expect(await it.after(60)).toEqual(['resolved volume-no-holder data']);
});

test('a wrong clock of a node or a peer fires until it is set', async () => {
  const it = await AlertWorld.with({});
  const { states, lab } = it.world;
  it.peerClocks.set('n3', 120_000);
  const behind = (ms: number) => (): void => states.onContact('n2', lab.time - ms);
  expect(await it.after(50, behind(1e11))).toEqual([]);
  expect((await it.after(20, behind(1e11))).toSorted()).toEqual([
    'firing clock-skew n2',
    'firing clock-skew n3',
  ]);
  expect(await it.after(20, behind(3_000))).toEqual(['resolved clock-skew n2']);
});

test('an old copy fires, and a dead holder only gives node-down', async () => {
  const it = await AlertWorld.with({ services: { db: mounting('data') } });
  const [holder = ''] = it.world.copies();
  it.world.lagging.add(holder);
  it.world.lab.time += 7_200_000;
  it.world.now += 7_200_000;
  expect(await it.after(60)).toEqual(['firing volume-copy-old data']);
  it.world.lagging.clear();
  expect(await it.after(20)).toEqual(['resolved volume-copy-old data']);
  it.world.kill(holder);
  expect(await it.after(900)).toEqual([`firing node-down ${holder}`]);
  expect(it.transcript.lastSummary).toContain('the copy of volume data');
});

test('an overdue backup fires until one succeeds', async () => {
  const backups = await BackupWorld.with({ data: {} });
  const it = new AlertWorld(backups.world);
  it.world.run(manifest({ channels }, 'watch'));
  backups.error = 'connection refused';
  await backups.at('03T12:00');
  expect(await it.after(40)).toContain('firing backup-old data');
  backups.error = undefined;
  await backups.at('04T03:00');
  expect(await it.after(10)).toEqual(['resolved backup-old data']);
});

test('a backup of the state that stays incomplete fires until it is stored', async () => {
  const it = await AlertWorld.with({});
  const { world } = it;
  world.run({ kind: 'stateBackup.begin', reason: 'daily', fingerprint: '', voters: ['n1'] });
  expect(await it.after(5)).toEqual([]);
  world.lab.time += 3_600_000;
  expect(await it.after(5)).toEqual(['firing backup-old cluster.state']);
  it.deadPeers.add('n1');
  expect(await it.after(40)).toEqual(['firing peer-down n1']);
  const [backup] = world.lab.state.table('backup').values();
  const copy = { kind: 'peer', name: 'n1', state: 'stored' } as const;
  world.run({ kind: 'stateBackup.report', name: backup?.metadata.name ?? '', copy });
  expect(await it.after(10)).toEqual(['resolved backup-old cluster.state']);
});

test('a member cluster that is away fires until it reconnects', async () => {
  const it = await AlertWorld.with({});
  const { world } = it;
  const name = 'cabin';
  world.run({
    kind: 'cluster.invite',
    name,
    spec: {},
    invitation: { id: '0'.repeat(64), expires: '', generation: 1 },
  });
  const uid = world.lab.state.table('cluster').get(name)?.metadata.uid ?? '';
  world.run({ kind: 'cluster.report', fence: world.lab.fence, name, uid, state: 'away' });
  expect(await it.after(5)).toEqual([]);
  world.lab.time += 120_000;
  expect(await it.after(5)).toEqual(['firing cluster-away cabin']);
  world.run({ kind: 'cluster.report', fence: world.lab.fence, name, uid, state: 'connected' });
  expect(await it.after(10)).toEqual(['resolved cluster-away cabin']);
});

test.each([
  ['access denied', 45],
  ['Could not resolve host: example.org', 900],
])('a repository whose polls fail with "%s" fires after %i s, until one succeeds', async (error, seconds) => {
  const it = await AlertWorld.with({});
  const spec = repositoryBodySchema.parse({ url: 'file:///srv/site.git' });
  it.world.run({ kind: 'repository.put', name: 'site', spec });
  it.poll = { at: '', error, warnings: [] };
  expect(await it.after(5)).toEqual([]);
  it.world.lab.time += (seconds - 15) * 1_000;
  expect(await it.after(5)).toEqual([]);
  expect(await it.after(10)).toEqual(['firing repository-failing site']);
  it.poll = undefined;
  expect(await it.after(10)).toEqual([]);
  it.poll = { at: '', warnings: [] };
  expect(await it.after(10)).toEqual(['resolved repository-failing site']);
});

test.each([
  [false, ['firing crash-loop web', 'firing run-failed dump']],
  [true, []],
])('a failing deployment with preview: %s gives %j', async (isPreview, lines) => {
  const it = await AlertWorld.with({});
  const { world } = it;
  const spec = { services: [{ name: 'web', image: 'web' }], jobs: [{ name: 'dump', image: 'dump' }] };
  const text = JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'site' }, spec });
  const commit = { id: 'a'.repeat(40), author: 'Ada', message: 'Try it' };
  world.run({ kind: 'repository.put', name: 'site', spec: repositoryBodySchema.parse({ url: '/srv/site' }) });
  const { uid, generation } = world.lab.state.table('repository').get('site')!.metadata;
  const result = world.run({
    kind: 'deployment.start',
    fence: world.lab.fence,
    name: 'site',
    uid,
    generation,
    target: { owner: 'site-x', branch: 'x', commit, ...(isPreview && { preview: true }) },
    content: { manifests: parseManifests(text, 'json'), secrets: [], settings: [], notes: [] },
  });
  expect(result).toMatchObject({ kind: 'applied' });
  world.run({ kind: 'job.run', name: 'dump' });
  await it.after(20);
  crash(it, 'web');
  it.finish('dump', 1);
  expect(await it.after(20)).toEqual(lines);
});

test('a service that waits for a long migration gives no alert', async () => {
  const services = { migrate: { restart: 'never' }, web: { dependsOn: ['migrate'] } };
  const it = await AlertWorld.with({ services, together: true });
  expect(await it.after(200)).toEqual([]);
  expect(it.world.condition('web', 'Progressing')).toContain('DependencyMissing');
});

test('the hottest and the fullest GPU of a node count', async () => {
  const it = await AlertWorld.with({});
  const gpus = ['a', 'b'].map((id) => ({ id, vendor: 'nvidia' as const, model: 'T4', memory: 100 }));
  it.world.connect('n2', { facts: { arch: 'x64', gpus, disks: [], runtimes: [] } });
  const used = [
    { id: 'a', celsius: 40, memory: 99 },
    { id: 'b', celsius: 95, memory: 1 },
  ];
  it.nodeUsage = [{ node: 'n2', cpu: 0, memory: 0, gpus: used, capacity: { cpu: 1, memory: 1, gpus } }];
  expect(await it.after(70)).toEqual(['firing gpu-full n2', 'firing gpu-hot n2']);
});

test('the disks of volumes count as filling, and one that is missing fires', async () => {
  const it = await AlertWorld.with({});
  const { lab } = it.world;
  const volumeDisks = [{ used: 95, size: 100 }];
  it.nodeUsage = [
    { node: 'n2', cpu: 0, memory: 0, disk: 1, volumeDisks, capacity: { cpu: 1, memory: 1, disk: 100 } },
  ];
  const places = [{ name: 'default', id: 'a', problem: { kind: 'missing', message: '' } } as const];
  it.world.run({ kind: 'node.places', fence: lab.fence, node: 'n3', places });
  expect(await it.after(70)).toEqual(['firing disk-filling n2', 'firing disk-unavailable n3']);
});

test('a node that stops services for their lease has an event each time, and fires the second time', async () => {
  const it = await AlertWorld.with({ services: { db: {} } });
  const { lab } = it.world;
  const report = (id: string): unknown =>
    it.world.run({ kind: 'node.isolated', fence: lab.fence, node: 'n1', id, services: ['db'] });
  for (const id of ['a', 'a']) report(id);
  expect(await it.after(70)).toEqual([]);
  report('b');
  expect(await it.after(70)).toEqual(['firing node-isolated n1']);
  expect([...lab.state.events.values()].find(({ spec }) => spec.reason === 'LeaseExpired')).toMatchObject({
    spec: { regarding: { name: 'db' } },
    status: { count: 2 },
  });
});

test('a volume that is held back fires, with the ways out', async () => {
  const it = await AlertWorld.with({ services: { db: mounting('data') } });
  const { world } = it;
  world.stalled.add('n1');
  const volume = volumeEpoch(world.row());
  const faults = [{ ...volume, kind: 'heldBack', message: '' } as const];
  world.states.onReport('n1', {
    ...present(world.states.current.get('n1'), 'a report'),
    missing: [volume],
    faults,
  });
  expect(await it.after(20)).toEqual(['firing volume-held-back data']);
  expect(it.transcript.lastSummary).toMatch(/volume failover data.*volume accept data/);
});

test('a failing channel fires', async () => {
  const it = await AlertWorld.with({});
  const { state, fence } = it.world.lab;
  const resourceVersion = state.table('channel').get('phone')?.metadata.resourceVersion ?? '';
  it.world.run({ kind: 'channel.report', fence, name: 'phone', resourceVersion, error: 'status 500' });
  expect(await it.after(70)).toEqual(['firing channel-failing phone']);
});

test('without channels and rules, a problem costs one write once it has lasted a minute, and a shorter one none', async () => {
  const it = new AlertWorld(await CopyWorld.with());
  const setDisk = (used: number): void => {
    it.nodeUsage = [
      { node: 'n2', cpu: 0, memory: 0, disk: used, capacity: { cpu: 1, memory: 1, disk: 100 } },
    ];
  };
  setDisk(95);
  await it.after(50);
  setDisk(50);
  await it.after(30);
  expect(it.writes).toBe(0);
  setDisk(95);
  const beganMs = it.world.lab.time;
  expect(await it.after(300)).toEqual(['firing disk-filling n2']);
  expect(it.writes).toBe(1);
  const [incident] = it.status('disk-filling')?.incidents ?? [];
  expect(incident?.summary).toContain('95 % full');
  expect(Date.parse(incident?.since ?? '') - beganMs).toBeLessThan(10_000);
  setDisk(50);
  await it.after(30);
  expect(it.status('disk-filling')).toBeUndefined();
});

test('a synchronous volume fires when it is nearly full or has lost its mirror, but not in its first sync', async () => {
  const it = await AlertWorld.with({});
  const devices = addMirrors(it.world, ['n1', 'n2']);
  devices.phase = 'syncing';
  it.world.applyApp({ volumes: [synchronous] });
  expect(await it.after(50)).toEqual([]);
  delete devices.phase;
  devices.usedPercent = 93;
  expect(await it.after(40)).toEqual(['firing volume-filling data']);
  devices.usedPercent = 50;
  expect(await it.after(60)).toEqual(['resolved volume-filling data']);
  it.world.kill('n2');
  expect(await it.after(60)).toContain('firing volume-no-mirror data');
  it.world.connect('n2');
  expect(await it.after(60)).toContain('resolved volume-no-mirror data');
});
