// A restore that also gives an app the version of its data: what starts when, and what a forged record can achieve.

import { expect, test } from 'vitest';
import { groupIn } from '../../src/features/volumes/control/groups.ts';
import type { FetchImage } from '../../src/features/volumes/control/version-images.ts';
import { membersOfVersion } from '../../src/features/volumes/control/version-members.ts';
import { describeGroup } from '../../src/features/volumes/versions/describe.ts';
import { versionComparer } from '../../src/features/volumes/versions/differences.ts';
import { planVersion } from '../../src/features/volumes/versions/restore-plan.ts';
import { present } from '../../src/lib/assert.ts';
import type { CommandBody } from '../../src/model/command.ts';
import type { VolumeGroup } from '../../src/model/volumes/groups.ts';
import type { RecordedMember, VersionRecord } from '../../src/model/volumes/version-schema.ts';
import {
  membersAfterStart,
  parseRecord,
  recordTextOf,
  summarizeMember,
} from '../../src/model/volumes/versions.ts';
import { redact } from '../../src/server/api/resources/visible.ts';
import { rowsOf } from '../../src/server/state/rows.ts';
import { diagnose } from '../../src/views/explain/diagnosis.ts';
import { asDeveloper, secure } from '../state/roles.ts';
import type { Members } from './app-world.ts';
import { secret } from './backup-world.ts';
import { mounting } from './copy-world.ts';
import { nodes } from './data-world.ts';
import { OperationWorld } from './operation-world.ts';

/** `web` mounts nothing, and the app lacks `together`, so no volume ties it to `db`. */
const shop = (version: number, db: object = {}): Members => ({
  db: { image: `db:${version}`, ...mounting('data'), env: { MODE: '${settings.mode}' }, ...db },
  web: { image: `web:${version}` },
});

const setMode = (data: string): CommandBody => ({ kind: 'setting.put', name: 'mode', data });

const groupOf = ({ lab: { state } }: OperationWorld): VolumeGroup =>
  groupIn(state, present(state.table('volume').get('data'), 'the volume exists'));

/** What the node of the volume has recorded once all that runs has started. */
function recordOf(world: OperationWorld): VersionRecord {
  const { members } = describeGroup(groupOf(world), rowsOf(world.lab.state));
  return present(parseRecord(recordTextOf(members.map(({ member }) => member)) ?? ''), 'it has a record');
}

/** Version 2 runs, and the record is of version 1. */
async function updated(db: object = {}): Promise<{ world: OperationWorld; record: VersionRecord }> {
  const world = await OperationWorld.with({ db: mounting('data') });
  secure('locked', world.lab);
  world.run(setMode('old'));
  await world.deployApp(shop(1, db), { jobs: { sweep: { image: 'web:1' } } });
  const record = recordOf(world);
  world.run(setMode('new'));
  await world.deployApp(shop(2), { jobs: { sweep: { image: 'web:2' } } });
  return { world, record };
}

function restoring(world: OperationWorld, record: VersionRecord): CommandBody {
  const rows = rowsOf(world.lab.state);
  const version = planVersion(record, membersOfVersion(groupOf(world), rows), rows);
  const sources = { data: { kind: 'kept', volume: 'data', id: 'entry' } } as const;
  return {
    kind: 'volume.begin',
    id: 'restore',
    operation: 'restore',
    name: 'data',
    to: 'n1',
    sources,
    version,
  };
}

/** The image and the mode of each process. */
const programs = (world: OperationWorld): string[] =>
  ['db', 'web'].flatMap((name) =>
    world
      .running(name)
      .map(({ spec: { workload } }) => [workload.image, workload.env['MODE']].join(' ').trim()),
  );

