// Power cuts of the owner, the holder and both, under SQLite with `synchronous = full`. Each agent has a disk of its own, one with
// ext4 and one with btrfs, which loses its write cache.

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { Copies } from '../../agent/volumes/copier/copies.ts';
import { present } from '../../src/lib/assert.ts';
import { copierOf, isStopped, signal } from '../chaos/volumes/processes.ts';
import { canMount, type Disk, mountDisk, unmount } from '../copier/disks.ts';
import { VolumeRig } from './rig.ts';

/** Logs the count that it starts with, and each count that it has committed. The sum of the accounts always equals the count. */
const service = `import os, random, sqlite3, sys, time
os.chdir(os.environ['ORION_VOLUME_DB'])
log = open(sys.argv[1], 'a', buffering=1)
db = sqlite3.connect('db', isolation_level=None)
db.executescript("""
  pragma journal_mode = wal; pragma synchronous = full;
  begin;
  create table if not exists accounts (id integer primary key, balance, filler);
  with recursive ids(id) as (select 0 union all select id + 1 from ids where id < 5000)
    insert or ignore into accounts select id, 0, randomblob(2000) from ids;
  commit""")
print('start', db.execute('select balance from accounts where id = 0').fetchone()[0], file=log)
while True:
    db.execute('begin')
    db.execute('update accounts set balance = balance + 1, filler = randomblob(2000) where id = ?', (random.randint(1, 5000),))
    count, = db.execute('update accounts set balance = balance + 1 where id = 0 returning balance').fetchall()[0]
    db.execute('commit')
    print('commit', count, file=log)
    time.sleep(0.02)`;

const check = `import sqlite3
db = sqlite3.connect('db')
print(*db.execute('pragma integrity_check').fetchone(), *db.execute('select sum(iif(id = 0, -balance, balance)) from accounts').fetchone())`;

class Machines {
  readonly rig: VolumeRig;
  readonly log: string;
  readonly #disks: ReadonlyMap<string, Disk>;

  private constructor(rig: VolumeRig, disks: ReadonlyMap<string, Disk>) {
    this.rig = rig;
    this.log = join(rig.cluster.directory, 'commits');
    this.#disks = disks;
  }

  static async start(): Promise<Machines> {
    const disks = new Map<string, Disk>();
    const rig = await VolumeRig.start({
      prepare({ agents, closers }) {
        for (const [position, { id, dataDir }] of agents.entries()) {
          disks.set(id, mountDisk(position === 0 ? 'ext4' : 'btrfs', dataDir));
          closers.push(() => unmount(dataDir));
        }
      },
    });
    onTestFinished(() => rig.stop());
    return new Machines(rig, disks);
  }

  async cutPower(nodes: readonly string[]): Promise<void> {
    for (const node of nodes) this.#disks.get(node)?.shutDown();
    for (const node of nodes) {
      signal(copierOf({ program: this.rig.agent(node) }), 'SIGKILL');
      await this.rig.pullPlug(node);
      this.#disks.get(node)?.boot();
    }
  }

  /** Resolves when the copier of `node` is stopped at a moment at which `holds`. */
  async stopCopierWhen(node: string, holds: (volumes: string) => boolean): Promise<void> {
    const program = this.rig.agent(node);
    const isNow = (): boolean => {
      try {
        return holds(join(program.dataDir, 'volumes'));
      } catch {
        return false; // The file was renamed or removed meanwhile.
      }
    };
    for (;;) {
      while (!isNow()) await setImmediate();
      const copier = present(copierOf({ program }), 'the copier runs');
      signal(copier, 'SIGSTOP');
      while (!isStopped(copier)) await setImmediate();
      if (isNow()) return;
      signal(copier, 'SIGCONT');
    }
  }

  /** What SQLite says of the copy on `node`, after a recovery without the owner. */
  async checkCopy(node: string): Promise<string> {
    const directory = fs.mkdtempSync(join(this.rig.cluster.directory, 'copies-'));
    execFileSync('cp', ['-aT', join(this.rig.agent(node).dataDir, 'volumes/.copies'), directory]);
    const [copy] = (await Copies.open({ directory })).list();
    const cwd = join(directory, present(copy, 'the holder has a whole copy').uid, 'data');
    return execFileSync('python3', ['-c', check], { cwd, encoding: 'utf8' }).trim();
  }

