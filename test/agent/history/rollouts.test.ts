// The steps that keep a volume before a rollout, on a real directory. The test plays the copier.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import type { Failure, Launch } from '../../../agent/replicas/step.ts';
import { KeptRemoval } from '../../../agent/volumes/history/removal.ts';
import { RolloutKeeper } from '../../../agent/volumes/history/rollouts.ts';
import { VolumeLayout } from '../../../agent/volumes/layout.ts';
import type { VolumeHost } from '../../../agent/volumes/orders/extension.ts';
import type { Work } from '../../../agent/volumes/replication/jobs.ts';
import { OrionError } from '../../../src/lib/errors.ts';
import type { ImageId } from '../../../src/model/services/image-pin.ts';
import type { RolloutKeep } from '../../../src/model/volumes/keep-schema.ts';
import type { VolumeOrders } from '../../../src/protocol/agent/volume-orders.ts';
import { until } from '../../e2e/until.ts';
import { temporaryDirectory } from '../rig.ts';

const volume = { name: 'db', uid: 'uid-1' };
const full = new OrionError('DISK_FULL', 'not enough space; free some');

const image = (id: string): ImageId => ({ id, digests: [] });
const dateOf = (day: number): string => new Date(Date.UTC(2026, 0, day)).toISOString();

class Rig {
  readonly layout = new VolumeLayout(temporaryDirectory());
  rule: { keepBeforeRollout: number; isKeepRequired?: true; isCache?: true } = { keepBeforeRollout: 1 };
  service = 'app';
  content = 'first';
  copies = 0;
  isWanted = true;
  /** Further fields of the order. */
  keep: Partial<RolloutKeep> = {};
  /** The image of its last container, if it had one, and that of the next. */
  images: { last?: string; next: string } = { next: 'v1' };
  /** Runs during each copy. */
  onCopy: (work: Work) => unknown = () => {};
  /** The stages at which the leader was asked for the other groups. */
  readonly requests: string[] = [];
  /** Why the other groups cannot be kept. */
  problem: string | undefined;
  /** The image that it was told to start in place of the next. */
  staysWith: string | undefined;
  /** The lines for the log of the replica. */
  readonly notes: string[] = [];
  workload: object = { container: { pull: 'always' } };
  /** Whether a holder keeps the volume. */
  isOnHolder = false;
  keeper: RolloutKeeper;
  #nowMs = 0;
  readonly #removals: Promise<void>[] = [];

