// Runs the programs of workloads in a mount namespace in which device files work only below /dev. One in a volume or in the mount of a
// container would otherwise give them the disks of the node, whichever way it got there.
//
// D1. Every file system gets `nodev`, not only those of volumes: all process services share a user, and can reach each other's data.
// D2. The node's own mounts do not change. Its later mounts and unmounts still reach the namespace, with their own options: the kernel
//     can only pass a mount on as it is, or not at all.
// D3. No start waits for a file system whose server is down. mount_setattr(2) changes the whole tree, and looks up no path in it.
// D4. Without Perl or before Linux 5.12, each mount is changed by its path. That skips those with a server (D3), and those of containers,
//     which only root can enter, and which would each delay the start. A program does not start if another keeps its devices.

import { existsSync } from 'node:fs';
import { quickTool, tryRunSync } from '../../src/platform/process/run.ts';

/** D3. Mounts below /dev then get their devices back. The system call has one number on x64 and ARM, and Node cannot make it. */
const wholeTree = String.raw`
sub change {
  my ($path, $flags, $set, $clear) = @_;
  my $attributes = pack "Q4", $set, $clear, 0, 0;
  syscall(442, -100, $path, $flags, $attributes, length $attributes) == 0;
}
my ($recursive, $nodev) = (0x8000, 4);
open my $mounts, "<", "/proc/self/mountinfo" or exit 1;
my %options = map { (split / /)[4, 5] } <$mounts>;
change("/", $recursive, $nodev, 0) or exit 1;
change($_, 0, 0, $nodev) for grep { m{^/dev(/|$)} && $options{$_} !~ /nodev/ } keys %options;`;

/** D4. sed prints the type, options and path of each mount, with escapes in the form of printf. A mount may be gone, or hidden by another. */
const eachMount = String.raw`mounts=$(LC_ALL=C sed -nE 's/\\/\\0/g; s/^([^ ]+ ){4}([^ ]+) ([^ ]+) .*- ([^ ]+) [^ ]* [^ ]+$/\4 \3 \2/p' /proc/self/mountinfo) || exit 126
printf '%s\n' "$mounts" | {
  while read -r type options point; do
    case $point/ in /dev/* | /proc/* | /sys/*) continue ;; *\\*) point=$(printf %b "$point") ;; esac
    case $type,$options, in *,nodev,* | autofs,* | nsfs,* | nfs* | cifs,* | smb3,* | ceph,* | 9p,* | fuse*) continue ;; esac
    case $type:$point in overlay:*/merged | overlay*:*/rootfs/* | *:/run/orion-mounts/*) continue ;; esac
    set -- mount -n -i -c --options-source=mtab -o remount,bind,nodev "$point"
    "$@" 2> /dev/null || ! mountpoint -q "$point" || "$@" || exit 126
  done
}`;

const script = `LC_ALL=C perl -e '${wholeTree}' 2> /dev/null || {\n${eachMount}\n} && exec "$@"`;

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