  /** Resolves when the service commits again, and the holder has a new copy. */
  async settle(): Promise<void> {
    const { rig } = this;
    await rig.untilVolume('db', 'has no operation', ({ operation }) => operation === undefined);
    const { size } = fs.statSync(this.log);
    await rig.cluster.until('the service commits', () =>
      fs.readFileSync(this.log, 'utf8').slice(size).includes('commit'),
    );
    await rig.cluster.until(
      'a copy succeeds',
      async () => (await rig.cli('volume', 'copy', 'db')).exitCode === 0,
    );
  }

  /** For each start that lacked committed rows, how many. */
  lostRows(): number[] {
    const lines = fs.readFileSync(this.log, 'utf8').trim().split('\n');
    const counts = lines.map((line) => Number(line.split(' ')[1]));
    return counts.map((count, at) => (counts[at - 1] ?? 0) - count).filter((lost) => lost > 0);
  }
}

const journalFiles = (volumes: string): string[] =>
  fs
    .readdirSync(join(volumes, '.copies'))
    .filter((name) => name.startsWith('.journal.'))
    .flatMap((name) => fs.readdirSync(join(volumes, '.copies', name)));

const isWritingJournal = (volumes: string): boolean =>
  journalFiles(volumes).length > 0 && !isApplyingJournal(volumes);

const isApplyingJournal = (volumes: string): boolean => journalFiles(volumes).includes('commit.json');

interface Round {
  /** Resolves at the moment of the cut. */
  readonly wait: (machines: Machines, owner: string, holder: string) => Promise<unknown>;
  readonly cuts: readonly ('owner' | 'holder')[];
  /** The holder's copy is checked by itself. During a move, it may have become the volume. */
  readonly checksCopy?: true;
}

/** Starts a move, and resolves once `holds` of the owner's marker. The marker is undefined when the directory has become a copy. */
const duringMove =
  (holds: (marker: string | undefined) => boolean): Round['wait'] =>
  async ({ rig }, owner, holder) => {
    const file = join(rig.agent(owner).dataDir, 'volumes/db/volume.json');
    const marker = (): string | undefined => {
      try {
        return fs.readFileSync(file, 'utf8');
      } catch {
        return undefined;
      }
    };
    const withoutWaiting = { signal: AbortSignal.abort() };
    await expect(rig.client.volume('db').move(holder, withoutWaiting)).rejects.toBe(
      withoutWaiting.signal.reason,
    );
    while (!holds(marker())) await setImmediate();
  };

const rounds: Readonly<Record<string, Round>> = {
  'the owner, while the service writes': { wait: async () => {}, cuts: ['owner'] },
  'the holder, while it writes a journal': {
    wait: (machines, _, holder) => machines.stopCopierWhen(holder, isWritingJournal),
    cuts: ['holder'],
    checksCopy: true,
  },
  'the holder, while it applies a journal': {
    wait: (machines, _, holder) => machines.stopCopierWhen(holder, isApplyingJournal),
    cuts: ['holder'],
    checksCopy: true,
  },
  'both, while the holder applies a journal': {
    wait: (machines, _, holder) => machines.stopCopierWhen(holder, isApplyingJournal),
    cuts: ['holder', 'owner'],
    checksCopy: true,
  },
  'both, when the owner has handed the volume over': {
    wait: duringMove((marker) => marker?.includes('handedOver') ?? true),
    cuts: ['owner', 'holder'],
  },
  'both, when a move has been committed': {
    wait: duringMove((marker) => marker === undefined),
    cuts: ['owner', 'holder'],
  },
};

test.skipIf(!canMount('btrfs'))('power cuts lose no committed row, and leave each copy whole', async () => {
  const machines = await Machines.start();
  const { rig, log } = machines;
  fs.writeFileSync(log, '');
  const path = rig.cluster.directory;
  fs.writeFileSync(join(path, 'db.py'), service);
  const spec = {
    services: [{ name: 'db', path, command: ['python3', 'db.py', log], mounts: [{ volume: 'db' }] }],
    volumes: [{ name: 'db', everySeconds: 2 }],
  };
  await rig.apply('db', [], spec);
  await machines.settle();

  for (const [round, { wait, cuts, checksCopy }] of Object.entries(rounds)) {
    const { node: owner = '', holders: [holder = ''] = [] } = (await rig.volume('db')).status;
    const nodes = cuts.map((role) => (role === 'owner' ? owner : holder));
    await wait(machines, owner, holder);
    await machines.cutPower(nodes);
    const copy = checksCopy && (await machines.checkCopy(holder));
    for (const node of nodes) rig.agent(node).start();
    await machines.settle();
    expect({ round, copy, lost: machines.lostRows() }).toEqual({
      round,
      copy: checksCopy && 'ok 0',
      lost: [],
    });
  }
});
