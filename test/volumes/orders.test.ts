// Two agents with their copiers follow the orders of leaders that the test plays, also orders that arrive late or cannot be met.

import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { asDamaged, copyPaths, writeRecord } from '../../agent/volumes/copier/records.ts';
import { VolumeDirectories } from '../../agent/volumes/directories.ts';
import { keptIn } from '../../agent/volumes/layout.ts';
import { Sizes } from '../../agent/volumes/orders/sizes.ts';
import { Faults } from '../../agent/volumes/places/faults.ts';
import type { Workload } from '../../src/model/objects.ts';
import type { GroupOrder, VolumeState } from '../../src/protocol/agent/volume-orders.ts';
import { impatient, script, temporaryDirectory } from '../agent/rig.ts';
import { claim, VolumeRig } from '../agent/volume-rig.ts';
import { until } from '../e2e/until.ts';

const appending: Workload = script(
  `require('fs').appendFileSync(process.env.ORION_VOLUME_DB + '/rows', 'x')`,
  {
    volumes: [{ volume: 'db' }],
    restart: 'never',
  },
);
const rowsIn = (data: string): string => fs.readFileSync(join(data, 'rows'), 'utf8');

const db: GroupOrder['volumes'][number] = { ...claim, isCopied: true, exclude: [], keepBeforeRollout: 0 };
const group: GroupOrder = {
  owner: 'node-1',
  volumes: [db],
  holders: [],
  everySeconds: 3_600,
  pauseSeconds: 60,
  megabytesPerSecond: 50,
  copyTasks: [],
};
const move = {
  id: 'move-1',
  kind: 'move',
  to: 'node-2',
  step: 'finishing',
  since: '2026-01-01T00:00:00Z',
} as const;
const from = (number: number): typeof db => ({
  ...db,
  epoch: 2,
  origin: { kind: 'copy', generation: { epoch: 1, number } },
});

async function nodeNamed(nodeId: string): Promise<VolumeRig> {
  return VolumeRig.start({ nodeId, timing: { ...impatient, launchHoldMs: 0 } });
}

function order(rig: VolumeRig, ...groups: GroupOrder[]): void {
  const { epoch, term, version } = rig.leader;
  rig.order({ type: 'volumes.orders', version: { epoch, term, version }, groups, discard: [] });
}

const stateOf = ({ leader }: VolumeRig): VolumeState | undefined =>
  leader.messages.findLast((message) => message.type === 'volumes.state');

function reported<T>(
  rig: VolumeRig,
  what: string,
  read: (state: VolumeState) => T | undefined | false,
): Promise<T> {
  return until(`${rig.nodeId} reports ${what}`, () => {
    const state = stateOf(rig);
    const value = state && read(state);
    if (value === undefined || value === false) throw new Error(JSON.stringify(state));
    return value;
  });
}

/** Resolves with the holders of `held`, once `rig` listens. */
async function hold(rig: VolumeRig, held: GroupOrder): Promise<GroupOrder['holders']> {
  const holder = { node: rig.nodeId, address: '127.0.0.1' };
  order(rig, { ...held, holders: [holder] });
  return [{ ...holder, port: await reported(rig, 'its port', ({ port }) => port) }];
}

async function withData(): Promise<[owner: VolumeRig, other: VolumeRig]> {
  const [owner, other] = [await nodeNamed('node-1'), await nodeNamed('node-2')];
  order(owner, group);
  await owner.create('first', appending);
  return [owner, other];
}

async function withCopy(): Promise<VolumeRig> {
  const [owner, holder] = await withData();
  order(owner, { ...group, holders: await hold(holder, group) });
  await reported(holder, 'a copy', ({ copies }) => copies[0]);
  return holder;
}

const untilWaits = (rig: VolumeRig, id: string, what: string): Promise<unknown> =>
  rig.leader.status(id, ({ message }) => message?.includes(what) === true);