/** From now on, collects `IMAGE on EPOCH` for each replica that exists together with an epoch of the volume. */
function watchMeetings(world: OperationWorld): Set<string> {
  const met = new Set<string>();
  const { onChanges } = world;
  world.onChanges = (changes) => {
    onChanges(changes);
    for (const { spec, status } of world.lab.state.assignments.values())
      if (status.state !== 'exited') met.add(`${spec.workload.image} on ${world.volume().epoch}`);
  };
  return met;
}

const forged = (record: VersionRecord, fields: object): VersionRecord => ({
  ...record,
  members: record.members.map((one) =>
    one.name === 'db' ? { ...one, program: { ...one.program, ...fields } } : one,
  ),
});

test('data and version change together, also on a cordoned node, and neither version meets the other data', async () => {
  const { world, record } = await updated();
  const differences = (): string[] =>
    versionComparer(
      groupOf(world),
      rowsOf(world.lab.state),
    )(record.members.map(summarizeMember)).differences.map(({ message }) => message);
  expect(differences()).toEqual([
    'db ran db:1 with other values on this data, and now has db:2',
    'web ran web:1 on this data, and now has web:2',
    'job/sweep ran web:1 on this data, and now has web:2',
  ]);
  for (const name of nodes) world.run({ kind: 'node.schedule', name, schedulable: false });
  const met = watchMeetings(world);
  expect(world.run(restoring(world, record))).toEqual({ kind: 'done' });
  await world.complete();
  await world.settle();
  expect(programs(world)).toEqual(['db:1 old', 'web:1']);
  expect([...met].sort()).toEqual(['db:1 on 2', 'db:2 on 1', 'web:1 on 2', 'web:2 on 1']);
  expect(world.lab.state.table('job').get('sweep')?.spec.image).toBe('web:1');
  expect(world.lab.state.settings.get('mode')?.spec.data).toBe('new');
  expect(differences()).toEqual([]);
});

test.each<[string, (world: OperationWorld) => unknown]>([
  [
    'the node fails to stage the data',
    (world) => world.report({ error: 'the node fails to stage the data' }),
  ],
  [
    'the leader changed',
    async (world) => {
      world.report();
      await world.react([]);
      expect(world.volume().operation?.step).toBe('stopping');
      world.newTerm(nodes);
      world.operations.start(world.lab.term);
    },
  ],
  [
    'web was changed meanwhile',
    (world) => {
      world.run({ kind: 'service.restart', name: 'web' });
      world.report();
    },
  ],
])('a restore changes no version if %s', async (error, disturb) => {
  const { world, record } = await updated();
  const met = watchMeetings(world);
  world.run(restoring(world, record));
  await disturb(world);
  await world.settle();
  expect(world.volume().results?.[0]?.error).toBe(error);
  expect(programs(world)).toEqual(['db:2 new', 'web:2']);
  expect([...met].sort()).toEqual(['db:2 on 1', 'web:2 on 1']);
});

test.each<[string, Awaited<ReturnType<FetchImage>>]>([
  ['manifest unknown', { error: 'manifest unknown' }],
  ['the agent did not respond', undefined],
])('the app runs on untouched if an image cannot be fetched: %s', async (error, response) => {
  const { world, record } = await updated();
  const before = [world.running('db'), world.running('web')];
  world.fetchImage = async (_node, { service }) => (service === 'web' ? response : {});
  world.run(restoring(world, record));
  await world.complete();
  await world.pass(5);
  expect(world.volume().results?.[0]?.error).toMatch(
    new RegExp(`^n\\d could not fetch the image of web .*: ${error}$`),
  );
  expect([world.running('db'), world.running('web'), world.volume().epoch]).toEqual([...before, 1]);
});

