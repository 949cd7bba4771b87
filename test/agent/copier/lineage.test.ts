// Owners and holders that were rolled back: no push overwrites writes that its owner lacks.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Ancestry } from '../../../agent/volumes/copier/ancestry.ts';
import { LineageCheck, LineageFile } from '../../../agent/volumes/copier/lineage.ts';
import type { Pushed, SentVolume } from '../../../agent/volumes/copier/sender.ts';
import { expiredEntries, keptHours } from '../../../agent/volumes/history/retention.ts';
import { present } from '../../../src/lib/assert.ts';
import type { Witness } from '../../../src/protocol/agent/volume-orders.ts';
import { duplicate, newRig, type TestHolder } from '../../copier/rig.ts';

class Owner {
  readonly rig = newRig();
  volume = this.rig.volume('db', { diary: 'monday' });
  readonly directory = this.rig.place();
  readonly ledger = join(this.rig.root, 'sending', this.volume.uid);
  ancestry = new Ancestry();
  witness: Witness | undefined;

  constructor() {
    fs.mkdirSync(this.directory);
  }

  descent(volume: SentVolume = this.volume): LineageCheck {
    const paths = { directory: this.directory, ledger: this.ledger, memory: join(this.rig.root, 'memory') };
    const onCompared = (witness: Witness | undefined): void => void (this.witness = witness);
    return new LineageCheck(volume, new LineageFile(volume, paths), {
      ancestry: this.ancestry,
      onCompared,
      assertUnchanged: () => {},
    });
  }

  push(text: string, holders: readonly TestHolder[], volume = this.volume): Promise<Pushed> {
    fs.writeFileSync(join(volume.data, 'diary'), text);
    return this.rig.push([{ ...volume, descent: this.descent(volume) }], holders);
  }

  async holder(node: string): Promise<TestHolder> {
    return Object.assign(await this.rig.holder(node), { host: { ancestry: new Ancestry() } });
  }

  /** Begins the next epoch with the copy of `target`, and returns that node as an owner. */
  async moveTo(target: TestHolder, others: readonly TestHolder[]): Promise<Owner> {
    const next = new Owner();
    next.ancestry = present(target.host.ancestry, 'it is a holder of this owner');
    next.volume = { ...this.volume, epoch: this.volume.epoch + 1, data: next.rig.place() };
    await target.copies.take(this.volume.uid, async (copy) => {
      const origin = { kind: 'copy', generation: copy.generation } as const;
      for (const other of others) other.host = { ...other.host, termsOf: () => ({ origin, exclude: [] }) };
      await next.rig.sender.inherit(copy, { isVerified: true });
      fs.renameSync(copy.data, next.volume.data);
    });
    return next;
  }

  /** Returns the function that rolls back to this moment. */
  snapshot(): () => void {
    const restore = [this.volume.data, this.directory, this.ledger].map((path) => snapshotOf(path, this));
    return () => {
      for (const one of restore) one();
      this.rig.sender = this.rig.newSender();
      this.ancestry = new Ancestry();
    };
  }

  diaryOn(holder: TestHolder): string {
    return fs.readFileSync(join(holder.dataOf(this.volume), 'diary'), 'utf8');
  }
}

function snapshotOf(path: string, { rig }: Owner): () => void {
  const saved = duplicate(path, rig.place());
  return () => {
    fs.rmSync(path, { recursive: true });
    duplicate(saved, path);
  };
}

const keptOn = (holder: TestHolder): string[] =>
  holder.kept().map(({ data }) => fs.readFileSync(join(data, 'diary'), 'utf8'));

/** The owner is back at generation 1, and `ahead` has generation 2. `behind` has missed that. */
async function rolledBack(): Promise<{ owner: Owner; ahead: TestHolder; behind: TestHolder }> {
  const owner = new Owner();
  const [ahead, behind] = [await owner.holder('ahead'), await owner.holder('behind')];
  await owner.push('monday', [ahead, behind]);
  const rollBack = owner.snapshot();
  await owner.push('tuesday', [ahead]);
  rollBack();
  return { owner, ahead, behind };
}

test('an owner that was rolled back overwrites no copy, and learns which one is ahead', async () => {
  const { owner, ahead, behind } = await rolledBack();
  await expect(owner.push('fork', [behind, ahead])).rejects.toMatchObject({ code: 'CONFLICT' });
  expect(owner.witness).toEqual({ uid: 'db-uid', node: 'ahead', epoch: 1, number: 2 });
  expect([owner.diaryOn(ahead), owner.diaryOn(behind)]).toEqual(['tuesday', 'monday']);
});

test('higher numbers that it reaches with another holder do not hide the rollback, but a new epoch accepts it', async () => {
  const { owner, ahead, behind } = await rolledBack();
  for (const text of ['one', 'two', 'three']) await owner.push(text, [behind]);
  expect(behind.numbers()).toEqual([4]);
  await expect(owner.push('four', [ahead])).rejects.toMatchObject({ code: 'CONFLICT' });
  expect(owner.diaryOn(ahead)).toBe('tuesday');

  await owner.push('accepted', [ahead], { ...owner.volume, epoch: 2 });
  expect(owner.diaryOn(ahead)).toBe('accepted');
});

