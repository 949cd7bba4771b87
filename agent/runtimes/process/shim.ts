// The shim: a small shell that starts a process, outlives the agent, and records the exit status.
//
// Only a parent learns the exit status of a process. If the agent were the parent, the status would be lost while no agent runs,
// and a service that ran once could not be distinguished from one that never ran.
//
// K1. The shim appends to the run file, in this order: its own identity, the relay's, the process's (before its program is
//     loaded), and the exit. A process that is not in the run file has not run any of its program. The relay does not record
//     itself: it starts in the background, and a short program could exit first.
// K2. Output goes through a pipe to a relay (`tee`) that appends it to the log. The relay's standard output is not the log, so
//     only a replica's processes have a file of the agent's directory there. The pipe is needed because a program may open
//     /dev/stderr by path: the kernel then reopens the same file, and `>` would truncate a regular one.
// K3. No problem with the log blocks or kills a service. The process also holds the pipe open for reading, so it never receives
//     SIGPIPE. A relay that cannot write (a full disk) drops output for a second and retries.
// K4. Shim and relay ignore the signals that stop a service, and exit after the service has exited.
// K5. Only the process and its descendants carry the mark (process-table.ts) and are in the start's cgroups. If the process
//     cannot join a cgroup, it runs without, and the run file says so.
// K6. Secrets are opened in the process that becomes the program, so the shim never has them. That happens before it joins a
//     cgroup, because the opener needs memory too.
//
// With `--run-as`, shim and relay are root, and only root can write the run file. The process reports to a second file,
// `userFileOf`.

import { quote } from '../../../src/lib/shell.ts';
import { shellNames } from '../../../src/model/manifest/rules.ts';
import { replaceFile } from '../../../src/platform/fs/durable-file.ts';
import type { ProcessIdentity } from '../../../src/protocol/agent/agent-directory.ts';
import { readBeginning } from '../../files.ts';
import { dropProtection } from '../../protection.ts';
import { unopenedWord } from '../../secrets/opening.ts';
import { shellVariablesOf } from '../../users/unprivileged.ts';
import { type Cgroup, controllers } from './cgroups.ts';
import { bootId, identityOf } from './process-table.ts';

export interface ShimOptions {
  /** Program and arguments. */
  readonly argv: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly runFile: string;
  readonly logFile: string;
  /** Its standard input. Default /dev/null. */
  readonly inputFile?: string | undefined;
  /** See `markOf`. */
  readonly mark: number;
  readonly groups: readonly Cgroup[];
  /** A command that prints assignments of further variables (secrets/opening.ts). May be empty. */
  readonly opening: readonly string[];
}

/** What the run file says about the last start of a replica. */
export interface Run {
  /** The boot id of the kernel that ran it. */
  readonly boot: string;
  readonly shim: ProcessIdentity | undefined;
  readonly relay: ProcessIdentity | undefined;
  readonly process: ProcessIdentity | undefined;
  /** K5: whether the shell could set the mark. */
  readonly isMarked: boolean;
  /** The path of its memory cgroup. */
  readonly memoryGroup: string | undefined;
  /** The controllers for which it has no cgroup. */
  readonly unlimited: readonly string[];
  /** Why its secrets could not be opened. */
  readonly unopened: string | undefined;
  /** `notExecuted`: the shell's code for a program that it could not load, 126 or 127. */
  readonly end: { readonly kind: 'exited' | 'notExecuted'; readonly code: number } | undefined;
}

/** The descriptor to which the shim writes a line once the process is in the run file. */
export const shimReadyDescriptor = 3;

/** The path of the output pipe until the shim has opened it. */
export const pipePathOf = (logFile: string): string => `${logFile}.pipe`;

export const userFileOf = (runFile: string): string => `${runFile}.user`;