test('a holder refuses a former owner, which has not heard of the next epoch', async () => {
  const [owner, holder] = await withData();
  const holders = await hold(holder, { ...group, owner: 'node-3', volumes: [from(1)] });
  order(owner, { ...group, holders, copyTasks: ['copy-1'] });

  const { error } = await reported(owner, 'a result', ({ results }) => results[0]);
  expect(error).toMatch(/^node-2: .*no order to take db/);
  expect(stateOf(holder)?.copies).toEqual([]);
});

test('a copy becomes the volume only if it is as new as the origin, and its whole group is there', async () => {
  const holder = await withCopy();
  const uploads = { ...from(1), name: 'uploads', uid: 'uid-2' };
  for (const volumes of [[from(2)], [from(1), uploads]]) {
    order(holder, { ...group, owner: 'node-2', volumes });
    await reported(holder, 'missing volumes', ({ missing }) => missing.length === volumes.length);
    expect(stateOf(holder)).toMatchObject({ directories: [], copies: [{ uid: db.uid }] });
  }

  order(holder, { ...group, owner: 'node-2', volumes: [from(1)] });
  expect(await holder.run('second', appending, { ...claim, epoch: 2 })).toMatchObject({
    reason: 'COMPLETED',
  });
  expect(rowsIn(holder.data)).toBe('xx');
  expect(fs.readdirSync(holder.path).toSorted()).toEqual(['data', 'volume.json']);
  await reported(holder, 'no copy', ({ copies }) => copies.length === 0);
});

async function afterLastCopy(): Promise<[owner: VolumeRig, target: VolumeRig]> {
  const [owner, target] = await withData();
  const moving = { ...group, volumes: [{ ...db, operation: move }] };
  order(owner, { ...moving, holders: await hold(target, moving) });
  expect(await reported(owner, 'a result', ({ results }) => results[0])).toMatchObject({
    generation: { number: 1 },
  });
  return [owner, target];
}

test('after the last copy of a move, nothing starts until a leader says that it was given up', async () => {
  const [owner] = await afterLastCopy();
  await owner.restart(() => fs.rmSync(join(owner.dataDir, 'volume-orders.json')));
  owner.leader.desire(owner.replica('second', appending));
  await untilWaits(owner, 'second', 'the leader to confirm');
  expect(rowsIn(owner.data)).toBe('x');

  order(owner, group);
  await owner.leader.status('second', { reason: 'COMPLETED' });
  expect(rowsIn(owner.data)).toBe('xx');
});

test('after a move, the former owner has a whole copy before the new owner has sent one', async () => {
  const [former] = await afterLastCopy();
  await hold(former, { ...group, owner: 'node-2', volumes: [from(1)] });
  await reported(
    former,
    'a copy, and no directory',
    (state) => state.copies.length > state.directories.length,
  );
  expect(stateOf(former)).toMatchObject({ copies: [{ generation: { epoch: 1, number: 1 } }], kept: [] });

  order(former, { ...group, volumes: [{ ...from(1), epoch: 3 }] });
  await former.run('second', appending, { ...claim, epoch: 3 });
  expect(rowsIn(former.data)).toBe('xx');
});

test('a move sets nothing aside on a further holder, which misses its last copy', async () => {
  const [[owner, target], further] = [await withData(), await nodeNamed('node-3')];
  const remaining = await hold(further, group);
  const holders = [...(await hold(target, group)), ...remaining];
  order(owner, { ...group, holders });
  await reported(further, 'a copy', ({ copies }) => copies[0]);
  await owner.run('second', appending);
  for (const step of ['preparing', 'finishing'] as const) {
    const moving = { ...group, holders, volumes: [{ ...db, operation: { ...move, step } }] };
    for (const rig of [target, owner]) order(rig, moving);
    await reported(owner, step, ({ results }) => results.some((one) => one.step === step));
  }

  const moved = { ...group, owner: 'node-2', volumes: [from(2)], holders: remaining };
  for (const rig of [further, target]) order(rig, moved);
  await reported(further, 'the next epoch', ({ copies }) => copies[0]?.generation.epoch === 2);
  expect(keptIn(join(further.dataDir, 'volumes/.kept'))).toEqual([]);
});

