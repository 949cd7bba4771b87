// The identity of the volumes directory, and what holds a volume back, on temporary directories.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { VolumeDirectories } from '../../agent/volumes/directories.ts';
import { VolumeLayout } from '../../agent/volumes/layout.ts';
import { Inspector } from '../../agent/volumes/places/inspector.ts';
import { Place } from '../../agent/volumes/places/place.ts';
import { findReplaced, type Sight } from '../../agent/volumes/places/sights.ts';
import { spareBytesIn } from '../../agent/volumes/space.ts';
import type { Witness } from '../../src/protocol/agent/volume-orders.ts';
import { stampsOf } from '../copier/rig.ts';
import { temporaryDirectory } from './rig.ts';

const db = { name: 'db', uid: 'uid-1', epoch: 1 };

/** The parts of one run of an agent. */
class Agent {
  readonly directory: string;
  readonly place: Place;
  readonly directories: VolumeDirectories;
  readonly layout: VolumeLayout;
  readonly #inspector: Inspector;
  awaitsOrders = false;

  constructor(directory = fs.realpathSync(temporaryDirectory())) {
    const root = join(directory, 'volumes');
    const awaitsOrders = (): boolean => this.awaitsOrders;
    const place = new Place({ name: 'default', root, agentDirectory: directory, awaitsOrders });
    this.directory = directory;
    this.place = place;
    this.directories = new VolumeDirectories(directory, place);
    this.layout = new VolumeLayout(directory, place);
    const { directories, layout } = this;
    this.#inspector = new Inspector({ place, directories, layout, memory: join(directory, 'memory') });
    this.#inspector.reload();
  }

  async create(): Promise<this> {
    await this.directories.create(db.name, (staged) => {
      fs.mkdirSync(join(staged, 'data', 'library'), { recursive: true });
      return Promise.resolve({ format: 1, uid: db.uid, epoch: db.epoch });
    });
    return this;
  }

  /** `mounts`: paths from the volume's directory. */
  faultOf({ volume = db, mounts = [] as string[], witnesses = [] as Witness[] } = {}): string | undefined {
    const points = new Set(mounts.map((path) => join(this.directories.pathOf(db.name), path)));
    const { fault } = this.#inspector.inspect(volume, points, witnesses);
    this.#inspector.save();
    return fault?.kind;
  }

  /** Leaves an empty directory. Returns the function that undoes it. */
  async unmount(): Promise<() => Promise<void>> {
    const { root } = this.place;
    await fs.promises.rename(root, `${root}.away`);
    await fs.promises.mkdir(root);
    return async () => {
      await fs.promises.rm(root, { recursive: true });
      await fs.promises.rename(`${root}.away`, root);
    };
  }
}

test('a place that is not used is not written to, and neither is one that is idle', async () => {
  const agent = new Agent();
  expect([agent.place.report(), fs.readdirSync(agent.directory)]).toEqual([{ name: 'default' }, []]);
  await agent.create();
  agent.faultOf();
  const before = stampsOf(agent.directory);
  await agent.place.maybeProbe();
  expect([agent.faultOf(), new Agent(agent.directory).faultOf()]).toEqual([undefined, undefined]);
  expect(stampsOf(agent.directory)).toBe(before);
});

test('nothing is created or listed in a place without its identity, until the disk is back', async () => {
  const first = await new Agent().create();
  const mount = await first.unmount();
  for (const agent of [first, new Agent(first.directory)]) {
    expect([agent.place.problem?.kind, agent.faultOf()]).toEqual(['missing', 'missing']);
    expect(await spareBytesIn(agent.place)).toBeLessThan(0);
    expect(() => agent.layout.prepare('copies')).toThrow('missing');
    expect(() => agent.directories.retire(db)).toThrow('missing');
    await expect(agent.create()).rejects.toThrow('missing');
  }
  expect(fs.readdirSync(first.place.root)).toEqual([]);
  await mount();
  expect([first.place.problem, first.directories.list()]).toMatchObject([undefined, [db]]);
});

test('the files on the disk of another node do not count', async () => {
  const [agent, other] = [await new Agent().create(), await new Agent().create()];
  await agent.unmount();
  await fs.promises.cp(other.place.root, agent.place.root, { recursive: true });
  expect([agent.place.problem?.kind, agent.directories.list()]).toEqual(['missing', []]);
});

