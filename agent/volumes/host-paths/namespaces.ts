// Reads and changes the mounts of each mount namespace on this machine. These functions block.
//
// Every change names its mount by an open file, since the owner of a path could replace it with a link. No
// tool can bring a mount into another namespace, and Node cannot make those system calls, so Perl does.
// Without it, mount(8) changes the agent's own namespace.

import * as fs from 'node:fs';
import { namesIn } from '../../../src/platform/fs/directories.ts';
import { type FileSystem, readMountTable } from '../../../src/platform/fs/mount-table.ts';
import { findExecutable } from '../../../src/platform/process/find-executable.ts';
import { readOr } from '../../../src/platform/process/proc-files.ts';
import { quickTool, tryRunSync } from '../../../src/platform/process/run.ts';
import { pathOfOpen, pathOnly } from './converted-path.ts';

export interface Mount extends FileSystem {
  readonly parent: string;
  readonly options: readonly string[];
}

/** setns, mount and umount2. open_tree and move_mount have the same numbers everywhere, since Linux 5.2. */
const systemCalls: Partial<Record<NodeJS.Architecture, readonly number[]>> = {
  x64: [308, 165, 166],
  arm64: [268, 40, 39],
  riscv64: [268, 40, 39],
  arm: [375, 21, 52],
};

/** Descriptor 3 is the target, 4 the namespace, and 5 the source. Its /proc is not that of this process. */
const script = `($setns, $mount, $umount, $action, $flags) = @ARGV; ($none, $target) = ('', '3');
sub check { $_[0] >= 0 or die "$!\\n"; $_[0] }
$tree = check(syscall(428, 5, $none, 0x1001)) if $action eq 'attach';
opendir(FILES, '/proc/self/fd') or die "$!\\n";
check(syscall($setns + 0, 4, 0)) if $setns;
chdir(FILES) or die "$!\\n";
check($action eq 'attach' ? syscall(429, $tree, $none, 3, $none, 0x44)
  : $action eq 'detach' ? syscall($umount + 0, $target, 2)
  : syscall($mount + 0, 0, $target, 0, 0x1020 | $flags, 0));`;

const flagBits: Readonly<Record<string, number>> = { ro: 1, nosuid: 2, nodev: 4, noexec: 8 };

/** The mounts in here give a new view its options. */
const stagingDirectory = '/run/orion-views';

function tool(command: readonly string[], descriptors: readonly number[] = []): void {
  const { error } = tryRunSync(command, { ...quickTool, descriptors, env: { ...process.env, LC_ALL: 'C' } });
  if (error !== undefined) throw new Error(error.reason);
}

const mount = (args: readonly string[]): void => tool(['mount', '--no-canonicalize', '--no-mtab', ...args]);

const umountCommand = (path: string): string[] => [
  'umount',
  '--no-canonicalize',
  '--internal-only',
  '--lazy',
  path,
];

/** Recent versions of mount(8) follow no link at the end of a target. */
const nameOf = (file: number): string => `${pathOfOpen(file)}${fs.fstatSync(file).isDirectory() ? '/.' : ''}`;

export const mountIdOf = (file: number): string | undefined =>
  /^mnt_id:\s*(\d+)/m.exec(readOr(`/proc/self/fdinfo/${file}`))?.[1];

function linkOf(path: string): string | undefined {
  try {
    return fs.readlinkSync(path);
  } catch {
    return undefined; // The process has ended, or belongs to another user.
  }
}

export const namespaceOf = (pid: number): string | undefined => linkOf(`/proc/${pid}/ns/mnt`);

const processes = (): number[] => namesIn('/proc').map(Number).filter(Number.isInteger);

/** The agent's own is the first. */
export function listNamespaces(): [Namespace, ...Namespace[]] {
  const own = new Namespace(process.pid);
  const others = new Map<string, Namespace>();
  for (const pid of process.getuid?.() === 0 ? processes() : []) {
    const id = namespaceOf(pid);
    if (id !== undefined && id !== own.id && !others.has(id)) others.set(id, new Namespace(pid));
  }
  return [own, ...others.values()];
}