test('a replica stops as soon as its volume has a fault, without a poll', async () => {
  const owner = await VolumeRig.start({ timing: { ...impatient, adoptedPollMs: 3_600_000 } });
  order(owner, group);
  await owner.create('first', appending);
  const serving = script('setInterval(() => {}, 1_000)', { volumes: [{ volume: 'db' }] });
  owner.leader.desire(owner.replica('server', serving));
  await owner.leader.status('server', { state: 'running' });

  const { epoch, term, version } = owner.leader;
  const witnesses = [{ uid: db.uid, node: 'node-2', epoch: 1, number: 1 }];
  owner.order({
    type: 'volumes.orders',
    version: { epoch, term, version },
    groups: [group],
    discard: [],
    witnesses,
  });
  const { message } = await owner.leader.status(
    'server',
    // A slow start has reported that it waits for the volume.
    (one) => one.state !== 'running' && /^(?!it waits).*db/.test(one.message ?? ''),
  );
  expect(message).toContain('older than the copy on node-2');
});

test('an outdated directory is set aside after its last program has ended, and nothing starts on it', async () => {
  const [former] = await withData();
  const running = former.replica('long', { ...appending, ...script('setInterval(() => {}, 1e6)') });
  former.leader.desire(running);
  await former.leader.status('long', { state: 'running' });
  await hold(former, { ...group, owner: 'node-2', volumes: [from(1)] });
  former.leader.desire(running, former.replica('late', appending));
  expect(await former.leader.status('late', { state: 'failed' })).toMatchObject({ reason: 'VOLUME_MISSING' });
  expect(stateOf(former)).toMatchObject({ directories: [claim], kept: [] });

  former.leader.desire();
  const { reason, path } = await reported(former, 'kept data', ({ kept }) => kept[0]);
  expect([reason, rowsIn(path), fs.existsSync(former.path)]).toEqual(['failover', 'x', false]);
});

test('with automatic failover, a node acknowledges the fence only for replicas that stop, and a new agent waits for orders', async () => {
  const [owner] = await withData();
  const fenced = { ...group, fence: 'fence-1' };
  order(owner, { ...fenced, copyTasks: ['copy-1'] });
  await reported(owner, 'a result', ({ results }) => results[0]);
  expect(stateOf(owner)?.fences).toEqual([]);
  owner.leader.desire();
  order(owner, fenced);
  await reported(owner, 'the fence', ({ fences }) => fences.includes('fence-1'));

  await owner.restart();
  owner.leader.desire(owner.replica('second', appending));
  await untilWaits(owner, 'second', 'the leader to confirm');
  order(owner, fenced);
  await owner.leader.status('second', { reason: 'COMPLETED' });
});

test('a replica that the fence spares does not hold up its acknowledgement, and starts without orders', async () => {
  const [owner] = await withData();
  const replica = owner.replica('second', appending);
  order(owner, { ...group, fence: 'fence-1', spared: { users: ['first', 'second'], volumes: [db.uid] } });
  await reported(owner, 'the fence', ({ fences }) => fences.includes('fence-1'));

  await owner.restart();
  owner.leader.desire(replica);
  await owner.leader.status('second', { reason: 'COMPLETED' });
  expect(rowsIn(owner.data)).toBe('xx');
});

