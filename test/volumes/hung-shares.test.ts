// An agent goes on while a real FUSE server is stopped, and none of its threads waits for that server.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { readLock } from '../../agent/lock.ts';
import { MountGuard } from '../../agent/mounts/guard.ts';
import { ownMountPoints } from '../../agent/mounts/mount-points.ts';
import { dataOf } from '../../agent/mounts/replica-data.ts';
import type { Runtime } from '../../agent/runtimes/runtime.ts';
import { hangsAt, isOnShare, mayBeBusy, observe, spaceOfSync } from '../../agent/shares/shares.ts';
import { Device, type DeviceHost } from '../../agent/volumes/devices/device.ts';
import { VolumeDirectories } from '../../agent/volumes/directories.ts';
import { VolumeLayout } from '../../agent/volumes/layout.ts';
import type { VolumeParts } from '../../agent/volumes/orders/parts.ts';
import { assertReadable } from '../../agent/volumes/orders/reading.ts';
import { Faults, type FaultsOptions } from '../../agent/volumes/places/faults.ts';
import { identityFileOf } from '../../agent/volumes/places/identity.ts';
import { Place } from '../../agent/volumes/places/place.ts';
import { readOr } from '../../src/platform/process/proc-files.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import type { DeviceOrder } from '../../src/protocol/agent/device-orders.ts';
import type { GroupOrder, VolumeState } from '../../src/protocol/agent/volume-orders.ts';
import type { FakeGateway } from '../agent/fake-gateway.ts';
import { agentProcess, assigned, gateway, script, temporaryDirectory } from '../agent/rig.ts';
import { VolumeRig } from '../agent/volume-rig.ts';
import { canMount } from '../copier/disks.ts';
import { until } from '../e2e/until.ts';
import { blockFile, mountShare } from './shares.ts';

const stateOf = ({ messages }: FakeGateway): VolumeState | undefined =>
  messages.findLast((one) => one.type === 'volumes.state');

const sleeper = (id: string, workload: Parameters<typeof script>[1]): Assigned => ({
  ...assigned(id, script('', { command: ['sleep', '9999'], ...workload })),
  service: id,
});

