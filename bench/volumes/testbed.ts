// A secure cluster of one peer and two nodes, with one service whose volume `db` is copied from one node to the other.

import { execFileSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { namesIn, readOr, readStat } from '../../agent/runtimes/process/process-table.ts';
import { OrionClient } from '../../src/client/index.ts';
import { helperPrograms } from '../../src/platform/helper-programs.ts';
import { Cluster } from '../../test/e2e/cluster.ts';
import { equip, tokenFor } from '../../test/e2e/locked.ts';
import { memoryMiB } from '../process-use.ts';

/** `plain` is the file system of the temporary directory. The others are loop devices on it, and need root. */
export type FileSystem = 'plain' | 'xfs' | 'btrfs';

export interface Testbed {
  readonly cluster: Cluster;
  readonly client: OrionClient;
  /** Resolves once the volume has a holder. Regular copies are so rare that they do not disturb the requested ones. */
  deploy(command: readonly string[], more?: object): Promise<void>;
  /** The pids of the copiers of both nodes. */
  copiers(): readonly number[];
  /** The most that one of them ever had resident. */
  copierMiB(): number;
}

export async function withTestbed<Result>(
  fileSystem: FileSystem,
  work: (testbed: Testbed) => Promise<Result>,
): Promise<Result> {
  const cluster = await Cluster.create({ peers: 1, agents: 2 });
  try {
    const signer = await equip(cluster);
    if (fileSystem !== 'plain') mountVolumes(cluster, fileSystem);
    await cluster.startAll();
    await cluster.atHighestLevel();
    const token = await tokenFor(cluster, 'bench');
    const client = new OrionClient({ peers: cluster.peerUrls(), ca: signer.certificate, token });
    const copiers = (): readonly number[] => copiersOf(cluster);
    return await work({
      cluster,
      client,
      async deploy(command, more) {
        const service = {
          name: 'db',
          path: '/',
          command,
          mounts: [{ volume: 'db' }],
          stop: { signal: 'SIGINT' },
        };
        const volume = { name: 'db', everySeconds: 86_400, pauseSeconds: 60, megabytesPerSecond: 10_000 };
        const spec = { services: [{ ...service, ...more }], volumes: [volume] };
        await client.apply(JSON.stringify({ ...cluster.manifest('db', []), spec }), { format: 'json' });
        await cluster.until('the volume has a holder', async () => {
          return (await client.get('volumes', 'db')).status.holders?.[0];
        });
      },
      copiers,
      copierMiB: () => Math.round(Math.max(...copiers().map((pid) => memoryMiB(pid, 'VmHWM')))),
    });
  } finally {
    await cluster.stop();
  }
}

function mountVolumes(cluster: Cluster, fileSystem: FileSystem): void {
  const [image, disk] = [join(cluster.directory, 'disk.img'), join(cluster.directory, 'disk')];
  mkdirSync(disk);
  execFileSync('truncate', ['--size=16G', image]);
  execFileSync(`mkfs.${fileSystem}`, ['-q', image]);
  execFileSync('mount', ['-o', 'loop', image, disk]);
  cluster.closers.push(() => execFileSync('umount', ['--lazy', disk]));
  for (const { id, dataDir } of cluster.agents) {
    mkdirSync(join(disk, id), { mode: 0o700 });
    symlinkSync(join(disk, id), join(dataDir, 'volumes'));
  }
}

function copiersOf({ agents }: Cluster): readonly number[] {
  return namesIn('/proc')
    .map(Number)
    .filter((pid) => agents.some((agent) => agent.pid === readStat(pid)?.parent))
    .filter((pid) => readOr(`/proc/${pid}/cmdline`).includes(helperPrograms.copier));
}