test('an agent whose whole directory is an empty mount point gets the identity from its leader', async () => {
  const agent = new Agent();
  agent.awaitsOrders = true;
  await expect(agent.create()).rejects.toThrow('leader');
  agent.place.onOrders([{ name: 'default', id: 'known' }]);
  agent.awaitsOrders = false;
  expect(agent.place.report()).toMatchObject({ id: 'known', problem: { kind: 'missing' } });
  expect(new Agent(agent.directory).place.problem?.kind).toBe('missing');
  expect(fs.existsSync(agent.place.root)).toBe(false);
});

test('the directory of an earlier release gets an identity at once', async () => {
  const { directory, place } = await new Agent().create();
  for (const file of [join(place.root, '.place.json'), join(directory, 'places.json')]) fs.rmSync(file);
  const upgraded = new Agent(directory);
  expect(upgraded.directories.list()).toMatchObject([db]);
  await upgraded.unmount();
  expect(upgraded.place.problem?.kind).toBe('missing');
});

test('an acceptance takes one disk, however long the order lasts', async () => {
  const agent = await new Agent().create();
  const orders = [{ name: 'default', id: agent.place.report().id ?? '', isGivenUp: true as const }];
  const mountOld = await agent.unmount();
  agent.place.onOrders(orders);
  expect(agent.place.problem).toBeUndefined();
  await mountOld();
  agent.place.onOrders(orders);
  expect(agent.place.problem?.kind).toBe('missing');
});

test.each(['', 'data', 'data/library'])(
  'a volume is held back while its mount at "%s" is gone, also after a restart, but not in a new epoch',
  async (path) => {
    const agent = await new Agent().create();
    expect(agent.faultOf({ mounts: [path] })).toBeUndefined();
    const next = new Agent(agent.directory);
    expect([next.faultOf(), next.faultOf({ mounts: [path] }), next.faultOf()]).toEqual([
      'heldBack',
      undefined,
      'heldBack',
    ]);
    next.directories.mark(db.name, { format: 1, uid: db.uid, epoch: 2 });
    expect(next.faultOf({ volume: { ...db, epoch: 2 } })).toBeUndefined();
  },
);

test('a volume stays held back without its witness, until its newer files are back', async () => {
  const agent = await new Agent().create();
  const witnesses = [{ uid: db.uid, node: 'n2', epoch: 1, number: 3 }];
  expect([agent.faultOf({ witnesses }), new Agent(agent.directory).faultOf()]).toEqual([
    'heldBack',
    'heldBack',
  ]);
  const lineage = { epoch: 1, offered: { n2: 3 }, inherited: 0 };
  fs.writeFileSync(join(agent.directories.pathOf(db.name), 'lineage.json'), JSON.stringify(lineage));
  expect(agent.faultOf({ witnesses })).toBeUndefined();
  expect(agent.faultOf({ volume: { ...db, epoch: 2 } })).toBe('heldBack');
});

const seen: Sight = { path: 'data', birth: '1', isMount: false, isFilled: true, isWritable: true };

test.each<[string, Partial<Sight>, boolean | undefined, boolean]>([
  ['the same directory, emptied by its service', { isFilled: false }, false, false],
  ['another one with the files of the last copy', { birth: '2' }, true, false],
  ['the same one on a pool, whose time of birth only 0.4.0 has recorded', { birth: '0' }, undefined, false],
  ['another one with older files', { birth: '2' }, false, true],
  ['another one, without a copy to compare with', { birth: '2' }, undefined, true],
  ['an empty disk mounted over it', { isMount: true, isFilled: false }, undefined, true],
  ['a filled disk mounted over it', { isMount: true, birth: '2' }, undefined, false],
  ['a new mount below it that hides copied files', { path: 'data/a', isMount: true }, false, true],
])('%s', (_, change, hasFiles, isHeldBack) => {
  expect(findReplaced([seen], [{ ...seen, ...change }], () => hasFiles) !== undefined).toBe(isHeldBack);
});

test('a directory whose time of birth was not recorded is held back only if it lacks its files', () => {
  const isHeldBack = (found: Sight, hasFiles?: boolean): boolean =>
    findReplaced([{ ...seen, birth: '0' }], [found], () => hasFiles) !== undefined;
  expect([isHeldBack(seen), isHeldBack(seen, false), isHeldBack({ ...seen, isFilled: false })]).toEqual([
    false,
    true,
    true,
  ]);
});