test('the app stops only once its nodes have the images, however long that takes, and also under a new leader', async () => {
  const { world, record } = await updated();
  const [web] = world.running('web');
  const asked: string[] = [];
  const signals: AbortSignal[] = [];
  world.fetchImage = (_node, _replica, signal) => (signals.push(signal), new Promise(() => {}));
  world.run(restoring(world, record));
  await world.complete();
  for (let minute = 0; minute < 15; minute += 1) await world.tick(60_000);
  expect([world.volume().operation?.step, programs(world)]).toEqual(['preparing', ['db:2 new', 'web:2']]);
  world.fetchImage = async (node, { workload }) => (asked.push(`${workload.image} on ${node}`), {});
  world.newTerm(nodes);
  world.operations.start(world.lab.term);
  await world.settle();
  expect(signals.map(({ aborted }) => aborted)).toEqual([true]);
  expect(asked).toEqual(['db:1 on n1', `web:1 on ${web?.spec.node}`]);
  expect(programs(world)).toEqual(['db:1 old', 'web:1']);
});

test('a stopped member without volumes fetches its image where it has run, and not where the data is', async () => {
  const { world, record } = await updated();
  const { metadata, spec } = present(world.running('web')[0], 'it runs');
  world.run(world.lab.reporting(metadata.name, 'running', { image: { id: 'id-2', digests: [] } }));
  world.run({ kind: 'app.stop', name: 'shop' });
  await world.settle();
  const asked: string[] = [];
  world.fetchImage = async (node, { service }) => (asked.push(`${service} on ${node}`), {});
  world.run(restoring(world, record));
  await world.complete();
  expect(spec.node).not.toBe('n1');
  expect(asked).toEqual(['db on n1', `web on ${spec.node}`]);
});

test('the restore of a lost volume does not depend on a registry', async () => {
  const { world, record } = await updated();
  world.fetchImage = async () => ({ error: 'the registry is lost, too' });
  await world.pullPlug('n1');
  await world.settle();
  expect(world.run({ ...restoring(world, record), to: 'n2' } as CommandBody)).toEqual({ kind: 'done' });
  await world.complete();
  await world.settle();
  expect([world.volume().node, programs(world)]).toEqual(['n2', ['db:1 old', 'web:1']]);
});

test('if the restored version cannot start, the one from before does not take its place', async () => {
  const { world, record } = await updated();
  world.nodeFault = ({ spec }) =>
    spec.workload.image === 'db:1' ? { reason: 'IMAGE_FAILED', message: 'it is gone' } : undefined;
  const met = watchMeetings(world);
  world.run(restoring(world, record));
  await world.complete();
  for (let minute = 0; minute < 15; minute += 1) {
    await world.tick(60_000);
    await world.react();
  }
  expect(world.lab.state.revisionsOf('db').at(-1)).toMatchObject({
    result: 'failed',
    spec: { image: 'db:1' },
  });
  expect(met).not.toContain('db:2 on 2');
});

test('a reader sees which services change, but not the texts of their settings', async () => {
  const { world, record } = await updated();
  world.run(restoring(world, record));
  const seen = redact({ role: 'readonly', isHub: false }, present(groupOf(world).volumes[0], 'it exists'));
  expect(seen?.status.operation?.version?.changes).toEqual([
    { name: 'db' },
    { name: 'web' },
    { name: 'job/sweep' },
  ]);
});

test('only an admin restores a version that was privileged', async () => {
  const { world, record } = await updated({ container: { privileged: true } });
  expect(asDeveloper(world.lab, restoring(world, record))).toBe('FORBIDDEN');
  expect(world.run(restoring(world, record))).toEqual({ kind: 'done' });
});

test.each([
  ['has no such revision', { container: { privileged: true } }],
  ['uses the secret "other"', { secrets: { env: { KEY: '${secrets.other}' } } }],
  ['holds NUL', {}, { mode: '\0' }],
])(
  'a forged record is refused for every role: %s',
  async (message, fields, settings?: RecordedMember['settings']) => {
    const { world, record } = await updated();
    world.run(secret('other'));
    const { members } = forged(record, fields);
    const command = restoring(world, {
      ...record,
      members: members.map((one) => Object.assign({}, one, settings && { settings })),
    });
    expect(asDeveloper(world.lab, command)).not.toBe('OK');
    expect(world.run(command)).toMatchObject({ kind: 'refused', message: expect.stringContaining(message) });
  },
);

