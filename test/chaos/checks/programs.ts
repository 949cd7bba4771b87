// Checks of processes: the replicas and jobs that agents ran, and the peers and agents themselves.

import { groupBy, type History, isOk, only, seconds } from '../history.ts';
import { firstSpec } from '../traffic/application.ts';

/** A frozen machine may run an old singleton for a moment (docs/reference/agents/failures.md), and a busy machine is frozen now and then. */
const overlapMsMax = 2_000;

/** After healing, exactly the last acknowledged spec is stored, runs, and answers on every node. */
export function* spec(history: History): Iterable<string> {
  const { version, replicas } = only(history, 'apply').findLast(isOk)?.spec ?? firstSpec;
  for (const { stored, processes, answers } of only(history, 'services')) {
    const wanted = ['singleton', ...Array<string>(replicas).fill(`web ${version}`)].join(', ');
    const found = processes.toSorted().join(', ');
    if (stored.version !== version || stored.replicas !== replicas) {
      yield `the last apply was ${replicas} × ${version}, and the cluster has ${stored.replicas} × ${stored.version}`;
    }
    if (found !== wanted) yield `these should run: ${wanted}; these do: ${found}`;
    if (answers.some((answer) => answer !== version))
      yield `the proxies return ${answers.join(', ')} instead of ${version}`;
  }
}

/** No requested run and no tick is executed twice, a run that succeeded was executed, and singletons do not overlap. */
export function* once(history: History): Iterable<string> {
  const executions = groupBy(only(history, 'execution'), ({ token }) => token);
  for (const [token, { length }] of executions)
    if (length > 1) yield `the run for ${token} was executed ${length} times`;
  for (const { token, state } of only(history, 'result')) {
    if (state === 'succeeded' && !executions.has(token))
      yield `the run for ${token} succeeded without being executed`;
  }
  const lives = only(history, 'singleton');
  for (const [i, one] of lives.entries()) {
    for (const other of lives.slice(i + 1)) {
      const overlapMs = Math.min(one.endMs, other.endMs) - Math.max(one.beginMs, other.beginMs);
      if (overlapMs > overlapMsMax)
        yield `the singletons ${one.process} and ${other.process} ran together for ${seconds(overlapMs)}`;
    }
  }
}

/** Lines that only a bug writes. */
export const bugPattern =
  /broken invariant|internal error applying|met a bug|unreachable variant|\b(Assertion|Type|Range|Reference)Error\b/;

/** No log shows a bug, and no process exits, except a peer that gives up on its disk: that also happens on a busy machine. */
export const crashes = (history: History): string[] => [
  ...only(history, 'log').map(({ file, line }) => `${file}: ${line}`),
  ...only(history, 'exit')
    .filter(
      ({ status, lastLine }) =>
        status !== 'exit code 7' && !(status === 'SIGKILL' && /^error: .*disk/i.test(lastLine)),
    )
    .map(({ program, status, lastLine }) => `${program} ended with ${status}: ${lastLine}`),
];
