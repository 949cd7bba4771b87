// The guard of a replica that must not run twice: a small shell that kills it when the lease of its node is over (lease.ts). It needs
// no agent. Linux only: elsewhere the agent alone stops such replicas.
//
// G1. One guard for each replica: a new one takes the file of its name, and the one before ends. Without that file the guard ends.
// G2. It ends with the replica's first process, after it has killed everything that bears the replica's mark (process-table.ts).

import { spawn } from 'node:child_process';
import { rmSync } from 'node:fs';
import type { ProcessIdentity } from '../src/protocol/agent-directory.ts';

export interface GuardOptions {
  readonly process: ProcessIdentity;
  readonly leaseFile: string;
  /** Of everything that runs for the replica. */
  readonly mark: number;
  readonly assignmentId: string;
  /** Program and arguments that kill it where its user is another one. */
  readonly killer?: readonly string[];
}

const script = `
lease=$1 mark=$2 pid=$3 start=$4 own=$5
shift 5
trap '' HUP INT QUIT TERM USR1 USR2 PIPE
cd /
echo $$ > "$own"
is_alive() {
  read -r stat < "/proc/$pid/stat" && case " \${stat##*) } " in "Z "*) false ;; *" $start "*) true ;; *) false ;; esac
}
kill_marked() {
  for process in /proc/[0-9]*; do
    while read -r a b c soft rest; do
      if [ "$a $b $c $soft" = "Max file locks $mark" ]; then kill -9 "\${process#/proc/}"; fi
    done < "$process/limits"
  done
}
end=0
while is_alive; do
  read -r owner < "$own" && [ "$owner" = $$ ] || exit
  read -r told < "$lease" && end=\${told:-$end}
  read -r now rest < /proc/uptime
  if [ "\${now%.*}\${now#*.}" -gt "$end" ]; then kill -9 "$pid" || "$@"; kill_marked; kill_marked; fi
  sleep 0.25
done
rm -f "$own"
`;

const ownFileOf = (leaseFile: string, assignmentId: string): string => `${leaseFile}-${assignmentId}`;

/** G1. */
export function endGuard(leaseFile: string, assignmentId: string): void {
  rmSync(ownFileOf(leaseFile, assignmentId), { force: true });
}

export function startGuard(options: GuardOptions): void {
  const { process: guarded, leaseFile, mark, assignmentId, killer = [] } = options;
  const words = [leaseFile, mark, guarded.pid, guarded.startTime, ownFileOf(leaseFile, assignmentId)].map(
    String,
  );
  const guard = spawn('/bin/sh', ['-c', script, 'orion-guard', ...words, ...killer], {
    stdio: 'ignore',
    detached: true,
    env: { PATH: process.env['PATH'] },
  });
  guard.on('error', () => {}); // The agent still stops the replica.
  guard.unref();
}
