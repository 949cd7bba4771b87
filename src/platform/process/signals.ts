// Signals processes that may have exited, or may belong to another user.

import type { ChildProcess } from 'node:child_process';

/** Returns whether the signal was sent. A negative `pid` names a process group. */
export function trySignal(pid: number, signal: NodeJS.Signals): boolean {
  try {
    return process.kill(pid, signal);
  } catch {
    return false;
  }
}

/** Signals the process group of a detached child, also if only its descendants are left. */
export const signalGroup = ({ pid }: Pick<ChildProcess, 'pid'>, signal: NodeJS.Signals): boolean =>
  pid !== undefined && trySignal(-pid, signal);

/** Signals the group only until the exit of the child has been noticed. Its pid cannot be reused before that. */
export const signalLiveGroup = (child: ChildProcess, signal: NodeJS.Signals): boolean =>
  child.exitCode === null && child.signalCode === null && signalGroup(child, signal);
