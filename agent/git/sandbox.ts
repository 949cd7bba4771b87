// Runs the programs that handle a followed repository. All repositories share one user, so namespaces keep them apart.
//
// S1. A program has no variables but PATH, HOME and TMPDIR. Its home is in memory, and ends with it.
// S2. With root, it has its own process and mount namespaces: it sees no other process, and of the homes and work directories
//     only its own. When it exits, the kernel kills all that it started.
// S3. Without root, it runs in a process group as the agent's user, as services do there. With `--run-as`, S2 is required.
// S4. It is killed when the pipe on descriptor 3 closes, and so also when the agent dies.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Duplex, Readable } from 'node:stream';
import { messageOf } from '../../src/lib/errors.ts';
import type { Log } from '../../src/lib/log.ts';
import { removalCommand, removeTreeSync } from '../../src/platform/fs/remove-tree.ts';
import { helperPath } from '../../src/platform/helper-programs.ts';
import { dropProtection } from '../protection.ts';
import { commandAs, resolveGitUser, type SystemUser } from '../users/users.ts';
import { gitLimits } from './limits.ts';

interface Program {
  /** Starts as the agent's user, and must switch to `Sandbox.user`. */
  readonly argv: readonly string[];
  /** Sent to its standard input, as JSON. */
  readonly input?: unknown;
  /** The program finds it at `Sandbox.pathOf(directory)`. */
  readonly directory?: string | undefined;
  readonly hasNetwork: boolean;
  readonly signal: AbortSignal;
}

interface Exit {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Empty outside the namespaces. */
const mountPoint = '/run/orion-git';

const isolatedScript = `set -e
umask 022
echo 1000 > /proc/self/oom_score_adj
mkdir -p ${mountPoint}
mount -n -t tmpfs -o mode=755,size=16m,nosuid,nodev orion-git ${mountPoint}
mkdir -m 700 "$HOME" ${mountPoint}/work
chown "$1" "$HOME"
[ -z "$2" ] || mount -n --bind "$2" ${mountPoint}/work
shift 2
exec 4<&0
"$@" <&4 3<&- 4<&- &
program=$!
{ read -r _ <&3 || kill -KILL $program; } &
wait $program`;

const plainScript = `{ read -r _ <&3; "$1" "$2" "$3"; kill -KILL 0; } > /dev/null &
shift 3
exec "$@" 3<&-`;

const namespaces = ['--pid', '--fork', '--kill-child', '--mount-proc', '--propagation=slave', '--ipc'];
const probeMs = 30_000;

export class Sandbox {
  /** Undefined: S3. */
  readonly user: SystemUser | undefined;

  constructor(user: SystemUser | undefined) {
    this.user = user;
  }

  /** The strongest one that works on this machine. */
  static async open({
    mustIsolate,
    log,
  }: {
    readonly mustIsolate: boolean;
    readonly log: Log;
  }): Promise<Sandbox> {
    if (process.getuid?.() !== 0) return new Sandbox(undefined);
    try {
      const sandbox = new Sandbox(resolveGitUser());
      const argv = commandAs(sandbox.user, ['head', '-c1', process.execPath, helperPath('commitPlanner')]);
      const { status, stderr } = await sandbox.run({
        argv,
        hasNetwork: false,
        signal: AbortSignal.timeout(probeMs),
      });
      if (status !== 0) throw new Error(stderr.trim());
      return sandbox;
    } catch (error) {
      if (mustIsolate) throw new Error(`this node cannot isolate git: ${messageOf(error)}`, { cause: error });
      log(
        { error: messageOf(error) },
        'cannot isolate git: it runs as root, like the services of this agent',
      );
      return new Sandbox(undefined);
    }
  }

  pathOf(directory: string): string {
    return this.user === undefined ? directory : join(mountPoint, 'work');
  }

  /** Settles after its processes have ended. Rejects with the reason of the signal. */
  async run(program: Program): Promise<Exit> {
    const { argv, directory = '', hasNetwork } = program;
    if (this.user !== undefined) {
      const unshare = [
        'setpriv',
        '--no-new-privs',
        'unshare',
        ...namespaces,
        ...(hasNetwork ? [] : ['--net']),
      ];
      const shell = [
        '/bin/sh',
        '-c',
        dropProtection() + isolatedScript,
        'orion-git',
        String(this.user.uid),
        directory,
      ];
      return execute([...unshare, ...shell, ...argv], join(mountPoint, 'home'), program);
    }
    const home = fs.mkdtempSync(join(fs.existsSync('/dev/shm') ? '/dev/shm' : tmpdir(), 'orion-git-'));
    try {
      return await execute(
        ['/bin/sh', '-c', plainScript, 'orion-git', ...removalCommand(home), ...argv],
        home,
        program,
      );
    } finally {
      removeTreeSync(home);
    }
  }
}

async function execute(
  [file = '', ...args]: readonly string[],
  home: string,
  { input, signal }: Program,
): Promise<Exit> {
  signal.throwIfAborted();
  const child = spawn(file, args, {
    cwd: '/',
    env: { PATH: process.env['PATH'] ?? '/usr/bin:/bin', HOME: home, TMPDIR: home },
    stdio: ['pipe', 'pipe', 'pipe', 'pipe'],
    detached: true,
  });
  await once(child, 'spawn');
  const lifeline = (child.stdio[3] as Duplex).on('error', () => {}).resume();
  const [stdout, stderr] = [collect(child.stdout), collect(child.stderr)];
  const kill = (): void => {
    lifeline.end();
    // Without S2, a process that left the group may hold them open.
    child.stdout.destroy();
    child.stderr.destroy();
  };
  child.once('exit', () => lifeline.end());
  child.stdin.on('error', () => {}).end(JSON.stringify(input));
  if (signal.aborted) kill();
  signal.addEventListener('abort', kill);
  await once(child, 'close');
  signal.removeEventListener('abort', kill);
  signal.throwIfAborted();
  return { status: child.exitCode, stdout: stdout(), stderr: stderr() };
}

/** Keeps the beginning of a stream. */
function collect(stream: Readable): () => string {
  let text = '';
  stream.setEncoding('utf8').on('data', (piece: string) => {
    if (text.length < gitLimits.resultBytesMax) text += piece;
  });
  return () => text;
}
