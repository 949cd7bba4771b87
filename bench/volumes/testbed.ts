// A secure cluster of one peer and two nodes, with one service whose volumes `db` and `photos` are copied from one node to the other.

import { execFileSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { readOr, readStat } from '../../agent/runtimes/process/process-table.ts';
import type { VolumeSpec } from '../../src/model/volumes/spec-schema.ts';
import { namesIn } from '../../src/platform/fs/directories.ts';
import { helperPrograms } from '../../src/platform/helper-programs.ts';
import { VolumeRig } from '../../test/volumes/rig.ts';
import { memoryMiB } from '../process-use.ts';

/** `plain` is the file system of the temporary directory. The others are loop devices on it, and need root. */
export type FileSystem = 'plain' | 'xfs' | 'btrfs';

export async function withRig<Result>(
  fileSystem: FileSystem,
  work: (rig: VolumeRig) => Promise<Result>,
): Promise<Result> {
  const rig = await VolumeRig.start();
  try {
    if (fileSystem !== 'plain') mountVolumes(rig, fileSystem);
    return await work(rig);
  } finally {
    await rig.stop();
  }
}

/** Each node gets a disk of its own, or a sync of the holder would write the owner's data, too. */
function mountVolumes({ cluster }: VolumeRig, fileSystem: FileSystem): void {
  for (const { id, dataDir } of cluster.agents) {
    const disk = join(cluster.directory, `disk-${id}`);
    mkdirSync(disk);
    execFileSync('truncate', ['--size=16G', `${disk}.img`]);
    execFileSync(`mkfs.${fileSystem}`, ['-q', `${disk}.img`]);
    execFileSync('mount', ['-o', 'loop', `${disk}.img`, disk]);
    cluster.closers.push(() => execFileSync('umount', ['--lazy', disk]));
    symlinkSync(disk, join(dataDir, 'volumes'));
  }
}

export async function deploy(
  rig: VolumeRig,
  command: readonly string[],
  spec: VolumeSpec,
  env = {},
): Promise<void> {
  const service = {
    name: 'db',
    path: '/',
    command,
    env,
    mounts: [{ volume: 'db' }, { volume: 'photos' }],
    stop: { signal: 'SIGINT' },
  };
  await rig.apply('db', [], {
    services: [service],
    volumes: [
      { name: 'db', ...spec },
      { name: 'photos', ...spec },
    ],
  });
}

/** The pids of the copiers of both nodes. */
export const copiersOf = ({ cluster }: VolumeRig): readonly number[] =>
  namesIn('/proc')
    .map(Number)
    .filter((pid) => cluster.agents.some((agent) => agent.pid === readStat(pid)?.parent))
    .filter((pid) => readOr(`/proc/${pid}/cmdline`).includes(helperPrograms.copier));

/** The most that one of them ever had resident. */
export const copierMBOf = (rig: VolumeRig): number =>
  Math.round(Math.max(...copiersOf(rig).map((pid) => memoryMiB(pid, 'VmHWM'))) * 1.048576);
