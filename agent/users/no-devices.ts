// Runs the programs of workloads in a mount namespace in which device files work only below /dev. One in a volume or in the mount of a
// container would otherwise give them the disks of the node, whichever way it got there.
//
// D1. Every local file system gets `nodev`, not only those of volumes: all process services share a user, and can reach each other's data.
// D2. The node's own mounts do not change. Its later mounts and unmounts still reach the namespace, with their own options.
// D3. A program does not start if a local file system keeps its devices. One with a server is left as it is: a remount hangs while
//     the server is down, and would delay every start and every check.
// D4. Each mount delays a start by some milliseconds. So those of containers are skipped, which are in directories that only root can enter.

import { existsSync } from 'node:fs';
import { quickTool, tryRunSync } from '../../src/platform/process/run.ts';

/** sed prints the type, options and path of each mount, with escapes in the form of printf. A mount may be gone, or hidden by another. */
const script = String.raw`mounts=$(LC_ALL=C sed -nE 's/\\/\\0/g; s/^([^ ]+ ){4}([^ ]+) ([^ ]+) .*- ([^ ]+) [^ ]* [^ ]+$/\4 \3 \2/p' /proc/self/mountinfo) || exit 126
printf '%s\n' "$mounts" | {
  while read -r type options point; do
    case $point/ in /dev/* | /proc/* | /sys/*) continue ;; *\\*) point=$(printf %b "$point") ;; esac
    case $type,$options, in *,nodev,* | autofs,* | nsfs,* | nfs* | cifs,* | smb3,* | ceph,* | 9p,* | fuse*) continue ;; esac
    case $type:$point in overlay:*/merged | overlay*:*/rootfs/* | *:/run/orion-mounts/*) continue ;; esac
    set -- mount -n -i -c --options-source=mtab -o remount,bind,nodev "$point"
    "$@" 2> /dev/null || ! mountpoint -q "$point" || "$@" || exit 126
  done
} && exec "$@"`;

export const devicesLack = 'mounts with nodev: process services can open device files in volumes and mounts';

/** The command that root puts before a program. Undefined if the machine refuses it, as some containers do. */
export function noDevicesPrefix(): readonly string[] | undefined {
  const unshare = ['/usr/bin/unshare', '/bin/unshare'].find((path) => existsSync(path));
  if (unshare === undefined) return undefined;
  const prefix = [unshare, '--mount', '--propagation=slave', '/bin/sh', '-c', script, 'orion'];
  const { error } = tryRunSync([...prefix, 'true'], quickTool);
  if (error?.kind === 'timedOut') throw error; // A slow machine must not lose the protection.
  return error === undefined ? prefix : undefined;
}
