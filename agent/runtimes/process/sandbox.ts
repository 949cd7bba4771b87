// Namespaces in which processes see the node's files, but cannot change them or reach anything that runs (I1 of ../isolated.ts).
//
// X1. Each file system that a program may need is an overlay whose changes go to memory. Unlike a read-only mount, an overlay also
//     disconnects Unix sockets, so a check cannot reach the live service by one. Other file systems are absent.
// X2. Its first process waits for the end of a pipe from the agent. The kernel kills all others with it, and drops the mounts.
//
// It guards against accidents. Without `--run-as`, a process is root, here as on the node.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { delimiter, isAbsolute } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { isWithin } from '../../../src/lib/posix-path.ts';
import { builtPath } from '../../../src/platform/helper-programs.ts';
import { hangs } from '../../shares/shares.ts';

export interface SandboxOptions {
  /** An empty directory, for the mounts. */
  readonly base: string;
  /** The directory `source` appears at the real path `target` with its mounts, and is the only one that can be changed. */
  readonly shared: { readonly source: string; readonly target: string };
  /** Further real paths at which `source` appears, and hides the node's files. */
  readonly aliases?: readonly string[];
  /** An empty directory of this owner, for secret files. */
  readonly own: { readonly path: string; readonly uid: number };
  /** Paths that it needs besides those of the system. */
  readonly paths: readonly string[];
}

export interface Sandbox {
  readonly pid: number;
  /** The command that runs a program in it, in the directory `cwd`. */
  prefix(cwd: string): readonly string[];
  close(): Promise<void>;
}

const systemPaths = [
  '/etc',
  '/home',
  '/opt',
  '/run',
  '/tmp',
  '/usr/lib',
  '/usr/local',
  '/var/lib',
  '/var/log',
  '/var/tmp',
];

const script = `set -e
base=$1 source=$2 target=$3 own=$4 uid=$5
shift 5
read -r pid _ < /proc/self/stat
nsenter=$(command -v nsenter)
ip link set lo up
mount -t tmpfs -o size=25% sandbox "$base"
root=$base/root
layer=0
for point; do
  shift
  [ "$point" != -- ] || break
  layer=$((layer + 1))
  mkdir -p "$base/upper$layer" "$base/work$layer" "$root$point"
  chown "$(stat -c %u:%g "$point")" "$base/upper$layer"
  chmod "$(stat -c %a "$point")" "$base/upper$layer"
  (exec 3< "$point" && cd "$base" && mount -t overlay -o "nodev,lowerdir=/proc/self/fd/3,upperdir=upper$layer,workdir=work$layer" sandbox "$root$point")
done
mount -t proc proc "$root/proc"
mount -t sysfs -o ro sysfs "$root/sys"
mount -t tmpfs -o mode=755 sandbox "$root/dev"
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/fd /dev/stdin /dev/stdout /dev/stderr "$root/dev"
mkdir -m 1777 "$root/dev/shm"
mkdir -p "$root$own"
chown "$uid" "$root$own"
for point in "$target" "$@"; do
  mkdir -p "$root$point"
  mount --rbind "$source" "$root$point"
done
exec chroot "$root" /bin/sh -c 'echo "$0"; exec 2> /dev/null; read -r _' "$pid $nsenter"`;

/** If memory runs out, the kernel kills these processes before the live ones. */
const enterScript = 'echo 1000 > /proc/self/oom_score_adj; cd "$0" && exec "$@"';

const impossible = (reason: string): Error =>
  new Error(`a process cannot be isolated on this node: ${reason}`);

/** Rejects with the reason if the node cannot provide one. */
export async function openSandbox({
  base,
  shared,
  aliases = [],
  own,
  paths,
}: SandboxOptions): Promise<Sandbox> {
  if (process.platform !== 'linux' || process.getuid?.() !== 0)
    throw impossible('that needs an agent that runs as root on Linux');
  const namespaces = ['--mount', '--net', '--ipc', '--uts', '--pid', '--kill-child'];
  const args = [
    base,
    shared.source,
    shared.target,
    own.path,
    String(own.uid),
    ...mountPointsOf(paths),
    '--',
    ...aliases,
  ];
  const child = spawn('unshare', [...namespaces, '/bin/sh', '-c', script, 'sandbox', ...args], {
    cwd: '/',
    env: { PATH: `${process.env['PATH']}:/usr/sbin:/sbin` },
  });
  child.stdin.on('error', () => {});
  const closed = once(child, 'close').then(
    () => undefined,
    () => 'unshare is missing',
  );
  const errors = text(child.stderr).catch(() => '');
  const ready = once(createInterface(child.stdout), 'line') as Promise<[string]>;
  const line = await Promise.race([ready, closed]);
  if (!Array.isArray(line))
    throw impossible(`${line ?? (await errors).trim()}; it needs util-linux, iproute2 and overlayfs`);
  const [pid = '', ...nsenter] = line[0].split(' ');
  return {
    pid: Number(pid),
    prefix: (cwd) => [
      nsenter.join(' '),
      '--target',
      pid,
      '--all',
      '--root',
      '--wd',
      '/bin/sh',
      '-c',
      enterScript,
      cwd,
    ],
    close: async () => {
      child.stdin.end(); // X2
      await closed;
    },
  };
}

/** X1. The mount points above `paths` and the programs of the node, outermost first. */
function mountPointsOf(paths: readonly string[]): readonly string[] {
  const programs = [process.execPath, builtPath('.'), ...(process.env['PATH'] ?? '').split(delimiter)];
  const needed = [...systemPaths, ...programs, ...paths]
    .filter((path) => isAbsolute(path) && !hangs(path) && fs.existsSync(path))
    .map((path) => fs.realpathSync(path));
  const points = fs
    .readFileSync('/proc/self/mountinfo', 'utf8')
    .split('\n')
    .flatMap((mount) => mount.split(' ')[4] ?? [])
    .map((point) =>
      point.replaceAll(/\\(\d{3})/g, (_escape, code: string) =>
        String.fromCodePoint(Number.parseInt(code, 8)),
      ),
    );
  return [...new Set(['/', ...points])]
    .filter((point) => needed.some((path) => isWithin(path, [point])))
    .toSorted((a, b) => a.length - b.length);
}
