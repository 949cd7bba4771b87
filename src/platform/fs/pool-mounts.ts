// What is behind the mount of a mergerfs pool: its branches, and the mounts inside them, which it shows as ordinary directories.

import * as fs from 'node:fs';
import { join, relative } from 'node:path';
import { isInconclusive } from '../../lib/errors.ts';
import { quickTool, tryRunSync } from '../process/run.ts';
import { type FileSystem, fileSystemOf, readMountTable } from './mount-table.ts';

export const poolType = 'fuse.mergerfs';
const attribute = 'user.mergerfs.branches';
/** The number of getxattr, for a machine without the package attr. */
const systemCalls: Partial<Record<string, number>> = { x64: 191, arm64: 8 };
const perlProgram = String.raw`my ($call, $path, $name, $value) = (@ARGV, "\0" x 65536);
my $length = syscall($call + 0, $path, $name, $value, 65536);
exit 1 if $length < 0;
print substr($value, 0, $length)`;

/** `path` has no links. No file system is asked. */
export const isPool = (path: string): boolean => fileSystemOf(path, readMountTable())?.type === poolType;

/** Empty if the pool does not reveal them. */
export function readBranches(pool: FileSystem, table: readonly FileSystem[]): string[] {
  // A bind mount of a subdirectory lacks the control file.
  const whole = table.find(({ device, root }) => device === pool.device && root === '/');
  if (whole === undefined) return [];
  const controlFile = `${whole.point}/.mergerfs`;
  const call = systemCalls[process.arch];
  const commands = [
    ['getfattr', '--absolute-names', '--only-values', '--name', attribute, controlFile],
    ...(call === undefined ? [] : [['perl', '-e', perlProgram, String(call), controlFile, attribute]]),
  ];
  for (const command of commands) {
    const { stdout, error } = tryRunSync(command, quickTool);
    if (error === undefined) return stdout.split(':').map((one) => one.replace(/\/*(=(RW|RO|NC)\b.*)?$/, ''));
  }
  return [];
}

/** The paths at or below `path`, which has no links, where a pool shows a mount of a branch. If it hides its branches, any directory may be one. */
export function mountsInBranches(path: string): string[] {
  const table = readMountTable();
  const pool = fileSystemOf(path, table);
  if (pool?.type !== poolType) return [];
  const inPool = join(pool.root, relative(pool.point, path), '/');
  const points = table.map(({ point }) => `${point}/`).filter((point) => point.includes(inPool));
  if (points.length === 0) return [];
  const branches = readBranches(pool, table).map(withoutLinks);
  return points.flatMap((point) =>
    (branches.length > 0 ? branches : [point.slice(0, point.lastIndexOf(inPool))])
      .filter((branch) => point.startsWith(branch + inPool) && point !== `${branch}/`)
      .map((branch) => join(path, relative(branch + inPool, point))),
  );
}

function withoutLinks(branch: string): string {
  try {
    return fs.realpathSync.native(branch);
  } catch (error) {
    if (isInconclusive(error)) throw error;
    return branch;
  }
}
