// Kills this process when its main thread hangs, so that its supervisor restarts it. The event loop writes a heartbeat to a shell, which
// costs a fraction of a worker thread and shares no lock with this process. Linux only.
//
// W1. Without heartbeats, only time that the thread could have used counts: while it sleeps, as in a deadlock, and the CPU time that it
//     gets, as in an endless loop. An overloaded machine therefore only delays the verdict.
// W2. A process that is stopped, traced, frozen or waits for a disk starts from zero. systemd's own watchdog cannot tell these from a hang.
// W3. The shell counts its own periods, never wall time, so a suspend or a clock jump costs at most one.
// W4. CPU time does not count during startup: loading a large state on a slow machine must not become a crash loop.
// W5. The shell exits when this process does, which closes its input.

import { type ChildProcess, spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { OrionError } from '../../lib/errors.ts';

/** Overrides the time limit; 0 disables the watchdog. */
export const watchdogVariable = 'ORION_WATCHDOG_SECONDS';
const defaultSeconds = 30;
const periodsPerLimit = 6;

/** Times are in hundredths of a second, as in /proc. Heartbeats are `s` during startup, and then `r`. */
const script = `
pid=$1 period=$2 limit=$3 name=$4 stalled=0 used= running=
state_of() { read -r stat < "$1/stat" && set -- \${stat##*) } && state=$1 cpu=$((\${12} + \${13})); }
is_paused() {
  for thread in /proc/$pid/task/*; do state_of "$thread" && case $state in [DTt]) return 0 ;; esac; done
  read -r wchan < /proc/$pid/wchan
  case $wchan in *freez* | *fuse* | request_wait_answer | *nfs* | rpc_*) return 0 ;; esac
  return 1
}
while :; do
  beats=$(timeout "$period" cat)
  case $? in 124 | 143) ;; *) exit ;; esac
  case $beats in *r*) running=yes ;; esac
  if [ -n "$beats" ] || is_paused; then stalled=0 used=; continue; fi
  state_of /proc/$pid/task/$pid || exit
  if [ "$state" = S ]; then stalled=$((stalled + period * 100))
  elif [ -n "$running" ]; then stalled=$((stalled + cpu - \${used:-$cpu}))
  fi
  used=$cpu
  [ "$stalled" -lt $((limit * 100)) ] || break
done
now=$(date -u +%FT%T.000Z)
timeout 1 echo '{"level":60,"time":"'$now'","name":"'$name'","pid":'$pid',"msg":"the main thread has hung for '$limit' s; killing the process"}' >&3
kill -KILL "$pid"
`;

/** Watches this process from now on. `name` is for the log. Resolves as `start` does. */
export async function withWatchdog<T>(name: string, start: () => Promise<T>): Promise<T> {
  const seconds = limitSeconds();
  if (seconds === 0 || process.platform !== 'linux') return start();
  const period = Math.ceil(seconds / periodsPerLimit);
  const args = [process.pid, period, seconds, name].map(String);
  let shell = startShell(args);
  let beat = 's';
  const send = (): void => {
    if (shell.signalCode !== null) shell = startShell(args);
    if (shell.stdin?.writable === true && shell.stdin.writableLength === 0) shell.stdin.write(beat);
  };
  setInterval(send, period * 1_000).unref();
  const started = await start();
  beat = 'r';
  send();
  return started;
}

function limitSeconds(): number {
  const text = process.env[watchdogVariable];
  if (text === undefined || text === '') {
    // A thread at a breakpoint looks like one in a deadlock.
    return process.execArgv.some((flag) => flag.startsWith('--inspect')) ? 0 : defaultSeconds;
  }
  if (/^\d{1,6}$/.test(text)) return Number(text);
  throw new OrionError(
    'USAGE',
    `${watchdogVariable} is "${text}"; set it to a number of seconds, or to 0 to disable the watchdog`,
  );
}

function startShell(args: readonly string[]): ChildProcess {
  const shell = spawn('/bin/sh', ['-c', script, 'orion-watchdog', ...args], {
    cwd: '/',
    env: { PATH: process.env['PATH'] },
    stdio: ['pipe', 'ignore', 'ignore', 2],
    detached: true, // Ctrl-C and Ctrl-Z are not for it.
  });
  shell.on('error', () => {}).unref(); // Without a shell, the process runs unwatched.
  (shell.stdin as Socket | null)?.on('error', () => {}).unref();
  return shell;
}