test.skipIf(!canMount('mergerfs'))(
  'a hung named disk, working directory and share in a volume stop nothing else, also after a restart',
  async () => {
    const [dataDir, pool] = [fs.realpathSync(temporaryDirectory()), fs.realpathSync(temporaryDirectory())];
    const [leader, holder] = [await gateway(), await VolumeRig.start({ nodeId: 'node-2' })];
    const names = ['films', 'photos', 'vault'];
    const claimOf = (name: string) => ({ name, uid: `uid-${name}`, epoch: 1 });
    const userOf = (name: string, id = name, claim = {}): Assigned => ({
      ...sleeper(id, { volumes: [{ volume: name }] }),
      volumes: [{ ...claimOf(name), ...claim }],
    });
    const ordersOf = ({ epoch, term, version }: FakeGateway, holders: GroupOrder['holders']) => ({
      type: 'volumes.orders' as const,
      version: { epoch, term, version },
      discard: [],
      groups: names.map((name): GroupOrder => ({
        owner: 'node-1',
        volumes: [{ ...claimOf(name), isCopied: true, exclude: [], keepBeforeRollout: 0 }],
        holders,
        everySeconds: 1,
        pauseSeconds: 60,
        megabytesPerSecond: 50,
        copyTasks: [],
      })),
    });
    const address = { node: 'node-2', address: '127.0.0.1' };
    holder.order(ordersOf(holder.leader, [address]));
    const port = await until('the holder listens', () => stateOf(holder.leader)?.port);
    leader.greet = (socket) => {
      leader.welcome(socket);
      leader.say(socket, {
        ...ordersOf(leader, [{ ...address, port }]),
        disks: [{ name: 'pool', path: pool }],
      });
    };
    const expectCopy = async (name: string, file: string): Promise<void> => {
      fs.writeFileSync(join(dataDir, 'volumes', name, 'data', file), file);
      await until(`${file} of ${name} is copied`, () =>
        fs.existsSync(join(holder.dataDir, `volumes/.copies/uid-${name}/data`, file)),
      );
    };

    let agent = agentProcess(leader, dataDir);
    const branch = temporaryDirectory();
    const servers = [await mountShare(pool, branch)];
    await until('the disk is there', () => stateOf(leader)?.places?.[1]?.id);
    leader.desire(
      ...names.map((name) => userOf(name, name, { isNew: true, ...(name === 'films' && { disk: 'pool' }) })),
    );
    await until('the volumes exist', () => stateOf(leader)?.directories.length === names.length);
    servers.push(await mountShare(join(dataDir, 'volumes/photos/data/nas')));
    leader.desire(...names.map((name) => userOf(name)), sleeper('worker', { path: pool }));
    for (const id of [...names, 'worker']) await leader.status(id, { state: 'running' });
    for (const name of names) await expectCopy(name, 'before');

    /** Replaces all replicas but that of `films`. */
    const expectToGoOn = async (phase: string, hung = ['uid-films', 'uid-photos']): Promise<void> => {
      leader.desire(
        userOf('films'),
        ...names.map((name) => userOf(name, `${name}-${phase}`)),
        sleeper(`worker-${phase}`, { path: pool, files: [{ setting: 'a', path: 'a', data: 'a' }] }),
      );
      await leader.status(`vault-${phase}`, { state: 'running' });
      await expectCopy('vault', phase);
      await expect
        .poll(() =>
          stateOf(leader)?.warnings.flatMap(({ uid, message }) =>
            message.includes('does not respond') ? uid : [],
          ),
        )
        .toEqual(hung);
      expect(stateOf(leader)).toMatchObject({ missing: [], faults: [] });
      const threads = `/proc/${readLock(join(dataDir, 'LOCK'))?.pid}/task`;
      const waits = fs.readdirSync(threads).map((one) => readOr(`${threads}/${one}/wchan`));
      expect(waits.filter((one) => /fuse|request_wait_answer/.test(one))).toEqual([]);
    };
    // The sentinel gets its responses, and the server holds only the request for this file.
    const release = await blockFile(join(branch, 'orion-volumes/films/volume.json'));
    await expectToGoOn('blocked', ['uid-films']);
    const releaseIdentity = await blockFile(join(branch, 'orion-volumes/.place.json'));
    await agent.kill();
    agent = agentProcess(leader, dataDir);
    await expectToGoOn('booted', ['uid-films']);
    release();
    releaseIdentity();
    await leader.status('films-booted', { state: 'running' });
    await expectCopy('films', 'released');

    for (const signal of servers) signal('SIGSTOP');
    await expectToGoOn('hung');
    await agent.kill();
    agentProcess(leader, dataDir);
    await expectToGoOn('restarted');

    for (const signal of servers) signal('SIGCONT');
    for (const id of [...names, 'worker']) await leader.status(`${id}-restarted`, { state: 'running' });
    for (const name of names) await expectCopy(name, 'after');
    const pids = leader.statuses.flatMap(({ assignmentId, pid }) =>
      assignmentId === 'films' ? (pid ?? []) : [],
    );
    expect(new Set(pids).size).toBe(1);
  },
);

test.skipIf(!canMount('mergerfs'))(
  'pins on a hung share keep neither the thread pool nor other pins waiting',
  async () => {
    const [share, local] = [fs.realpathSync(temporaryDirectory()), fs.realpathSync(temporaryDirectory())];
    const pins = temporaryDirectory();
    const signal = await mountShare(share);
    await until('the agent knows the share', () => isOnShare(share));
    const guard = new MountGuard('agent', pins);
    const replica = (id: string, source: string): Assigned => ({
      ...sleeper(id, { mounts: [{ source, target: '/data' }] }),
      mountRules: { directories: [share, local] },
    });
    const pin = (id: string, source: string): Promise<unknown> => guard.mountsOf(replica(id, source), pins);
    await pin('stopping', share);

    signal('SIGSTOP');
    const starting = ['a', 'b', 'c', 'd']; // As many as the pool has threads.
    const waiting = Promise.all([guard.release('stopping'), ...starting.map((id) => pin(id, share))]);
    expect(dataOf(replica('adopted', share), {} as Runtime)?.mounts).toEqual([share]);
    await pin('other', local);
    expect(await fs.promises.readdir(join(pins, 'agent/other'))).toHaveLength(1);
    await guard.release('other');

    signal('SIGCONT');
    await waiting;
    for (const id of starting) await guard.release(id);
    expect(fs.readdirSync(join(pins, 'agent'))).toEqual([]);
  },
);

