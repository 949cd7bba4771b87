// One side of one push or transfer of kept data, over the socket at descriptor 3. It prints each call that changes the disk, and kills
// itself before one of them.

import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { Socket } from 'node:net';
import { join } from 'node:path';
import { Copies, type ReceiveHooks } from '../../agent/volumes/copier/copies.ts';
import { Sender, type SentVolume } from '../../agent/volumes/copier/sender.ts';
import { SharedEntries } from '../../agent/volumes/copier/shared-entries.ts';
import { singleShelf } from '../../agent/volumes/copier/shelves.ts';
import { messageOf } from '../../src/lib/errors.ts';

export interface Side {
  readonly directory: string;
  /** Absent: it is the holder. Each has a file `db`, which counts as mapped, so that the copy needs a pause. */
  readonly volumes?: readonly SentVolume[];
  /** The position of the call. */
  readonly killAt?: number;
  readonly uid?: number;
  /** The holder pins these copies during the push. */
  readonly pinned?: readonly string[];
  /** The files of the volume, if this is its node. */
  readonly live?: string | undefined;
  /** It hands over the shared entries of the volume with this uid. */
  readonly handsOver?: string;
}

const {
  directory,
  volumes,
  killAt,
  uid,
  pinned = [],
  live,
  handsOver,
} = JSON.parse(process.argv[2] ?? '') as Side;
const { writeSync } = fs;
let steps = 0;

const calls =
  'write ftruncate fsync fdatasync rename unlink mkdir rmdir link symlink chmod lutimes copyFile rm';
for (const name of calls.split(' ').map((call) => `${call}Sync`)) {
  const original = Reflect.get(fs, name) as (...args: unknown[]) => unknown;
  Reflect.set(fs, name, (...args: unknown[]) => {
    if (steps++ === killAt) process.kill(process.pid, 'SIGKILL');
    writeSync(1, `${name}\n`);
    return original(...args);
  });
}
syncBuiltinESMExports();
if (uid !== undefined) process.setuid?.(uid);

const stream = new Socket({ fd: 3 });

async function push(sent: readonly SentVolume[]): Promise<void> {
  const mapped = new Set(sent.map(({ data }) => fs.statSync(join(data, 'db'), { bigint: true }).ino));
  await new Sender({ directory, reserveBytes: 0 }).push({
    volumes: sent,
    holders: [{ node: 'holder', connect: async () => stream }],
    writers: {
      mappedInodes: async () => mapped,
      openInodes: async () => mapped,
      pause: async () => ({ resume: async () => ({ isWhole: true, milliseconds: 0 }) }),
    },
    pauseMs: 600_000,
    bytesPerSecond: Infinity,
  });
}

async function handOver(copies: Copies, uid: string): Promise<void> {
  const shared = new SharedEntries({
    copies,
    shelves: singleShelf(directory, `${directory}.kept`),
    liveOf: () => ({ data: live ?? '', sent: undefined }),
    onChange: () => {},
    log: () => {},
    // No entry can be detached.
    reserveBytes: Number.MAX_SAFE_INTEGER,
  });
  await shared.configure([uid]);
  await shared.handOver(
    [uid],
    [{ node: 'holder', connect: async () => stream }],
    new AbortController().signal,
  );
}

async function receive(copies: Copies): Promise<void> {
  const { release } = await copies.pin(pinned);
  const host: ReceiveHooks = { onEntry: (offer, channel) => copies.receiveEntry(offer, channel, { live }) };
  await copies.receive(stream, () => {}, host).finally(release);
}

try {
  if (volumes === undefined) {
    const copies = await Copies.open({ directory, keptDirectory: `${directory}.kept`, reserveBytes: 0 });
    await (handsOver === undefined ? receive(copies) : handOver(copies, handsOver));
  } else await push(volumes);
} catch (error) {
  writeSync(2, messageOf(error));
}
