// The agent's unit protects it from the OOM killer, and gives its cgroup memory and a larger share of the CPU. Children inherit all of
// that. The shims, the proxy and the copier keep it. Programs of users, git and restic give it up before they start.

import { quote } from '../src/lib/shell.ts';
import { readOr } from '../src/platform/process/proc-files.ts';
import { commandGroup } from './runtimes/process/cgroups.ts';

const scoreFile = '/proc/self/oom_score_adj';

let script: string | undefined;

/** Lines for a root shell, which never fail. They keep a higher score or another cgroup that it has. Empty for an unprotected agent. */
export const dropProtection = (): string =>
  (script ??= [...resetScore(), ...leaveGroup()].map((line) => `{ ${line}; } 2> /dev/null || :\n`).join(''));

const resetScore = (): readonly string[] =>
  Number(readOr(scoreFile)) < 0
    ? [`read -r __is < ${scoreFile} && [ "$__is" -lt 0 ] && echo 0 > ${scoreFile}`]
    : [];

function leaveGroup(): readonly string[] {
  const group = commandGroup();
  if (group === undefined) return [];
  const [own, path] = [readOr('/proc/self/cgroup').trim(), group].map(quote);
  const create = `{ [ -d ${path} ] || mkdir ${path} || :; }`;
  return [`[ "$(cat /proc/self/cgroup)" = ${own} ] && ${create} && echo 0 > ${path}/cgroup.procs`];
}
