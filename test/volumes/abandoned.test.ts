// A real agent gives way to a takeover with synchronous volumes, whose images it reads without DRBD.

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type ImageRecord, recordFileIn } from '../../agent/volumes/devices/record.ts';
import { onDeviceName } from '../../agent/volumes/paths.ts';
import { hash128 } from '../../src/lib/hash.ts';
import { removeTree } from '../../src/platform/fs/remove-tree.ts';
import { signTakeover } from '../../src/platform/pki/takeovers.ts';
import type { GroupOrder, VolumeOrders } from '../../src/protocol/agent/volume-orders.ts';
import { script, temporaryDirectory } from '../agent/rig.ts';
import { claim, VolumeRig } from '../agent/volume-rig.ts';
import { canMount } from '../copier/disks.ts';
import { until } from '../e2e/until.ts';

const groupOf = (owner: string, epoch: number): GroupOrder => ({
  owner,
  volumes: [{ ...claim, epoch, isCopied: true, exclude: [], keepBeforeRollout: 0 }],
  holders: [],
  everySeconds: 3_600,
  pauseSeconds: 60,
  megabytesPerSecond: 50,
  copyTasks: [],
});

/** The mirror on node-2 has become the owner, and continues the same device. */
const ordersIn = (epoch: number): VolumeOrders => ({
  groups: [groupOf('node-2', epoch)],
  discard: [],
  devices: [
    {
      ...claim,
      epoch,
      owner: 'node-2',
      megabytesPerSecond: 50,
      device: { id: 'device-1', link: 2, pair: 1, keepsBefore: 0, isCurrent: false },
    },
  ],
});

function putImage({ dataDir }: VolumeRig, rows: string): string {
  const [files, directory] = [temporaryDirectory(), join(dataDir, 'volumes', '.devices', claim.uid)];
  for (const path of [join(files, 'volume', 'data'), join(directory, 'root')])
    fs.mkdirSync(path, { recursive: true });
  fs.writeFileSync(join(files, 'volume', 'data', 'rows'), rows);
  fs.writeFileSync(join(directory, 'meta'), '');
  execFileSync('mke2fs', ['-q', '-t', 'ext4', '-d', files, join(directory, 'image'), '8M']);
  const flags = { isComplete: true, isWhole: true, isOpen: false, isSuspect: false };
  const record: ImageRecord = { ...claim, id: 'device-1', link: 3, pair: 1, sizeBytes: 2 ** 23, ...flags };
  fs.writeFileSync(recordFileIn(directory), JSON.stringify(record));
  return directory;
}

test.skipIf(!canMount('ext4')).for([
  ['its owner, behind the new side', 'node-1', ordersIn(2)],
  ['its owner, in the same epoch', 'node-1', ordersIn(1)],
  ['its owner, which alone knows it', 'node-1', { groups: [], discard: [] }],
  ['its mirror', 'node-3', ordersIn(2)],
] as [string, string, VolumeOrders][])('an image is set aside on %s', async ([, owner, after]) => {
  const rig = await VolumeRig.start();
  const { leader } = rig;
  onTestFinished(async () => void (await removeTree(`/run/orion-devices-${hash128(rig.dataDir)}`)));
  const ordersOf = (orders: VolumeOrders) => {
    const { epoch, term, version } = leader;
    return { type: 'volumes.orders' as const, version: { epoch, term, version }, ...orders };
  };
  rig.order(ordersOf({ groups: [groupOf(owner, 1)], discard: [] }));
  if (owner === rig.nodeId)
    await rig.create('first', script('', { volumes: [{ volume: 'db' }], restart: 'never' }));
  leader.desire();
  await until('the orders are saved', () => fs.existsSync(join(rig.dataDir, 'volume-orders.json')));
  let image = '';
  await rig.restart(() => {
    image = putImage(rig, 'written while cut off');
    if (owner === rig.nodeId) fs.writeFileSync(join(rig.path, onDeviceName), '');
  });

  const { clusterId, heartbeatMs, url: api } = leader;
  const epoch = (leader.epoch += 1);
  const facts = { clusterId, epoch, peer: 'node-2', storeId: 'disk-2', api, time: '2027-01-01T00:00:00Z' };
  const lists = { formers: [], staying: ['node-2'], overrules: [] };
  const takeover = signTakeover({ ...facts, ...lists }, undefined, undefined);
  leader.greet = (socket) => {
    leader.say(socket, {
      type: 'welcome',
      protocol: 1,
      clusterId,
      heartbeatMs,
      peers: [api],
      epoch,
      takeover,
    });
    leader.say(socket, leader.complete());
    leader.say(socket, ordersOf(after));
  };
  leader.drop();

  await until('the agent has neither', () => !fs.existsSync(rig.path) && !fs.existsSync(image));
  const kept = join(rig.dataDir, 'volumes', '.kept');
  const rows = fs.readdirSync(kept).map((id) => fs.readFileSync(join(kept, id, 'data', 'rows'), 'utf8'));
  expect(rows).toEqual(['written while cut off']);
});