test('a version that a developer may have chosen does not get the directories of the current one', async () => {
  const { world, record } = await updated();
  const mounts = [
    { volume: 'data', target: '/data' },
    { source: '/etc', target: '/host' },
  ];
  await world.deployApp(shop(2, { mounts }));
  const privileged = recordOf(world);
  expect(world.run(restoring(world, forged(record, { image: 'db:3' })))).toMatchObject({ kind: 'refused' });
  const escalated = forged(privileged, { container: { privileged: true } });
  expect(world.run(restoring(world, escalated))).toMatchObject({ kind: 'refused' });
  expect(world.run(restoring(world, forged(privileged, { image: 'db:3' })))).toEqual({ kind: 'done' });
});

test('a record gives no other mounts, and one that no manifest could have is refused', async () => {
  const { world, record } = await updated();
  const mounts = {
    mounts: [{ source: '/etc', target: '/etc' }],
    volumes: [{ volume: 'other', target: '/data' }],
  };
  expect(asDeveloper(world.lab, restoring(world, forged(record, mounts)))).toBe('OK');
  await world.tick();
  await world.complete();
  await world.settle();
  const { spec } = world.lab.service('db');
  expect([spec.image, spec.mounts, spec.volumes]).toEqual([
    'db:1',
    undefined,
    [{ volume: 'data', target: '/data' }],
  ]);
  for (const fields of [
    { args: 'text' },
    { image: 'db:3', volumes: [{ volume: 'data', target: '/data', subPath: '../..' }] },
  ])
    expect(() => restoring(world, forged(record, fields))).toThrow('its record is not valid');
});

test('a member keeps its recorded version until its new one has started', async () => {
  const { world, record } = await updated();
  const described = recordOf(world).members.map((member) => ({ member, hasStarted: member.name === 'web' }));
  expect(membersAfterStart(record.members, described)?.map(({ program }) => program['image'])).toEqual([
    'db:1',
    'web:2',
    'web:1',
  ]);
});

/** `db` crashes on the data of version 1, which was restored without that version. */
async function crashingOnRestored(entry?: string): Promise<{ world: OperationWorld; record: VersionRecord }> {
  const { world, record } = await updated();
  const sources = { data: { kind: 'kept', volume: 'data', id: 'entry' } } as const;
  const otherVersion = { services: ['db'], ...(entry !== undefined && { entry }) };
  world.begin({ operation: 'restore', name: 'data', to: 'n1', sources, otherVersion });
  world.crashes = () => true;
  await world.complete();
  await world.complete();
  return { world, record };
}

function nextStep({ lab }: OperationWorld, name: string, laterMs = 0): string | undefined {
  const { state } = lab;
  return diagnose(lab.service(name), {
    services: [...state.services.values()],
    jobs: [],
    nodes: [...state.nodes.values()],
    assignments: [...state.assignments.values()],
    volumes: [...state.table('volume').values()],
    events: [],
    wallMs: lab.time + laterMs,
  }).next;
}

test('a failure on the data of another version names the restore with that version, for a week', async () => {
  const { world, record } = await crashingOnRestored('entry');
  expect(nextStep(world, 'db')).toContain('`orion volume restore app/shop --at entry --with-version`');
  expect(nextStep(world, 'db', 8 * 24 * 3_600_000)).toBeUndefined();
  expect(world.run(restoring(world, record))).toEqual({ kind: 'done' });
  await world.complete();
  await world.complete();
  expect([world.volume().epoch, world.volume().otherVersion]).toEqual([3, undefined]);
});

test('a failure on a restored copy of another version names the history, since the copy does not last', async () => {
  const { world } = await crashingOnRestored();
  expect(nextStep(world, 'db')).toContain('`orion volume history app/shop`');
});
