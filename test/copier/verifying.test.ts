// The verification of a copy for a rehearsal, which must not pass a copy that it has not read.

import * as fs from 'node:fs';
import { expect, test } from 'vitest';
import { Holding } from '../../agent/volumes/replication/holding.ts';
import { newRig } from './rig.ts';

async function heldCopy() {
  const rig = newRig();
  const volume = rig.volume('notes', { first: 'text' });
  const holder = await rig.holder();
  await rig.push([volume], [holder]);
  const options = { copies: holder.copies, onChange: () => {}, log: () => {} };
  const holding = new Holding(options as unknown as ConstructorParameters<typeof Holding>[0]);
  const verify = (): Promise<string | undefined> =>
    holding.verifyNow(volume.uid, new AbortController().signal);
  return { rig, volume, holder, verify };
}

test('a copy whose files have vanished is damaged, and then cannot be verified', async () => {
  const { volume, holder, verify } = await heldCopy();
  expect(await verify()).toBeUndefined();
  fs.rmSync(holder.dataOf(volume), { recursive: true });
  expect(await verify()).toBe('its files are gone');
  await expect(verify()).rejects.toThrow('no whole copy');
});

test('a copy that a reader keeps behind cannot be verified until it is released', async () => {
  const { rig, volume, holder, verify } = await heldCopy();
  const { release } = await holder.copies.pin([volume.uid]);
  fs.writeFileSync(`${volume.data}/second`, 'text');
  await rig.push([volume], [holder]);
  await expect(verify()).rejects.toThrow('notes');
  release();
  expect(await verify()).toBeUndefined();
});