const db = { name: 'db', uid: 'uid-db', epoch: 1 };

/** The default place of an agent, with the volume `db`. */
async function placeIn(directory = fs.realpathSync(temporaryDirectory())) {
  const root = join(directory, 'volumes');
  const place = new Place({ name: 'default', root, agentDirectory: directory, awaitsOrders: () => false });
  const directories = new VolumeDirectories(directory, place);
  await directories.create(db.name, (staged) => {
    fs.mkdirSync(join(staged, 'data'));
    return Promise.resolve({ format: 1, uid: db.uid, epoch: db.epoch });
  });
  return {
    place,
    directories,
    layout: new VolumeLayout(directory, place),
    memory: join(directory, 'memory'),
  };
}

test.skipIf(!canMount('mergerfs'))(
  'a share that is late from its first request on is in doubt only once',
  async () => {
    const share = fs.realpathSync(temporaryDirectory());
    const signal = await mountShare(share);
    await until('the agent knows the share', () => isOnShare(share));
    signal('SIGSTOP');
    expect(mayBeBusy(share)).toBe(true);

    // With this clock, each response seems to take 3 s or more.
    // It stays ahead afterwards, since the table of shares must not see it go back.
    const now = performance.now.bind(performance);
    let [aheadMs, stepMs] = [0, 3_000];
    performance.now = () => now() + (aheadMs += stepMs);
    onTestFinished(() => void (stepMs = 0));
    signal('SIGCONT');
    await expect.poll(() => spaceOfSync(share)).toBeDefined();
    expect([hangsAt(share), mayBeBusy(share), observe(share, [])]).toEqual([true, false, 'hangs']);

    stepMs = 0;
    await expect.poll(() => hangsAt(share)).toBe(false);
  },
);

test.skipIf(!canMount('mergerfs'))(
  'a share that has just stopped is not read, and hides no fault of the local disk',
  async () => {
    const parts = await placeIn();
    const share = join(parts.directories.dataOf(db.name), 'nas');
    const signal = await mountShare(share);
    await until('the share responds', () => isOnShare(share) && !hangsAt(share));
    const group = { volumes: [db] };
    const faults = new Faults({
      ...parts,
      disks: { places: [], review: () => {}, hasChanged: () => false },
      owned: () => [group],
      awaitsPromotion: () => false,
      witnesses: () => [],
      onPlaceChange: () => {},
      onFault: () => {},
      onChange: () => {},
    } as unknown as FaultsOptions);
    const read = (): void =>
      assertReadable({ ...parts, faults, ownership: { groupOf: () => group } } as unknown as VolumeParts, [
        db,
      ]);
    await expect.poll(read).toBeUndefined();

    signal('SIGSTOP');
    await until('the share hangs', () => hangsAt(share));
    expect(read).toThrow('slow to respond');
    const inspect = () => faults.inspector.inspect(db, ownMountPoints(), []);
    expect(inspect()).toEqual({ hungShare: share });
    await fs.promises.rm(identityFileOf(parts.place.root));
    expect(inspect().fault?.kind).toBe('missing');
  },
);

test.skipIf(!canMount('mergerfs'))('a child process makes the test write on a share', async () => {
  const share = fs.realpathSync(temporaryDirectory());
  await mountShare(share);
  await until('the share responds', () => isOnShare(share) && !hangsAt(share));
  const { place } = await placeIn(share);
  const write = vi.spyOn(fs.promises, 'writeFile');
  onTestFinished(() => write.mockRestore());
  const leftover = join(place.root, '.probe');
  fs.writeFileSync(leftover, '');
  place.suspect();
  await place.maybeProbe();
  expect([fs.existsSync(leftover), write.mock.calls]).toEqual([false, []]);
});

test.each([
  [true, 'idle'],
  [false, 'failed'],
])('a device is given up only if its failing place does not hang (hangs: %s)', async (hangs, phase) => {
  const host: Partial<DeviceHost> = {
    ...(await placeIn()),
    hangs: () => hangs,
    isUnusable: () => true,
    isAbandoned: () => false,
    isCutOff: () => false,
    setPaused: () => {},
    onChange: () => {},
  };
  const device = new Device(db, host as DeviceHost);
  device.onOrder(db as DeviceOrder);
  device.review();
  await device.end();
  expect(device.report().phase).toBe(phase);
});
