// Checks whether this machine supports synchronous volumes, and whether a disk can keep every synced write
// through a power cut. It loads no kernel module.

import * as fs from 'node:fs';
import { release } from 'node:os';
import { basename, dirname } from 'node:path';
import type { MachineFacts } from '../../../src/model/scheduling/machine-facts.ts';
import { placesMax } from '../../../src/model/volumes/place-schema.ts';
import { fileSystemOf, readMountTable } from '../../../src/platform/fs/mount-table.ts';
import { findExecutable } from '../../../src/platform/process/find-executable.ts';
import { readOr } from '../../../src/platform/process/proc-files.ts';
import { quickTool, tryRun } from '../../../src/platform/process/run.ts';
import { reach } from '../../shares/shares.ts';
import { volumesDirectoryOf } from '../paths.ts';
import { readDiskRecords } from '../places/disk-records.ts';

const packages = { drbdsetup: 'drbd-utils', losetup: 'mount', resize2fs: 'e2fsprogs' } as const;

export const systemPath = (): string => `${process.env['PATH'] ?? '/usr/bin:/bin'}:/usr/sbin:/sbin`;

const has = (program: string): boolean => findExecutable(program, systemPath()) !== undefined;

/** A cache, valid while the index of modules is unchanged, since the agent asks every few seconds. */
let installed: { readonly indexMs: number; readonly version: string | undefined } | undefined;

/**
 * The version of the module that `modprobe` would load. One from another package replaces the kernel's own.
 */
async function installedVersion(): Promise<string | undefined> {
  const indexMs = fs.statSync(`/lib/modules/${release()}/modules.dep`, { throwIfNoEntry: false })?.mtimeMs;
  if (indexMs === undefined) return undefined;
  if (installed?.indexMs === indexMs) return installed.version;
  const options = { ...quickTool, env: { PATH: systemPath() } };
  const { stdout, error } = await tryRun(['modinfo', '--field', 'version', 'drbd'], options);
  const version = error === undefined ? stdout.trim() : undefined;
  if (error === undefined || error.kind === 'exited') installed = { indexMs, version };
  return version;
}

/** Returns what this machine lacks for synchronous volumes, with a hint. */
export async function findSyncProblem(isRoot = process.getuid?.() === 0): Promise<string | undefined> {
  if (process.platform !== 'linux') return 'they need Linux';
  if (!isRoot) return 'its agent is not root';
  const loaded = /^version: (\S+)/.exec(readOr('/proc/drbd'))?.[1];
  const version = loaded ?? (await installedVersion());
  if (version === undefined)
    return 'its kernel lacks the module drbd; on Ubuntu, install linux-modules-extra for it';
  if (!version.startsWith('8.4'))
    return `it ${loaded === undefined ? 'would load' : 'has loaded'} DRBD ${version}, and orion needs 8.4, which is part of Linux`;
  if (fs.existsSync('/run/systemd/container')) return 'it is a container, which cannot create block devices';
  const missing: string[] = Object.entries(packages).flatMap(([program, name]) => (has(program) ? [] : name));
  if (!has('nft') && !has('iptables')) missing.push('nftables');
  return missing.length === 0
    ? undefined
    : `install the ${missing.length === 1 ? 'package' : 'packages'} ${missing.join(' and ')}`;
}

/**
 * Why an image at `path` cannot be write-through (write-through.ts), with a hint. A disk shows no sign of a write that it has only
 * cached, so this admits only what has survived power cuts in tests. The loop devices of older kernels ignore the attribute.
 */
export async function findWeakness(
  path: string,
  { kernel = release(), mountInfo = readOr('/proc/self/mountinfo') } = {},
): Promise<string | undefined> {
  const [major = 0, minor = 0] = kernel.split('.', 2).map((part) => Number.parseInt(part, 10));
  if (major < 6 || (major === 6 && minor < 1))
    return `it runs Linux ${major}.${minor}; upgrade to 6.1 or later`;
  const { id, type = 'unknown', source = '' } = fileSystemOf(reach(path), readMountTable(mountInfo)) ?? {};
  if (!['ext4', 'xfs', 'btrfs'].includes(type)) return `its file system is ${type}; use ext4, XFS or btrfs`;
  if (new RegExp(`^${id} .*,(nobarrier|barrier=0)(,|$)`, 'm').test(mountInfo))
    return 'its file system is mounted without barriers; remove that option';
  const device = `/sys/class/block/${basename(await resolved(source))}`;
  // A partition has the queue of its disk.
  const sectorBytes = Number(
    readOr(`${device}/queue/logical_block_size`) || readOr(`${device}/../queue/logical_block_size`),
  );
  return sectorBytes > 512 ? `its disk has sectors of ${sectorBytes} bytes; use one with 512` : undefined;
}

/** The same for the agent's `directory`, and for each of its named disks. */
export async function findWeaknesses(
  directory: string,
  machine?: Parameters<typeof findWeakness>[1],
): Promise<NonNullable<MachineFacts['sync']>> {
  const weakDisks: { name: string; weakness: string }[] = [];
  for (const { name, root } of readDiskRecords(directory).slice(0, placesMax)) {
    const weakness = await findWeakness(root, machine);
    if (weakness !== undefined) weakDisks.push({ name, weakness });
  }
  const weakness = await findWeakness(volumesDirectoryOf(directory), machine);
  return { ...(weakness !== undefined && { weakness }), ...(weakDisks.length > 0 && { weakDisks }) };
}

/** The nearest ancestor stands for a path that does not exist. */
const resolved = (path: string): Promise<string> =>
  fs.promises.realpath(path).catch(() => (dirname(path) === path ? path : resolved(dirname(path))));
