// Kills hooks and builds that a killed agent left behind, since nothing enforces their timeouts any more. They are identified by their
// environment, which names the agent and the program but no assignment (command.ts, C2).

import { namesIn } from '../../src/platform/fs/directories.ts';
import { trySignal } from '../../src/platform/process/signals.ts';
import {
  agentVariable,
  assignmentVariable,
  environmentOf,
  identify,
  isAlive,
} from '../runtimes/process/process-table.ts';

/** Set only for hooks. */
export const hookVariable = 'ORION_HOOK';

/** Names the version of files that a build makes (sources/building.ts). */
export const buildVariable = 'ORION_BUILD';

/** Maximum scans of the process table while these programs keep forking. */
const passesMax = 10;

/** Kills processes with an environment variable that starts with `start`, such as `ORION_HOOK=`. */
export function endLeft(agentId: string, start: string): void {
  endLeftIf(agentId, (variables) => {
    const has = (beginning: string): boolean => variables.some((variable) => variable.startsWith(beginning));
    return has(start) && !has(`${assignmentVariable}=`);
  });
}

type Matcher = (variables: readonly string[], pid: number) => boolean;

/** Kills this agent's processes that `matches` selects by their variables (`NAME=value`) and pid. */
export function endLeftIf(agentId: string, matches: Matcher): void {
  const isLeft = (pid: number): boolean => {
    const variables = environmentOf(pid);
    return variables.includes(`${agentVariable}=${agentId}`) && matches(variables, pid);
  };
  for (let pass = 0; pass < passesMax; pass += 1) {
    let hasFound = false;
    for (const name of namesIn('/proc')) {
      const pid = Number(name);
      if (!Number.isInteger(pid)) continue;
      const process_ = isLeft(pid) ? identify(pid) : undefined;
      if (process_ === undefined || !isLeft(pid) || !isAlive(process_)) continue;
      hasFound = true;
      trySignal(pid, 'SIGKILL');
    }
    if (!hasFound) return;
  }
}
