// A small process that accesses one share in the agent's place, and so is the one that waits if the share hangs.
//
// It responds in a file, which the agent can also read without its event loop. It has one request at a time, and exits with its input.

import { type ChildProcess, spawn } from 'node:child_process';
import * as fs from 'node:fs';
import type { Socket } from 'node:net';
import type { DiskSpace } from '../../src/platform/fs/disk-space.ts';
import { findExecutable } from '../../src/platform/process/find-executable.ts';
import { withMemoryFile } from './memory-file.ts';

export type Space = Pick<DiskSpace, 'sizeBytes' | 'usedBytes' | 'freeBytes'>;

/** The number of statfs, which no cache serves. */
const statfsCalls: Partial<Record<string, number>> = { x64: 137, arm64: 43 };
const responseBytesMax = 256;
/** A response that takes this long is late. */
export const patienceMs = 2_000;
const latePollMs = 250;

/** A request has its number, and paths in hex. A response has that number, a checksum of the last paths, and the blocks of the share. */
const perlProgram = String.raw`
my ($call, $point, $sum) = (@ARGV, 0);
sub describe {
  my ($path) = @_;
  my @stats = lstat $path or return 0 + $!;
  return (@stats[0, 1, 7, 9], open(my $file, '+<', $path) ? 0 : 0 + $!) if -f _;
  opendir my $directory, $path or return 0 + $!;
  return (@stats[0, 2, 4], $path =~ m{/$} ? sort(readdir $directory) : map { defined readdir $directory } 1 .. 4);
}
while (<STDIN>) {
  my ($number, @paths) = split;
  syscall($call + 0, $point, my $space = "\0" x 256);
  $sum = 0 if @paths;
  $sum = ($sum * 257 + $_) % 2147483647 for unpack 'C*', join ' ', map { describe(pack 'H*', $_) } @paths;
  sysseek STDOUT, 0, 0;
  syswrite STDOUT, join(' ', $number, $sum, unpack 'x8 Q4', $space) . "\n";
}`;

/** For a machine without Perl. It only finds out whether the share responds, so its checksum changes each time. */
const shellProgram =
  'while read -r number _; do true < "$0"; [ -e "$0/.orion-probe" ]; echo "$number $number" 1<> /proc/self/fd/3; done';

export class Sentinel {
  readonly #child: ChildProcess;
  readonly #file: number;
  #request = { number: 0, atMs: 0 };
  #response: readonly number[] = [0];
  /** Only a prompt response ends it. `poll` asks until there is one. */
  #late: { readonly sinceMs: number; readonly poll: NodeJS.Timeout } | undefined;

  /** Throws if the machine lacks memory or descriptors. */
  constructor(point: string) {
    const [perl, call] = [findExecutable('perl', '/usr/bin:/usr/local/bin'), statfsCalls[process.arch]];
    const [program = '', ...args] =
      perl === undefined || call === undefined
        ? ['/bin/sh', '-c', shellProgram, point]
        : [perl, '-e', perlProgram, String(call), point];
    [this.#file, this.#child] = withMemoryFile((file) => {
      fs.writeSync(file, '0\n'); // No response needs further space.
      return spawn(program, args, { cwd: '/', env: {}, stdio: ['pipe', file, 'ignore', file] });
    });
    this.#child.on('error', () => {}).unref();
    (this.#child.stdin as Socket | undefined)?.on('error', () => {}).unref();
  }

  get isAlive(): boolean {
    const { pid, exitCode, signalCode } = this.#child;
    return pid !== undefined && exitCode === null && signalCode === null;
  }

  get hasResponded(): boolean {
    return this.#response[0] !== 0;
  }

  get checksum(): number | undefined {
    return this.#response[1];
  }

  get space(): Space | undefined {
    const [blockBytes = 0, all = 0, unused = 0, free = 0] = this.#response.slice(2);
    if (blockBytes === 0) return undefined;
    return {
      sizeBytes: all * blockBytes,
      usedBytes: (all - unused) * blockBytes,
      freeBytes: free * blockBytes,
    };
  }

  /** Does nothing while a request is pending. */
  ask(paths: readonly string[] = []): void {
    if (this.pendingMs() !== undefined) return;
    this.#request = { number: this.#request.number + 1, atMs: performance.now() };
    const words = [this.#request.number, ...paths.map((path) => Buffer.from(path).toString('hex'))];
    this.#child.stdin?.write(`${words.join(' ')}\n`);
  }

  /** The age of the request. Undefined once it has its response. */
  pendingMs(): number | undefined {
    const ageMs = performance.now() - this.#request.atMs;
    const buffer = Buffer.allocUnsafe(responseBytesMax);
    const text = buffer.toString('latin1', 0, fs.readSync(this.#file, buffer, 0, buffer.length, 0));
    this.#response = text.slice(0, text.indexOf('\n')).split(' ').map(Number);
    const isPending = this.#response[0] !== this.#request.number && this.isAlive;
    if (isPending && ageMs >= patienceMs)
      this.#late ??= { sinceMs: this.#request.atMs, poll: setInterval(() => this.ask(), latePollMs).unref() };
    if (!isPending && ageMs < patienceMs) this.#endLateness();
    return isPending ? ageMs : undefined;
  }

  /** For how long each response has been late. 0 if the share is prompt. */
  lateMs(): number {
    this.pendingMs();
    return this.#late === undefined ? 0 : performance.now() - this.#late.sinceMs;
  }

  #endLateness(): void {
    clearInterval(this.#late?.poll);
    this.#late = undefined;
  }

  close(): void {
    this.#endLateness();
    this.#child.stdin?.destroy();
    if (this.isAlive) this.#child.kill('SIGKILL');
    fs.closeSync(this.#file);
  }
}