/** A program that has a file of the mount open for writing, such as `smbd (process 12)`. */
export function writerOn({ id }: Mount): string | undefined {
  const writes = (info: string): boolean =>
    /^flags:\s*\d*[12]$/m.test(info) && info.includes(`mnt_id:\t${id}\n`);
  const pid = processes().find((one) =>
    namesIn(`/proc/${one}/fdinfo`).some((file) => writes(readOr(`/proc/${one}/fdinfo/${file}`))),
  );
  return pid === undefined ? undefined : new Namespace(pid).title;
}

export class Namespace {
  readonly id: string;
  readonly #pid: number;

  constructor(pid: number) {
    this.#pid = pid;
    this.id = namespaceOf(pid) ?? '';
  }

  get isOwn(): boolean {
    return this.#pid === process.pid;
  }

  get isGone(): boolean {
    return namespaceOf(this.#pid) !== this.id;
  }

  get title(): string {
    return `${readOr(`/proc/${this.#pid}/comm`).trim()} (process ${this.#pid})`;
  }

  mounts(): Mount[] {
    return readOr(`/proc/${this.#pid}/mountinfo`)
      .split('\n')
      .flatMap((line) => {
        const [, parent = '', , , , options = ''] = line.split(' ');
        return readMountTable(line).map((one) => Object.assign(one, { parent, options: options.split(',') }));
      });
  }

  /** What is on top at `point`, if that is in the mount `id`. */
  open(point: string, id: string): number | undefined {
    try {
      const file = fs.openSync(`/proc/${this.#pid}/root${point}`, pathOnly);
      if (mountIdOf(file) === id) return file;
      fs.closeSync(file);
    } catch {
      // Another mount hides it.
    }
    return undefined;
  }

  /** Fails while a file of the mount is open for writing. */
  setReadOnly(target: number, { options }: Mount, isReadOnly: boolean): void {
    const flags = [isReadOnly ? 'ro' : 'rw', ...options.filter((one) => one !== 'ro' && one in flagBits)];
    if (this.#needsTools) return mount(['-o', `remount,bind,${flags.join()}`, 'none', nameOf(target)]);
    this.#call(['remount', flags.reduce((bits, one) => bits | (flagBits[one] ?? 0), 0)], target);
  }

  detach(target: number): void {
    if (this.#needsTools) tool(umountCommand(nameOf(target)));
    else this.#call(['detach'], target);
  }

  /** The mount has its options from the start, so that its copies in other namespaces get them, too. */
  attach(target: number, source: number, options: readonly string[]): void {
    const staged = `${stagingDirectory}/${process.pid}`;
    const isDirectory = fs.fstatSync(source).isDirectory();
    fs.mkdirSync(stagingDirectory, { recursive: true, mode: 0o700 });
    if (isDirectory) fs.mkdirSync(staged, { recursive: true });
    else fs.writeFileSync(staged, '');
    try {
      mount(['--bind', nameOf(source), staged]);
      mount(['--make-private', staged]);
      mount(['-o', `remount,bind,${options.join()}`, 'none', staged]);
      if (this.#needsTools) mount(['--bind', staged, nameOf(target)]);
      else this.#call(['attach'], target, fs.openSync(staged, pathOnly));
    } finally {
      tryRunSync(umountCommand(staged), quickTool);
      (isDirectory ? fs.rmdirSync : fs.unlinkSync)(staged);
    }
  }

  get #needsTools(): boolean {
    return (
      this.isOwn &&
      (!(process.arch in systemCalls) || findExecutable('perl', process.env['PATH'] ?? '') === undefined)
    );
  }

  #call(words: readonly (string | number)[], target: number, ...source: number[]): void {
    const numbers = systemCalls[process.arch];
    if (numbers === undefined) throw new Error(`${process.arch} is not supported`);
    const [setns, ...others] = numbers;
    const namespace = fs.openSync(`/proc/${this.#pid}/ns/mnt`, 'r');
    tool(
      ['perl', '-e', script, ...[this.isOwn ? 0 : setns, ...others, ...words].map(String)],
      [target, namespace, ...source],
    );
  }
}
