// The node's guard: a small shell that kills replicas at the end of their lease (lease.ts), even while the agent is stalled or dead.
// It sleeps until the next deadline, and exits when it has nothing left to watch. Linux only; elsewhere only the agent stops replicas.
//
// G1. The guard gets its replicas as arguments, and each change starts a new one. A file has the number of the latest guard, and
//     earlier ones exit without another kill. The guard of the last agent stays in charge until this one has adopted all replicas.
// G2. It is two processes. The parent restarts the child, the child works without its parent, and the agent replaces the parent.
// G3. The agent may die before it knows the process of a start. So the guard also kills all that carries the replica's mark
//     (process-table.ts). An engine may start a container long after that, so it searches many times before it gives up.
// G4. It reads the lease again before each kill by mark: after a renewal, the next process may already carry that mark.

import { type ChildProcess, spawn } from 'node:child_process';
import { rmSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '../../src/lib/errors.ts';
import type { Log } from '../../src/lib/log.ts';
import { quote } from '../../src/lib/shell.ts';
import { namesIn } from '../../src/platform/fs/directories.ts';
import { replaceFile } from '../../src/platform/fs/durable-file.ts';
import { readOr } from '../../src/platform/process/proc-files.ts';
import { signalLiveGroup } from '../../src/platform/process/signals.ts';
import { hasProc } from '../runtimes/process/process-table.ts';
import type { GuardTarget } from '../runtimes/runtime.ts';

/** Times are in hundredths of a second, as in /proc/uptime. */
interface Watch {
  readonly target: GuardTarget;
  /** How much longer than the short lease this one lasts. */
  readonly delay: number;
  /** It replaces the time in the lease file. */
  readonly killTime: number | undefined;
}

/** `sleep` does not count the time in which the machine is suspended, so one lasts at most 5 s. */
const script = `
lease=$1 own=$2 number=$3 end=0 searches=0
shift 3
trap '' HUP INT QUIT TERM USR1 USR2 PIPE
cd /
is_latest() { read -r latest < "$own" && [ "$latest" -le "$number" ]; }
read_clock() { read -r now rest < /proc/uptime; now=$((\${now%.*} * 100 + 1\${now#*.} - 100)); }
read_lease() { read -r told < "$lease" && case $told in '' | *[!0-9]*) ;; *) end=$told ;; esac; }
is_alive() {
  read -r stat < "/proc/$1/stat" && case " \${stat##*) } " in " Z "*) false ;; *" $2 "*) true ;; *) false ;; esac
}
check() {
  mark=$1 pid=$2 start=$3 deadline=$((\${5:-end} > 0 ? \${5:-end} + $4 : 0))
  shift 5
  if [ -n "$pid" ]; then is_alive "$pid" "$start"; else [ "$now" -lt $((deadline + 6000)) ] || [ "$searches" -lt 240 ]; fi || return
  watched=1
  if [ "$now" -ge "$deadline" ]; then
    marks="$marks $mark " deadline=$((now + 25))
    [ -z "$pid" ] || kill -9 "$pid" || [ $((searches % 4)) != 0 ] || { "$@" & }
  fi
  wake=$((deadline < wake ? deadline : wake))
}
kill_marked() {
  for process in /proc/[0-9]*; do
    while read -r a b c soft rest; do
      [ "$a $b $c" = 'Max file locks' ] || continue
      case $marks in *" $soft "*) read_lease; [ "$end" = "$expired" ] && is_latest && kill -9 "\${process#/proc/}" ;; esac
      break
    done < "$process/limits"
  done
}
guard() {
  while read_clock; read_lease; is_latest; do
    watched= marks= expired=$end wake=$((now + 500))
    for replica; do eval "check $replica"; done
    [ -n "$watched" ] || break
    if [ -n "$marks" ]; then kill_marked; kill_marked; searches=$((searches + 1)); else searches=0; fi
    read_clock
    left=$((wake > now ? wake - now : 1))
    sleep "$((left / 100)).$((left / 10 % 10))$((left % 10))"
  done
  exit 0
}
until (guard "$@"); do sleep 0.1; done
`;

export class LeaseGuard {
  readonly #leaseFile: string;
  /** Has the number of the latest guard (G1). */
  readonly #file: string;
  readonly #log: Log;
  /** By assignment. */
  readonly #watches = new Map<string, Watch>();
  #process: ChildProcess | undefined;
  #isInCharge = false;
  /** The running guard, if there is one, does not have the present watches. */
  #isOutdated = true;
  #hasFailed = false;

  constructor(leaseFile: string, log: Log) {
    this.#leaseFile = leaseFile;
    this.#file = `${leaseFile}-guard`;
    this.#log = log;
  }

  /** Replaces the guards of earlier agents. Up to 0.4.0, each replica had one, which exits when its file is gone. */
  takeCharge(): void {
    this.#isInCharge = hasProc;
    this.ensure();
    if (this.#isOutdated) return;
    const directory = dirname(this.#leaseFile);
    for (const name of namesIn(directory))
      if (name.startsWith(`${basename(this.#leaseFile)}-`) && name !== basename(this.#file))
        rmSync(join(directory, name), { force: true });
  }

  /** Leaves the guard running, for the next agent to replace. */
  close(): void {
    this.#isInCharge = false;
  }

  targetOf(assignmentId: string): GuardTarget | undefined {
    return this.#watches.get(assignmentId)?.target;
  }

  watch(assignmentId: string, watch: Watch): void {
    this.#isOutdated ||= !isDeepStrictEqual(this.#watches.get(assignmentId), watch);
    this.#watches.set(assignmentId, watch);
    this.ensure();
  }

  release(assignmentId: string): void {
    if (this.#watches.delete(assignmentId)) this.#isOutdated = true;
    this.ensure();
  }

  /** Replaces a guard that is outdated, has died or could not be started. Call it regularly. */
  ensure(): void {
    if (!this.#isInCharge || !this.#isOutdated) return;
    const former = this.#process;
    try {
      if (this.#watches.size === 0) rmSync(this.#file, { force: true });
      this.#process = this.#watches.size === 0 ? undefined : this.#start();
    } catch (error) {
      if (!this.#hasFailed) this.#log({ error: messageOf(error) }, 'cannot start the guard of the lease');
      this.#hasFailed = true;
      return;
    }
    this.#isOutdated = false;
    this.#hasFailed = false;
    if (former !== undefined) signalLiveGroup(former, 'SIGKILL');
  }

  #start(): ChildProcess {
    const latest = Number.parseInt(readOr(this.#file), 10) || 0;
    // The clock keeps the numbers rising after the file was removed.
    const number = Math.max(latest + 1, Number(process.hrtime.bigint() / 1_000n));
    // No guard starts if the file cannot be written, and none is dismissed before its successor runs.
    replaceFile(this.#file, `${latest || number}\n`);
    const words = [
      this.#leaseFile,
      this.#file,
      String(number),
      ...Array.from(this.#watches.values(), argumentOf),
    ];
    const guard = spawn('/bin/sh', ['-c', script, 'orion-guard', ...words], {
      stdio: 'ignore',
      detached: true,
      env: { PATH: process.env['PATH'] },
    });
    const onEnd = (): void => void (this.#isOutdated ||= this.#process === guard);
    guard.on('error', onEnd).on('exit', onEnd).unref();
    if (guard.pid === undefined) throw new Error('/bin/sh did not start');
    replaceFile(this.#file, `${number}\n`);
    return guard;
  }
}

const argumentOf = ({ target: { mark, handle, killer = [] }, delay, killTime }: Watch): string =>
  [mark, handle?.pid, handle?.startTime, delay, killTime, ...killer]
    .map((word) => quote(String(word ?? '')))
    .join(' ');