/** The script of one start. It is a single compound command, so a shell that reads only part of it runs nothing. */
export function shimScript({
  argv,
  environment,
  runFile,
  logFile,
  inputFile = '/dev/null',
  mark,
  groups,
  opening,
}: ShimOptions): string {
  const exported = Object.entries(environment).filter(([name]) => !shellNames.test(name));
  const program = [...shellVariablesOf(environment), ...argv];
  const unlimited = controllers.filter((one) => !groups.some(({ limited }) => limited.includes(one)));
  const pipe = quote(pipePathOf(logFile));
  return `{
__run=${quote(runFile)}
__log=${quote(logFile)}
__note() {
  if read -r __line < /proc/self/stat; then echo "$1 $__line"; else sh -c 'echo "$0 $PPID"' "$1"; fi >> "$__run"
}
trap : HUP INT QUIT TERM USR1 USR2 PIPE
__note keeper
${unlimited.length === 0 ? '' : `echo unlimited ${unlimited.join(' ')} >> "$__run"\n`}\
if mkfifo -m 622 ${pipe}; then
  exec 4<> ${pipe} 5< ${pipe}
  (
    trap '' HUP INT QUIT TERM USR1 USR2
    cd /
    exec 3>&- 4>&-
    if tee --output-error=exit /dev/null < /dev/null; then __strict=--output-error=exit; else __strict=; fi
    until tee $__strict -a "$__log" <&5; do timeout 1 cat <&5 && break; done
  ) &
  if read -r __line < /proc/$!/stat; then echo "relay $__line"; else echo "relay $!"; fi >> "$__run"
  exec 5<&-
else
  exec 4>> "$__log"
fi
(
  if ulimit -S -w ${mark} || ulimit -S -x ${mark}; then echo marked >> "$__run"; fi
  __note process
  trap '' PIPE
  echo ready >&${shimReadyDescriptor}
  trap - PIPE
  exec ${shimReadyDescriptor}>&-
${dropProtection()}\
${opening.length === 0 ? '' : openingScript(opening)}\
${groups.map(joining).join('')}\
  trap 'echo "notExecuted $?" >> "$__run"' EXIT
  shopt -s execfail
${exported.map(([name, value]) => `  export ${name}=${quote(value)}\n`).join('')}\
  exec ${program.map(quote).join(' ')} < ${quote(inputFile)} >&4 2>&4 4>&-
  exit $?
)
__code=$?
echo "exited $__code" >> "$__run"
exit $__code
}
`;
}

/** Opens the secrets in the process that becomes the program, so the shim never has them (K6). */
const openingScript = (opening: readonly string[]): string => `\
  __secrets=$(${opening.map(quote).join(' ')} < /dev/null 2>> "$__run") ||
    { echo 'notExecuted 126' >> "$__run"; exit 126; }
  eval "$__secrets"
  unset __secrets
`;

/** Writing 0 moves the writer itself into the cgroup. */
function joining({ path, limited }: Cgroup): string {
  const note = limited.includes('memory') ? `echo ${quote(`memoryGroup ${path}`)} >> "$__run"` : ':';
  return `  if echo 0 > ${quote(`${path}/cgroup.procs`)}; then ${note}; else echo unlimited ${limited.join(' ')} >> "$__run"; fi\n`;
}

/**
 * Creates the run file before the replica's record marks it as launched. A run file without a process therefore means that none
 * was started, unless there was a power cut since.
 */
export function beginRun(runFile: string): void {
  replaceFile(runFile, `boot ${bootId}\n`);
}

/** Undefined if the file does not exist. */
export function readRun(runFile: string): Run | undefined {
  const text = readBeginning(runFile);
  if (text === '') return undefined;
  // A line without its end is still being written.
  const lines = text.split('\n').slice(0, -1);
  const rest = (word: string): string | undefined =>
    lines.find((line) => line.startsWith(`${word} `))?.slice(word.length + 1);
  const boot = rest('boot') ?? '';
  const identity = (word: string): ProcessIdentity | undefined => {
    const stat = rest(word);
    return stat === undefined ? undefined : identityOf(stat, boot);
  };
  const unopened = rest(unopenedWord);
  const exited = rest('exited');
  const notExecuted =
    rest('notExecuted') ?? (exited === undefined ? undefined : reportedFailure(runFile, exited));
  return {
    boot,
    shim: identity('keeper'),
    relay: identity('relay'),
    process: identity('process'),
    isMarked: lines.includes('marked'),
    memoryGroup: rest('memoryGroup'),
    unlimited: lines.flatMap((line) => /^unlimited (.+)/.exec(line)?.[1]?.split(' ') ?? []),
    unopened,
    end:
      notExecuted !== undefined
        ? { kind: 'notExecuted', code: Number(notExecuted) }
        : exited !== undefined
          ? { kind: 'exited', code: Number(exited) }
          : undefined,
  };
}

/** `status`, if the process reported that it could not load the program. */
const reportedFailure = (runFile: string, status: string): string | undefined =>
  readBeginning(userFileOf(runFile)).startsWith(`notExecuted ${status}\n`) ? status : undefined;
