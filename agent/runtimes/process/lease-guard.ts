// The guard of a replica that must not run twice: a small shell that kills it when the node's lease expires (lease.ts), even
// without an agent. Linux only; elsewhere only the agent stops such replicas.
//
// G1. Each process has one guard. A new guard takes over the process's file, and the old one exits, as it does when the file is
//     removed. Processes never share a file, since the guard of a crashed one may still run when the next one starts.
// G2. The guard exits with the replica's main process, after killing everything that carries the replica's mark
//     (process-table.ts).
// G3. The agent may die before it knows the process. So a guard that uses only the mark runs from before the start until the
//     process has its own.
// G4. A guard checks the lease before each kill: after a renewal, the next process may already carry the mark.

import { spawn } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import type { ProcessIdentity } from '../../../src/protocol/agent/agent-directory.ts';

export interface Guarded {
  readonly leaseFile: string;
  readonly assignmentId: string;
  /** Undefined: it is about to be started (G3). */
  readonly process: ProcessIdentity | undefined;
}

export interface GuardOptions extends Guarded {
  /** The mark of all the replica's processes. */
  readonly mark: number;
  /** A command that kills the replica if it runs as another user. */
  readonly killer?: readonly string[];
}

const sharedScript = `
lease=$1 mark=$2 own=$3 end=0
shift 3
trap '' HUP INT QUIT TERM USR1 USR2 PIPE
cd /
is_over() {
  read -r told < "$lease" && end=\${told:-$end}
  read -r now rest < /proc/uptime
  [ "\${now%.*}\${now#*.}" -gt "$end" ]
}
kill_marked() {
  for process in /proc/[0-9]*; do
    while read -r a b c soft rest; do
      if [ "$a $b $c $soft" = "Max file locks $mark" ] && is_over; then kill -9 "\${process#/proc/}"; fi
    done < "$process/limits"
  done
}
`;

const processScript = `${sharedScript}
pid=$1 start=$2
shift 2
echo $$ > "$own"
is_alive() {
  read -r stat < "/proc/$pid/stat" && case " \${stat##*) } " in "Z "*) false ;; *" $start "*) true ;; *) false ;; esac
}
while is_alive; do
  read -r owner < "$own" && [ "$owner" = $$ ] || exit
  if is_over; then kill -9 "$pid" || "$@"; kill_marked; kill_marked; fi
  sleep 0.25
done
rm -f "$own"
`;

/** An engine may start a container long after the agent died, so this guard searches many times before it gives up. */
const startScript = `${sharedScript}
searches=240
while [ -e "$own" ] && [ "$searches" -gt 0 ]; do
  if is_over; then kill_marked; searches=$((searches - 1)); fi
  sleep 0.25
done
`;

/** The guard runs as long as this file exists. */
export function guardFileOf({ leaseFile, assignmentId, process }: Guarded): string {
  return `${leaseFile}-${assignmentId}${process === undefined ? '' : `@${process.pid}-${process.startTime}`}`;
}

const endGuardOfStart = (guarded: Guarded): void =>
  rmSync(guardFileOf({ ...guarded, process: undefined }), { force: true });

/** Removes the files of the guards of a process and of its start, so that both exit (G1, G3). */
export function endGuard(guarded: Guarded): void {
  rmSync(guardFileOf(guarded), { force: true });
  endGuardOfStart(guarded);
}

export function startGuard(options: GuardOptions): void {
  const { process: identity, leaseFile, mark, killer = [] } = options;
  const file = guardFileOf(options);
  if (identity === undefined) writeFileSync(file, '');
  const script = identity === undefined ? startScript : processScript;
  const target = identity === undefined ? [] : [identity.pid, identity.startTime, ...killer];
  const words = [leaseFile, mark, file, ...target].map(String);
  const guard = spawn('/bin/sh', ['-c', script, 'orion-guard', ...words], {
    stdio: 'ignore',
    detached: true,
    env: { PATH: process.env['PATH'] },
  });
  guard.on('error', () => {}); // The agent still stops the replica.
  guard.unref();
  if (identity !== undefined && guard.pid !== undefined) endGuardOfStart(options); // G3
}
