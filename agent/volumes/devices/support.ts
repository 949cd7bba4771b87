// Whether this machine can have synchronous volumes. It starts no program, and loads no kernel module.

import * as fs from 'node:fs';
import { release } from 'node:os';
import { namesIn } from '../../../src/platform/fs/directories.ts';
import { findExecutable } from '../../../src/platform/process/find-executable.ts';
import { readOr } from '../../../src/platform/process/proc-files.ts';

const packages = { drbdsetup: 'drbd-utils', losetup: 'mount', resize2fs: 'e2fsprogs' } as const;

export const systemPath = (): string => `${process.env['PATH'] ?? '/usr/bin:/bin'}:/usr/sbin:/sbin`;

const has = (program: string): boolean => findExecutable(program, systemPath()) !== undefined;

/** What it lacks, with a hint. */
export function findSyncProblem(isRoot = process.getuid?.() === 0): string | undefined {
  if (process.platform !== 'linux') return 'they need Linux';
  if (!isRoot) return 'its agent is not root';
  const version = /^version: (\S+)/.exec(readOr('/proc/drbd'))?.[1];
  if (version?.startsWith('8.4') === false)
    return `it has loaded DRBD ${version}, and orion needs 8.4, which is part of Linux`;
  if (version === undefined && namesIn(`/lib/modules/${release()}/kernel/drivers/block/drbd`).length === 0)
    return 'its kernel lacks the module drbd; on Ubuntu, install linux-modules-extra for it';
  if (fs.existsSync('/run/systemd/container')) return 'it is a container, which cannot create block devices';
  const missing: string[] = Object.entries(packages).flatMap(([program, name]) => (has(program) ? [] : name));
  if (!has('nft') && !has('iptables')) missing.push('nftables');
  return missing.length === 0
    ? undefined
    : `install the ${missing.length === 1 ? 'package' : 'packages'} ${missing.join(' and ')}`;
}