test.each([
  ['the same number', ['one']],
  ['a higher number', ['one', 'two']],
])('a holder that was cut off during a rollback and a move of %s keeps its data', async (_, texts) => {
  const { owner, ahead, behind } = await rolledBack();
  for (const text of texts) await owner.push(text, [behind]);
  const next = await owner.moveTo(behind, [ahead]);
  await next.push('moved', [ahead]);
  expect([keptOn(ahead), owner.diaryOn(ahead)]).toEqual([['tuesday'], 'moved']);
  expect(expiredEntries(ahead.kept().map((one) => Object.assign(one, { hours: 10 * keptHours })))).toEqual(
    [],
  );
});

test('it also keeps them if the disk was rolled back under a running owner', async () => {
  const owner = new Owner();
  const [ahead, behind] = [await owner.holder('ahead'), await owner.holder('behind')];
  await owner.push('monday', [ahead, behind]);
  const [rollBack, { ancestry }] = [owner.snapshot(), owner];
  await owner.push('tuesday', [ahead]);
  rollBack();
  owner.ancestry = ancestry;
  for (const text of ['one', 'two']) await owner.push(text, [behind]);
  await (await owner.moveTo(behind, [ahead])).push('moved', [ahead]);
  expect(keptOn(ahead)).toEqual(['tuesday']);
});

test('a move sets nothing aside on holders that are behind, have restarted, or have missed a commit', async () => {
  const owner = new Owner();
  const target = await owner.holder('target');
  const [restarted, failing] = [await owner.holder('restarted'), await owner.holder('failing')];
  await owner.push('monday', [target, restarted, failing]);
  await restarted.restart();
  failing.tap = (chunk) => (chunk.includes('"commit"') ? undefined : chunk);
  await owner.push('tuesday', [target, restarted, failing]);
  failing.tap = (chunk) => chunk;
  expect([restarted.numbers(), failing.numbers()]).toEqual([[2], [1]]);
  for (const text of ['one', 'two', 'three']) await owner.push(text, [target]);

  const next = await owner.moveTo(target, [restarted, failing]);
  for (const text of ['moved', 'later']) await next.push(text, [restarted]);
  await next.push('last', [failing]);
  expect([keptOn(restarted), keptOn(failing), owner.diaryOn(failing)]).toEqual([[], [], 'last']);
});

test('if the new owner names no ancestors, only a holder with other data than its own keeps it', async () => {
  const owner = new Owner();
  const target = await owner.holder('target');
  const [current, behind] = [await owner.holder('current'), await owner.holder('behind')];
  await owner.push('monday', [target, current, behind]);
  await owner.push('tuesday', [target, current]);
  const next = await owner.moveTo(target, [current, behind]);
  fs.writeFileSync(join(next.volume.data, 'diary'), 'moved');
  await next.rig.push([next.volume], [current, behind]);
  expect([keptOn(current), keptOn(behind), behind.kept()[0]?.cause]).toEqual([[], ['monday'], 'superseded']);
});

test('the holder refuses by itself, if the owner does not compare', async () => {
  const { owner, ahead } = await rolledBack();
  const descent = Object.assign(owner.descent(), { compare: () => {} });
  await expect(owner.rig.push([{ ...owner.volume, descent }], [ahead])).rejects.toThrow('the owner lacks');
  expect(owner.diaryOn(ahead)).toBe('tuesday');
});

test('a holder that is far behind, and a lost ledger, are no rollback', async () => {
  const owner = new Owner();
  const [near, far] = [await owner.rig.holder('near'), await owner.rig.holder('far')];
  await owner.push('monday', [near, far]);
  for (const text of ['tuesday', 'wednesday']) await owner.push(text, [near]);
  await owner.rig.sender.forget(owner.volume.uid);
  await owner.push('thursday', [far]);
  expect([owner.diaryOn(far), far.numbers()]).toEqual(['thursday', [4]]);
});

test('copies that a release without lineages has made go on, also after a step back to it', async () => {
  const owner = new Owner();
  const holder = await owner.rig.holder();
  for (const text of ['first', 'second']) {
    fs.writeFileSync(join(owner.volume.data, 'diary'), `old ${text}`);
    await owner.rig.push([owner.volume], [holder]);
    const record = join(owner.ledger, 'sent.json');
    fs.writeFileSync(record, fs.readFileSync(record, 'utf8').replace(',"hasLineage":true', ''));
    await owner.push(text, [holder]);
    expect(owner.diaryOn(holder)).toBe(text);
  }
});

test('a holder whose files were rolled back under it lists and hands out only what they have', async () => {
  const owner = new Owner();
  const holder = await owner.rig.holder();
  await owner.push('monday', [holder]);
  const rollBack = snapshotOf(holder.directory, owner);
  await owner.push('tuesday', [holder]);
  rollBack();
  const { copies, release } = await holder.copies.pin([owner.volume.uid]);
  release();
  expect([copies[0]?.generation.number, holder.numbers()]).toEqual([1, [1]]);

  await owner.rig.push([{ ...owner.volume, descent: owner.descent() }], [holder]);
  expect(owner.diaryOn(holder)).toBe('tuesday');
  fs.rmSync(join(holder.directory, owner.volume.uid), { recursive: true });
  expect(holder.numbers()).toEqual([]);
});
