// The file systems that are mounted on this machine. Reading the table touches none of them, so one that hangs cannot block it.

import { readOr } from '../process/proc-files.ts';
import { isSnapshotMount } from './zfs-snapshots.ts';

export interface FileSystem {
  /** The kernel's number of the mount. */
  readonly id: string;
  /** `MAJOR:MINOR`, which all mounts of one file system share. */
  readonly device: string;
  /** The directory of the file system that is mounted. */
  readonly root: string;
  readonly point: string;
  /** Such as `ext4` or `fuse.sshfs`. */
  readonly type: string;
  /** Such as `/dev/sda1` or `nas:/photos`. */
  readonly source: string;
  /** It is mounted with `noexec`. */
  readonly isNoexec: boolean;
}

const networkTypes =
  /^(nfs4?|cifs|smb3|ceph|9p|virtiofs|vboxsf|afs|lustre|beegfs|gpfs|pvfs2|gfs2|ocfs2|davfs)$/;

/** FUSE also serves local disks, as mergerfs does. So a type that is not listed counts as local, unless its source names a server. */
const networkFuseTypes =
  /^fuse\.(sshfs|rclone|glusterfs|ceph(-fuse)?|juicefs|seaweedfs|mfs|s3fs|s3ql|gcsfuse|goofys|geesefs|smbnetfs|vmhgfs-fuse)$/;
const serverSource = /:\/\/|@[^/]+:|^mfs#|^(mountpoint-s3|blobfuse2?|ceph-fuse)$/;

const isFuse = ({ type }: FileSystem): boolean => /^fuse(\.|$)/.test(type);

export const isNetwork = (system: FileSystem): boolean =>
  networkTypes.test(system.type) ||
  networkFuseTypes.test(system.type) ||
  (isFuse(system) && serverSource.test(system.source));

/** Whether an access waits for a server or a daemon, and so may never return. */
export const mayHang = (system: FileSystem): boolean =>
  isNetwork(system) || isFuse(system) || system.type === 'autofs';

/** The own table is polled, and seldom changes. */
let own = { text: '', table: [] as readonly FileSystem[] };

/** Parses `/proc/self/mountinfo` (proc(5)). Empty on a system without it. The snapshots in `.zfs` are left out: they come and go. */
export function readMountTable(mountInfo?: string): readonly FileSystem[] {
  if (mountInfo !== undefined) return parse(mountInfo);
  const text = readOr('/proc/self/mountinfo');
  if (text !== own.text) own = { text, table: parse(text) };
  return own.table;
}

const parse = (mountInfo: string): readonly FileSystem[] =>
  mountInfo.split('\n').flatMap((line) => {
    const fields = line.split(' ');
    const [id = '', , device = '', root = '', point, options = ''] = fields;
    const [type = '', source = ''] = fields.slice(fields.indexOf('-') + 1);
    return point === undefined || isSnapshotMount(point)
      ? []
      : {
          id,
          device,
          root: unescaped(root),
          point: unescaped(point),
          type,
          source,
          isNoexec: options.includes('noexec'),
        };
  });

/** The kernel and /etc/fstab escape spaces in octal. */
export const unescaped = (path: string): string =>
  path.replaceAll(/\\([0-7]{3})/g, (_, code: string) => String.fromCodePoint(Number.parseInt(code, 8)));

/** `path` has no symbolic links. Of several mounts at one point, such as autofs and what it has mounted, the last is on top. */
export const fileSystemOf = (path: string, table: readonly FileSystem[]): FileSystem | undefined =>
  table
    .filter(({ point }) => point === '/' || `${path}/`.startsWith(`${point}/`))
    .toSorted((a, b) => a.point.length - b.point.length)
    .at(-1);