  constructor() {
    vi.spyOn(performance, 'now').mockImplementation(() => this.#nowMs);
    this.keeper = this.newKeeper();
    onTestFinished(async () => void (await Promise.all(this.#removals)));
  }

  pass(ms: number): void {
    this.#nowMs += ms;
  }

  newKeeper(): RolloutKeeper {
    const run = async (_job: string, { directory }: { directory: string }, work: Work): Promise<object> => {
      const { content } = this;
      this.copies += 1;
      await this.onCopy(work);
      if (this.isOnHolder) return { time: new Date(0).toISOString(), local: [], onHolders: [volume] };
      fs.mkdirSync(join(directory, volume.uid, 'data'), { recursive: true });
      fs.writeFileSync(join(directory, volume.uid, 'data', 'file'), content);
      return { time: new Date(this.copies).toISOString() };
    };
    const host = {
      layout: this.layout,
      orders: () => ({ groups: [{ volumes: [{ ...volume, ...this.rule }] }] }) as VolumeOrders,
      run: run as VolumeHost['run'],
      onChange: () => {},
    };
    const removal = new KeptRemoval(host, () => {});
    removal.close();
    const remove: KeptRemoval['remove'] = async (choose) => void this.#removals.push(removal.remove(choose));
    return new RolloutKeeper(host, {
      removal: { remove, makeSpace: async () => {} },
      records: { hasStarted: () => this.images.last !== undefined },
      images: {
        imageOf: () => (this.images.last === undefined ? undefined : image(this.images.last)),
        nextImageOf: async () => image(this.images.next),
        stayWith: (_assigned, { id }) => void (this.staysWith = id),
      },
      otherGroups: { keep: async (_launch, { stage }) => (this.requests.push(stage), this.problem) },
      note: (_id, text) => this.notes.push(text),
      log: () => {},
    });
  }

  /** A step of a held replica of the rollout of this day. */
  async run(step: 'earlyStep' | 'step', day = 2): Promise<Failure | void> {
    const assigned = {
      service: this.service,
      held: true,
      keep: { volumes: [volume], rollout: dateOf(day), since: dateOf(day - 1), ...this.keep },
      workload: this.workload,
    };
    const launch = {
      replica: { assigned },
      latest: () => assigned,
      isWanted: () => this.isWanted,
      waitFor: (_what: string, work: Promise<unknown>) => work,
    };
    return this.keeper[step].run?.(launch as unknown as Launch);
  }

  get kept(): string[] {
    return this.layout.kept().map(({ path }) => fs.readFileSync(join(path, 'file'), 'utf8'));
  }

  get warnings(): string[] {
    return this.keeper.state().warnings?.map(({ message }) => message) ?? [];
  }
}

afterEach(() => void vi.restoreAllMocks());

test.each([
  { what: 'a quick copy is made again after the stop', tookMs: 500, heldMs: 0, kept: 'last' },
  { what: 'a slow copy adds no downtime', tookMs: 10_000, heldMs: 60_000, kept: 'first' },
  { what: 'a slow copy is made again once it is stale', tookMs: 10_000, heldMs: 600_000, kept: 'last' },
])('$what', async ({ tookMs, heldMs, kept }) => {
  const rig = new Rig();
  rig.onCopy = () => rig.pass(tookMs);
  await rig.run('earlyStep');
  rig.pass(heldMs);
  rig.content = 'last';
  expect([await rig.run('step'), rig.kept]).toEqual([undefined, [kept]]);
});

test('no later replica or agent replaces the data once a replica may have migrated it', async () => {
  const rig = new Rig();
  await Promise.all([rig.run('step'), rig.run('step')]);
  rig.content = 'migrated';
  for (const keeper of [rig.keeper, rig.newKeeper()]) {
    rig.keeper = keeper;
    for (const step of ['earlyStep', 'step'] as const) await rig.run(step);
  }
  expect([rig.copies, rig.kept]).toEqual([1, ['first']]);
});

test('keepBeforeRollout is the number of rollouts that are kept', async () => {
  const rig = new Rig();
  rig.rule = { keepBeforeRollout: 2 };
  for (const day of [2, 3, 4]) {
    rig.content = `day ${day}`;
    await rig.run('step', day);
  }
  expect(rig.kept).toEqual(['day 4', 'day 3']);
  rig.rule = { keepBeforeRollout: 0 };
  await rig.run('step', 5);
  expect([rig.copies, rig.kept]).toEqual([3, []]);
});

test('edits displace each other, but not the data from before a change of images', async () => {
  const rig = new Rig();
  rig.keep = { edits: [dateOf(3), dateOf(4)] };
  for (const day of [2, 3, 4]) {
    rig.content = `day ${day}`;
    await rig.run('step', day);
  }
  expect(rig.kept).toEqual(['day 4', 'day 2']);
});

test('an undo keeps the data only if it changes the image, displaces nothing, and fails like any other image', async () => {
  const rig = new Rig();
  rig.workload = {};
  rig.rule = { keepBeforeRollout: 1, isKeepRequired: true };
  await rig.run('step', 2);
  rig.content = 'migrated';
  const undo = (day: number, from: string): Promise<Failure | void> => {
    rig.keep = { edits: [], isExpiring: true, lastImage: image(from) };
    return rig.run('step', day);
  };
  expect([await undo(3, 'v1'), rig.kept]).toEqual([undefined, ['first']]);
  expect([await undo(4, 'v2'), rig.kept]).toEqual([undefined, ['migrated', 'first']]);
  rig.onCopy = () => Promise.reject(full);
  expect([await undo(5, 'v2'), rig.warnings.length]).toMatchObject([{ reason: 'KEEP_FAILED' }, 1]);
});

test('a container that restarts with a newly pulled image keeps the data, once', async () => {
  const rig = new Rig();
  rig.keep = { edits: [], isExpiring: true };
  await rig.run('step');
  for (const next of ['v1', 'v2', 'v2']) {
    rig.images = { last: 'v1', next };
    await rig.run('step');
    rig.content = `after ${next}`;
  }
  expect(rig.kept).toEqual(['after v1']);
});

test('the other groups of the app are kept only before another image', async () => {
  const rig = new Rig();
  for (const [day, last] of [
    [2, 'v1'],
    [3, 'v0'],
  ] as const) {
    rig.keep = { edits: [], lastImage: image(last), hasOtherGroups: true };
    for (const step of ['earlyStep', 'step'] as const) await rig.run(step, day);
  }
  expect([rig.requests, rig.copies]).toEqual([['early', 'final'], 4]);
});

test('no later agent has a holder replace the data from before the image of another node', async () => {
  const rig = new Rig();
  rig.isOnHolder = true;
  fs.mkdirSync(rig.layout.prepare('sending', volume.uid));
  const keep = { volumes: [volume], rollout: dateOf(2), since: dateOf(2), isExpiring: true as const };
  for (const keeper of [rig.keeper, rig.keeper, rig.newKeeper()])
    await keeper.keepForOther(keep, 'final', new AbortController().signal);
  expect(rig.copies).toBe(1);
});

test('another group that cannot be kept fails a new tag, and leaves a pull with its last image', async () => {
  const [owner, rig] = [new Rig(), new Rig()];
  owner.onCopy = () => Promise.reject(full);
  const keep = { volumes: [volume], rollout: dateOf(2), since: dateOf(1), isNewImage: true as const };
  const error = (await owner.keeper.keepForOther(keep, 'final', new AbortController().signal)) ?? '';
  expect(error).toContain('not enough space');
  rig.problem = error;
  rig.keep = { isNewImage: true, hasOtherGroups: true };
  expect([await rig.run('step'), rig.notes]).toMatchObject([{ reason: 'KEEP_FAILED', message: error }, []]);
  rig.keep = { edits: [], isExpiring: true, lastImage: image('v0'), hasOtherGroups: true };
  expect([await rig.run('step', 3), rig.staysWith, rig.notes]).toEqual([
    undefined,
    'v0',
    [expect.stringContaining('not enough space')],
  ]);
});

test.each<[Rig['rule'], boolean]>([
  [{ keepBeforeRollout: 1 }, false],
  [{ keepBeforeRollout: 1, isCache: true }, true],
  [{ keepBeforeRollout: 0 }, true],
])('whether a new image starts on a full disk, with %j: %s', async (rule, starts) => {
  const rig = new Rig();
  Object.assign(rig, { rule, keep: { isNewImage: true }, onCopy: () => Promise.reject(full) });
  for (const step of ['earlyStep', 'step'] as const)
    expect((await rig.run(step))?.reason).toBe(starts ? undefined : 'KEEP_FAILED');
});

test('a container that restarts on a full disk stays with its last image until its data can be kept', async () => {
  const rig = new Rig();
  Object.assign(rig, { keep: { edits: [], isExpiring: true }, images: { last: 'v1', next: 'v2' } });
  rig.onCopy = () => Promise.reject(full);
  expect([await rig.run('step'), rig.staysWith]).toEqual([undefined, 'v1']);
  Object.assign(rig, { staysWith: undefined, onCopy: () => {} });
  expect([await rig.run('step'), rig.staysWith, rig.kept]).toEqual([undefined, undefined, ['first']]);
});

test('the runs of a job that miss their start share one copy', async () => {
  const rig = new Rig();
  const runAt = (minute: number, name: string): Promise<unknown> => {
    rig.workload = { image: name, run: {} };
    rig.keep = { rollout: `2026-01-02T00:0${minute}:00.000Z`, isExpiring: true, isNewImage: true };
    return rig.run('step');
  };
  for (const minute of [1, 2, 3]) await runAt(minute, 'migrate:2');
  expect(rig.copies).toBe(1);
  await runAt(4, 'migrate:3');
  expect(rig.copies).toBe(2);
});

test('a full disk gives an edit only a warning, and no second attempt during the downtime', async () => {
  const rig = new Rig();
  rig.onCopy = () => Promise.reject(full);
  expect([await rig.run('earlyStep'), await rig.run('step'), rig.copies]).toEqual([undefined, undefined, 1]);
  expect(rig.warnings).toEqual([expect.stringMatching(/^the last rollout went on .*: not enough space/)]);
  rig.onCopy = () => {};
  await rig.run('step', 3);
  expect([rig.warnings, rig.kept]).toEqual([[], ['first']]);
});

test('a required keep fails the held replica until there is space, or the manifest gives it up', async () => {
  const rig = new Rig();
  rig.rule = { keepBeforeRollout: 1, isKeepRequired: true };
  rig.onCopy = () => Promise.reject(full);
  for (const step of ['earlyStep', 'earlyStep', 'step'] as const)
    expect(await rig.run(step)).toMatchObject({ reason: 'KEEP_FAILED' });
  rig.rule = { keepBeforeRollout: 0 };
  expect([await rig.run('step'), rig.warnings]).toEqual([undefined, []]);
});

test('a service that cannot be paused long enough is copied after its stop', async () => {
  const rig = new Rig();
  rig.rule = { keepBeforeRollout: 1, isKeepRequired: true };
  rig.onCopy = () => Promise.reject(new OrionError('TIMEOUT', 'the pause took too long'));
  expect(await rig.run('earlyStep')).toBeUndefined();
  rig.onCopy = () => {};
  expect([await rig.run('step'), rig.kept, rig.warnings]).toEqual([undefined, ['first'], []]);
});

test('the early copy counts if the second one fails', async () => {
  const rig = new Rig();
  rig.rule = { keepBeforeRollout: 1, isKeepRequired: true };
  await rig.run('earlyStep');
  rig.onCopy = () => Promise.reject(full);
  expect([await rig.run('step'), rig.kept, rig.warnings]).toEqual([undefined, ['first'], []]);
});

test('the copy of a replica that is no longer wanted is aborted, and the next replica makes it', async () => {
  const rig = new Rig();
  rig.onCopy = async ({ signal }) => {
    rig.isWanted = false;
    vi.restoreAllMocks();
    await until('the copy is aborted', () => signal.aborted);
    signal.throwIfAborted();
  };
  await rig.run('step');
  expect([rig.kept, rig.warnings, rig.layout.entriesOf('scratch')]).toEqual([[], [], []]);
  rig.isWanted = true;
  rig.onCopy = () => {};
  await rig.run('step');
  expect(rig.kept).toEqual(['first']);
});

test('a change of images is remembered only for the last 1,000 services', async () => {
  const rig = new Rig();
  Object.assign(rig, { images: { last: 'v1', next: 'v2' }, keep: { edits: [] } });
  let nowMs = 0; // Each restart is a rollout, which its time identifies.
  vi.spyOn(rig.layout.clock, 'nowMs').mockImplementation(() => ++nowMs);
  const copiesAfter = async (service: string, keepBeforeRollout: number): Promise<number> => {
    Object.assign(rig, { service, rule: { keepBeforeRollout } });
    await rig.run('step');
    return rig.copies;
  };
  expect([await copiesAfter('app', 1), await copiesAfter('app', 1)]).toEqual([1, 1]);
  for (let other = 0; other < 1_000; other++) await copiesAfter(`other-${other}`, 0);
  expect(await copiesAfter('app', 1)).toBe(2);
});
