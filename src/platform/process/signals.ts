// Signals processes that may have exited, or may belong to another user.

interface Child {
  readonly pid?: number | undefined;
  readonly exitCode: number | null;
  readonly signalCode: NodeJS.Signals | null;
}

/** Returns whether the signal was sent. A negative `pid` names a process group. */
export function trySignal(pid: number, signal: NodeJS.Signals): boolean {
  try {
    return process.kill(pid, signal);
  } catch {
    return false;
  }
}

/** Signals the process group of a detached child, also if only its descendants are left. */
export const signalGroup = ({ pid }: Child, signal: NodeJS.Signals): boolean =>
  pid !== undefined && trySignal(-pid, signal);

/** Signals the group only until the exit of the child has been noticed. Its pid cannot be reused before that. */
export const signalLiveGroup = (child: Child, signal: NodeJS.Signals): boolean =>
  child.exitCode === null && child.signalCode === null && signalGroup(child, signal);