test('a replica that crashes during an outage restarts within its long lease', async () => {
  const [owner] = await withData();
  const program = script(
    `require('fs').appendFileSync(process.env.ORION_VOLUME_DB + '/rows', 'y'); setInterval(() => {}, 1e6)`,
    { volumes: [{ volume: 'db' }] },
  );
  owner.leader.desire({ ...owner.replica('long', program), onIsolation: 'stop', leaseSeconds: 300 });
  order(owner, { ...group, fence: 'fence-1' });
  const { pid } = await owner.leader.status('long', { state: 'running' });
  await reported(owner, 'the fence', ({ fences }) => fences.includes('fence-1'));
  await until('it has written', () => rowsIn(owner.data) === 'xy');
  const { length } = owner.leader.hellos;
  owner.leader.greet = (socket) => socket.close();
  owner.leader.drop();
  await until('the session has ended', () => owner.leader.hellos.length > length);
  process.kill(pid!, 'SIGKILL');
  await until('it has started again', () => rowsIn(owner.data) === 'xyy');
});

test('a new owner without its disk reports the volume as missing, and promotes its copy once the disk is back', async () => {
  const holder = await withCopy();
  const [link, disk] = [join(holder.dataDir, 'volumes'), temporaryDirectory()];
  await holder.restart(() => {
    fs.renameSync(link, join(disk, 'away'));
    fs.symlinkSync(join(disk, 'mounted'), link);
  });
  order(holder, { ...group, owner: 'node-2', volumes: [from(1)] });
  await reported(holder, 'a missing volume', ({ missing }) => missing[0]);

  fs.renameSync(join(disk, 'away'), join(disk, 'mounted'));
  await holder.run('second', appending, { ...claim, epoch: 2 });
  expect(rowsIn(holder.data)).toBe('xx');
});

test('an import takes effect although another volume of its group is missing, and its owner gives up its former copy', async () => {
  const [holder, path] = [await withCopy(), temporaryDirectory()];
  fs.writeFileSync(join(path, 'rows'), 'imported');
  const operation = { ...move, kind: 'import', step: 'preparing', source: { kind: 'path', path } } as const;
  order(holder, { ...group, volumes: [{ ...db, operation }] });
  expect(await reported(holder, 'a result', ({ results }) => results[0])).not.toHaveProperty('error');

  const imported = { ...db, epoch: 2, origin: { kind: 'staged', operation: move.id } } as const;
  const groups = [
    { ...group, owner: 'node-2', volumes: [imported, { ...from(1), name: 'uploads', uid: 'uid-2' }] },
  ];
  order(holder, ...groups);
  await reported(holder, 'a directory', ({ directories }) => directories[0]);
  expect(rowsIn(holder.data)).toBe('imported');
  expect(stateOf(holder)).toMatchObject({ missing: [{ name: 'uploads' }], copies: [{ uid: db.uid }] });

  const { epoch, term, version } = holder.leader;
  const discard = [{ ...claim, epoch: 2 }];
  holder.order({ type: 'volumes.orders', version: { epoch, term, version }, groups, discard });
  await reported(holder, 'no copy', ({ copies }) => copies.length === 0);
});

test('the target of a move that has failed removes what has arrived', async () => {
  const [owner, target] = await withData();
  fs.writeFileSync(join(owner.data, 'large'), randomBytes(8_000_000));
  const operation = { ...move, step: 'preparing' } as const;
  const moving = { ...group, megabytesPerSecond: 0.01, volumes: [{ ...db, operation }] };
  order(owner, { ...moving, holders: await hold(target, moving) });
  const copies = join(target.dataDir, 'volumes', '.copies');
  await until('the copy has begun', () => fs.existsSync(join(copies, db.uid, 'data')));

  for (const rig of [target, owner]) order(rig);
  await until('the copy is gone', () => fs.readdirSync(copies).length === 0);
  expect(stateOf(target)?.copies).toEqual([]);
});

