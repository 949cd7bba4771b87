// A synchronous volume on emulated kernels (test/sync/guest.ts): its commits and bulk writes beside those of plain DRBD, the stall after the loss of
// its mirror, and the time from the owner's plug to the next commit. It needs root.

import { renderTable } from '../src/cli/output/table.ts';
import type { Client } from '../test/sync/clients.ts';
import { enterNamespaces, Fleet, sqliteCommand } from '../test/sync/fleet.ts';
import { agentDirectory, type Guest } from '../test/sync/guest.ts';
import { median } from './median.ts';

const plainPort = 2_002;
const roundMs = 4_000;
/** SQLite's log grows during the first 500 commits, each of which also waits for the journal of ext4. */
const warmUpCommits = 600;

/** With DRBD's defaults, on a loop device of the same disk, and without encryption. */
async function startPlain(owner: Guest, mirror: Guest): Promise<void> {
  for (const [own, other] of [
    [owner, mirror],
    [mirror, owner],
  ] as const)
    await own.run(`fallocate -l 64M /var/lib/plain; loop=$(losetup --find --show --direct-io=on /var/lib/plain)
      drbdmeta --force 0 v08 $loop internal create-md; drbdsetup new-resource plain; drbdsetup new-minor plain 0 0
      drbdsetup attach 0 $loop $loop internal; drbdsetup connect plain ${own.address}:7788 ${other.address}:7788 --connect-int=1`);
  await owner.run(`until grep -q '^ 0: cs:Connected' /proc/drbd; do sleep 0.5; done
    drbdsetup new-current-uuid 0 --clear-bitmap; drbdsetup primary 0
    mke2fs -q -t ext4 -T default -E nodiscard /dev/drbd0; mount --mkdir -o noatime /dev/drbd0 /run/plain
    setsid sh -c '${sqliteCommand(plainPort, '/run/plain')}' > /dev/null 2>&1 &
    until ss -Hltn | grep -q :${plainPort}; do sleep 0.2; done`);
}

const commitsPerSecond = (client: Client, guest: Guest, port?: number): Promise<number> =>
  client.with(
    guest,
    async (query) => {
      const commit = (count: number): Promise<string> => query(`replace into rows values (-1, '${count}')`);
      for (let count = 0; count < warmUpCommits; count++) await commit(count);
      const sinceMs = performance.now();
      let commits = 0;
      for (; performance.now() - sinceMs < roundMs; commits++) await commit(commits);
      return (1_000 * commits) / (performance.now() - sinceMs);
    },
    port,
  );

/** Of a file that is synced once, at its end. */
async function megabytesPerSecond(guest: Guest, directory: string): Promise<number> {
  const output = await guest.run(
    `cd ${directory}; dd if=/dev/zero of=bulk bs=1M count=32 conv=fsync; rm bulk; sync -f .`,
  );
  return (32 * 1.048_576) / Number(/copied, ([\d.]+) s/.exec(output)?.[1]);
}

/** The longest time between two commits since the one with the index `from`. */
const gapSeconds = ({ acknowledged }: Client, from: number): number =>
  Math.max(
    ...acknowledged.slice(from + 1).map(({ atMs }, at) => atMs - (acknowledged[from + at]?.atMs ?? atMs)),
  ) / 1_000;

export async function benchSync(runs: number): Promise<void> {
  await enterNamespaces();
  const fleet = await Fleet.start();
  const figures = new Map<string, number[]>();
  const note = (name: string, value: number): void => {
    figures.set(name, [...(figures.get(name) ?? []), value]);
    process.stderr.write(`${name}: ${value.toFixed(2)}\n`);
  };
  try {
    await fleet.startApp();
    const { owner, mirror } = await fleet.spread();
    await Promise.all(fleet.clients.map((client) => client.stop()));
    await startPlain(owner, mirror);
    for (let round = 0; round < 2 * runs; round++) {
      const plain = await commitsPerSecond(fleet.clients[0], owner, plainPort);
      note('commits/s of plain DRBD', plain);
      note(
        'commits of orion, as a share of those',
        (await commitsPerSecond(fleet.clients[0], owner)) / plain,
      );
    }
    for (const flushMs of [0, 5]) {
      for (const { drive } of [owner, mirror]) drive.delayFlushes(flushMs);
      for (let round = 0; round < 2 * runs; round++)
        for (const [name, directory] of [
          ['plain DRBD', '/run/plain'],
          ['orion', `${agentDirectory}/volumes/notes/data`],
        ] as const)
          note(`MB/s of ${name}, with flushes of ${flushMs} ms`, await megabytesPerSecond(owner, directory));
    }
    for (const { drive } of [owner, mirror]) drive.delayFlushes(0);
    for (const client of fleet.clients) client.start();
    for (let run = 0; run < 2 * runs; run++) {
      await fleet.untilWrites();
      await fleet.untilCurrent();
      const role = run % 2 === 0 ? 'mirror' : 'owner';
      const guest = (await fleet.spread())[role];
      const counts = fleet.clients.map(({ acknowledged }) => acknowledged.length - 1);
      await fleet.pullPlugs(guest);
      await fleet.untilWrites();
      for (const [at, client] of fleet.clients.entries())
        note(
          `seconds without a commit of ${client.database.name}, after the plug of the ${role}`,
          gapSeconds(client, counts[at] ?? 0),
        );
      await fleet.heal();
    }
  } finally {
    await fleet.stop();
  }
  const rows = [...figures].map(([name, values]) => ({
    name,
    median: median(values),
    min: Math.min(...values),
    max: Math.max(...values),
  }));
  type Row = (typeof rows)[number];
  const columns = (['median', 'min', 'max'] as const).map((key) => ({
    title: key.toUpperCase(),
    cell: (row: Row) => row[key].toFixed(2),
  }));
  process.stdout.write(
    renderTable<Row>([{ title: 'ON EMULATED KERNELS', cell: ({ name }) => name }, ...columns], rows),
  );
  for (const row of rows) process.stdout.write(`${JSON.stringify(row)}\n`);
}
