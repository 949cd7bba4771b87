// The kernel's inotify, through a small Perl process that collects its events.
//
// Why not fs.watch: it hides an overflow of the kernel's queue, and does not ask for IN_CLOSE_WRITE, which is the only event of a write
// through mmap or asynchronous I/O. A separate process also keeps reading while the copier waits for a disk.

import { spawn } from 'node:child_process';
import * as fs from 'node:fs';
import { createInterface } from 'node:readline';
import { getSystemErrorName } from 'node:util';
import { readOr } from '../../../../src/platform/process/proc-files.ts';
import { copierLimits } from '../limits.ts';

/** inotify(7). */
export const eventBits = {
  /** IN_MODIFY, IN_ATTRIB and IN_CLOSE_WRITE. */
  written: 0xe,
  /** IN_MOVED_FROM, IN_MOVED_TO, IN_CREATE and IN_DELETE. */
  named: 0x3c0,
  /** IN_UNMOUNT and IN_Q_OVERFLOW. */
  lost: 0x6000,
  ended: 0x8000,
  directory: 0x40000000,
} as const;

/** The numbers of inotify_init1 and inotify_add_watch. */
const systemCalls: Partial<Record<string, readonly number[]>> = { x64: [294, 254], arm64: [26, 27] };

const limitFile = '/proc/sys/fs/inotify/max_user_watches';

/** Responds to a path with its watch or a negative errno, and to an empty line with all events so far. Needs no module. */
const program = String.raw`
my ($init, $add, $mask, $max) = map { $_ + 0 } @ARGV;
open my $queue, '<&=', syscall($init, 04000) or exit 1;
my ($input, $both, %seen) = ('', '');
vec($input, 0, 1) = vec($both, 0, 1) = vec($both, fileno $queue, 1) = 1;
$| = 1;
sub drain {
  my $length;
  do {
    $length = sysread $queue, my $bytes, 1 << 20;
    my @fields = unpack '(l L x4 L/Z)*', $bytes;
    while (my ($watch, $bits, $name) = splice @fields, 0, 3) { $seen{"$watch/$name"} |= $bits }
    %seen = ('-1/' => 0x4000) if keys %seen > $max;
  } while $length > 1 << 19;
}
while (1) {
  select my $any = $both, undef, undef, undef;
  drain();
  next if select(my $asked = $input, undef, undef, 0.02) < 1;
  sysread STDIN, my $path, 4096 or exit;
  chop $path;
  if ($path) {
    my $watch = syscall($add, fileno $queue, $path, $mask);
    print $watch < 0 ? 0 - $! : $watch, "\n";
  } else {
    drain();
    print join(' ', map { unpack 'H*', "$seen{$_}/$_" } keys %seen), "\n";
    %seen = ();
  }
}`;

/** All events of one name. That of the watched directory itself is empty. */
export interface Event {
  readonly watch: number;
  readonly name: string;
  readonly bits: number;
}

/** One call at a time. Each rejects once the process has ended. */
export class Inotify {
  readonly #child;
  readonly #lines: AsyncIterator<string>;

  constructor() {
    const calls = systemCalls[process.arch];
    if (calls === undefined) throw new Error('that needs x64 or arm64');
    const args = [...calls, eventBits.written | eventBits.named, copierLimits.trackedChangesMax].map(String);
    this.#child = spawn('perl', ['-e', program, ...args], {
      stdio: ['pipe', 'pipe', 'ignore'],
      env: { PATH: process.env['PATH'] },
    });
    // The end of its output reports both.
    this.#child.on('error', () => {}).stdin.on('error', () => {});
    this.#lines = createInterface(this.#child.stdout)[Symbol.asyncIterator]();
  }

  /** `handle`: an open directory. `count`: the watches so far. */
  async watch(handle: number, count: number): Promise<number> {
    if (count % 1_024 === 1_023) raiseWatchLimit(count);
    const watch = Number(await this.#ask(`/proc/${process.pid}/fd/${handle}`));
    if (watch >= 0) return watch;
    const code = getSystemErrorName(watch);
    throw new Error(code === 'ENOSPC' ? 'raise fs.inotify.max_user_watches' : `inotify failed with ${code}`);
  }

  /** Includes the event of every system call that has returned before this call. */
  async takeEvents(): Promise<Event[]> {
    const words = (await this.#ask('')).split(' ').filter(Boolean);
    return words.map((word) => {
      const [bits, watch, name = ''] = Buffer.from(word, 'hex').toString('latin1').split('/');
      return { watch: Number(watch), name, bits: Number(bits) };
    });
  }

  close(): void {
    this.#child.kill('SIGKILL');
  }

  async #ask(line: string): Promise<string> {
    this.#child.stdin.write(`${line}\n`);
    const response = await this.#lines.next();
    if (response.done === true) throw new Error('install perl, and check fs.inotify.max_user_instances');
    return response.value;
  }
}

/** The limit covers all programs of the user, so a volume takes at most a quarter of it. */
function raiseWatchLimit(count: number): void {
  if (count > copierLimits.trackedDirectoriesMax) throw new Error('it has too many directories');
  try {
    if (Number(readOr(limitFile)) < 4 * count) fs.writeFileSync(limitFile, String(8 * count));
  } catch {
    // Without root, the watches may still fit.
  }
}