test('a damaged copy stays although no order names it', async () => {
  const holder = await withCopy();
  const copies = join(holder.dataDir, 'volumes', '.copies');
  order(holder);
  await holder.restart(() => {
    writeRecord(copies, asDamaged(claim));
    fs.mkdirSync(copyPaths(copies, 'uid-2').data, { recursive: true });
    writeRecord(copies, { ...claim, uid: 'uid-2' });
  });
  await until('the unfinished copy is gone', () => fs.readdirSync(copies).length < 2);
  expect(rowsIn(copyPaths(copies, db.uid).data)).toBe('x');
});

test('a requested copy fails during a move, whose target alone would get it', async () => {
  const [owner, target] = await withData();
  const moving = { ...group, volumes: [{ ...db, operation: { ...move, step: 'preparing' } as const }] };
  order(owner, { ...moving, holders: await hold(target, moving), copyTasks: ['copy-1'] });
  const { error } = await reported(owner, 'a result', ({ results }) =>
    results.find(({ id }) => id === 'copy-1'),
  );
  expect(error).toContain('a move is in progress');
});

test('what cannot be read counts as missing, and stops neither the agent nor other volumes', async () => {
  const owner = await nodeNamed('node-1');
  await owner.create('first', appending);
  await owner.restart(() => {
    for (const name of ['.scratch', '.copies', 'uploads'])
      fs.symlinkSync(name, join(owner.dataDir, 'volumes', name));
  });
  order(owner, { ...group, volumes: [{ ...db, name: 'uploads', uid: 'uid-2' }] }, group);
  await reported(owner, 'a missing volume', ({ missing }) => missing[0]);
  expect(stateOf(owner)).toMatchObject({ missing: [{ name: 'uploads' }], directories: [claim] });
});

/** `spawn` then throws, as it does without memory. */
function preventSpawning(): void {
  vi.stubEnv('TOO_LARGE', 'x'.repeat(4_000_000));
  onTestFinished(() => void vi.unstubAllEnvs());
}

test('a copier that cannot be spawned is reported, and tried again', async () => {
  const holder = await nodeNamed('node-2');
  preventSpawning();
  const holding = hold(holder, group);
  const { message } = await reported(holder, 'a warning', ({ warnings }) => warnings[0]);
  expect(message).toContain('E2BIG');
  vi.unstubAllEnvs();
  await holding;
});

test('a holder reports its copies although no copier has started', async () => {
  const holder = await withCopy();
  await holder.restart(preventSpawning);
  const state = await reported(holder, 'a warning', (one) => one.warnings.length > 0 && one);
  expect(state.copies).toMatchObject([{ uid: db.uid, generation: { epoch: 1, number: 1 } }]);
});

test('a volume has no size while du cannot be spawned', async () => {
  preventSpawning();
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const onChange = vi.fn<() => void>();
  const sizes = new Sizes(new VolumeDirectories(temporaryDirectory()), onChange);
  sizes.want([claim]);
  vi.advanceTimersToNextTimer();
  vi.useRealTimers();
  await expect.poll(() => onChange).toHaveBeenCalledOnce();
  sizes.close();
  expect(sizes.of(claim.uid)).toEqual({});
});

test('starts, stops and regular copies of a steady volume need no review, and a replaced directory is still noticed', async () => {
  const [owner, holder] = await withData();
  order(owner, { ...group, everySeconds: 1, holders: await hold(holder, group) });
  const review = vi.spyOn(Faults.prototype, 'review');
  onTestFinished(() => review.mockRestore());
  let runs = 0;
  await until('a replica has run, and was copied, without a review', async () => {
    const last = await reported(holder, 'a copy', ({ copies }) => copies[0]?.generation.number);
    review.mockClear();
    await owner.run(`run-${++runs}`, appending);
    await reported(holder, 'the next copy', ({ copies }) => copies[0]?.generation.number !== last);
    return review.mock.calls.length === 0;
  });

  order(owner, group);
  await owner.run('last', appending);
  fs.renameSync(owner.data, `${owner.data}.away`);
  fs.mkdirSync(owner.data);
  await reported(owner, 'that the volume is missing', ({ missing }) => missing[0]);
});
