// Copies of databases under load: an agent runs and pauses them, the copier sends them to a holder, and each copy is opened and
// checked. COPIES sets their number. Senders that track changes and send patches take turns with plain ones.

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Copies } from '../../agent/volumes/copier/copies.ts';
import { Sender } from '../../agent/volumes/copier/sender.ts';
import type { Writers } from '../../agent/volumes/copier/writers.ts';
import { messageOf } from '../../src/lib/errors.ts';
import { temporaryDirectory } from '../agent/rig.ts';
import { until } from '../e2e/until.ts';
import { startBareAgent } from './bare-agent.ts';
import { type Database, hasPostgres, mappedFile, postgres, sqlite } from './databases.ts';
import { replica } from './rig.ts';

const total = Number(process.env['COPIES'] ?? 12);
const volume = { name: 'db', uid: 'uid-db', epoch: 1 };

/**
 * Little memory and many checkpoints, so that PostgreSQL writes to all of its files all the time. Its log repairs any copy that no
 * checkpoint overlaps, so with rare ones this test would pass even without a pause.
 */
const restless = {
  scale: 1,
  clients: 2,
  settings: '-c shared_buffers=1MB -c min_wal_size=8MB -c max_wal_size=16MB -c log_checkpoints=off',
  checkpointEvery: 20,
};

const databases = [
  {
    name: 'PostgreSQL',
    count: total / 2,
    isMissing: !hasPostgres,
    make: (directory: string) => postgres(directory, restless),
  },
  {
    name: 'SQLite',
    count: total / 4,
    make: (directory: string) => sqlite(directory, { megabytes: 8, isMapped: false }),
  },
  {
    name: 'SQLite with mmap',
    count: total / 4,
    make: (directory: string) => sqlite(directory, { megabytes: 8, isMapped: true }),
  },
  { name: 'a file that is written through mmap', count: 3, make: mappedFile },
];

interface Copying {
  readonly writers: Writers;
  /** Makes the next generation, and returns what is wrong with it. */
  readonly next: (writers: Writers) => Promise<string | undefined>;
}

async function startCopying(make: (directory: string) => Database): Promise<Copying> {
  const directory = temporaryDirectory();
  const at = (name: string): string => join(directory, name);
  const database = make(directory);
  const agent = await startBareAgent(at('agent'));
  onTestFinished(() => agent.stop());
  const stop = { signal: 'SIGINT', graceSeconds: 1 } as const;
  await agent.assign([replica('db', '', { command: database.command, stop })]);
  if (database.load !== undefined) onTestFinished(database.load());

  const copies = await Copies.open({ directory: at('copies'), reserveBytes: 0 });
  const holder = createServer((socket) => void copies.receive(socket, () => {}).catch(() => {})); // `push` reports it.
  await once(holder.listen(at('holder')), 'listening');
  onTestFinished(() => void holder.close());
  let sender: Sender | undefined;
  onTestFinished(() => sender?.close());
  let [copied, made] = [0, 0];
  return {
    writers: agent.pausing.writersOf([volume.name]),
    async next(writers) {
      const committed = await until('it has committed more', async () => {
        const count = await database.committed();
        return count > copied && count;
      });
      copied = committed;
      const isPlain = made % 8 >= 4;
      if (made++ % 4 === 0 || sender === undefined) {
        sender?.close();
        sender = new Sender({
          directory: at('sending'),
          reserveBytes: 0,
          trackedEntriesMin: isPlain ? Infinity : 0,
        });
      }
      await sender.push({
        isMoving: !isPlain,
        volumes: [{ ...volume, data: at('agent/volumes/db/data'), exclude: [] }],
        holders: [{ node: 'node-2', connect: async () => connect(at('holder')) }],
        writers,
        pauseMs: 120_000,
        bytesPerSecond: 2 ** 40,
      });
      rmSync(at('opened'), { recursive: true, force: true });
      const pinned = await copies.pin([volume.uid]);
      await promisify(execFile)('cp', ['-a', pinned.copies[0]?.data ?? '', at('opened')]);
      pinned.release();
      return database
        .check(at('opened'))
        .then(
          (count) => (count >= committed ? undefined : `it has ${count} of ${committed} commits`),
          messageOf,
        );
    },
  };
}

/** What the checks say about an inconsistent copy, as opposed to an old one or a fault of this test. */
const damage = /the sums differ|AssertionError|malformed|(ERROR|FATAL|PANIC): /;

describe.each(databases)('$name', ({ count, isMissing, make }) => {
  test.skipIf(isMissing)(
    `each of ${count} copies under load is consistent and current, unlike one without a pause`,
    async ({ annotate }) => {
      const { writers, next } = await startCopying(make);
      for (let made = 0; made < count; made += 1) expect(await next(writers)).toBeUndefined();

      const notPausing: Writers = {
        ...writers,
        pause: async () => ({ resume: async () => ({ isWhole: true, milliseconds: 0 }) }),
      };
      let tries = 0;
      const problem = await until('a copy without a pause is inconsistent', () => {
        tries += 1;
        return next(notPausing);
      });
      await annotate(`${count} copies were consistent; copy ${tries} without a pause was not: ${problem}`);
      expect(problem).toMatch(damage);
    },
    600_000 + count * 30_000,
  );
});
