// Builds one version in a shell in its directory. The output goes to the log of a replica that waits for it.
//
// B1. The build gets that replica's environment without ports and secrets, because other replicas use the result too.
// B2. No process outlives the build, even one that detached. The next agent kills those that a killed agent left.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { installText, runtimeText } from '../../src/model/services/runtime-versions.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { isWritable } from '../files.ts';
import { runCommand } from '../hooks/command.ts';
import { buildVariable, endLeft } from '../hooks/left-programs.ts';
import { assignmentVariable } from '../runtimes/process/process-table.ts';
import { environmentOf } from '../runtimes/process/process.ts';
import type { SharedParts } from '../shared-parts.ts';
import { invocationAs } from '../users/unprivileged.ts';
import { isShared } from './build-variables.ts';
import { sourceLimits } from './limits.ts';

interface BuildOptions extends Pick<SharedParts, 'directory' | 'agentId' | 'nodeId' | 'machine'> {
  readonly assigned: Assigned;
  /** The command for the shell. */
  readonly build: string;
  readonly key: string;
  readonly versionDirectory: string;
  readonly logFile: string;
  readonly signal: AbortSignal;
}

/**
 * Runs its arguments at low CPU and I/O priority. Where the kernel schedules sessions as groups (sched(7), "autogroup"), only the niceness of the
 * session counts; a build has a session of its own.
 */
const lowPriorityScript = `{ echo 10 > /proc/self/autogroup; renice -n 10 -p $$; ionice -c 2 -n 7 -p $$; } > /dev/null 2>&1
exec "$@"`;

/** Returns why the build failed, with its last output, or undefined if it succeeded. */
export async function runBuild(options: BuildOptions): Promise<string | undefined> {
  const { agentId, machine, build, key, versionDirectory, logFile, signal } = options;
  const { workload } = options.assigned;
  if (workload.runtimeVersion !== undefined && machine.interpreters.directoryFor(workload) === undefined) {
    return `this node has no ${runtimeText(workload)}: ${installText(workload)}`;
  }
  const limit = AbortSignal.timeout(sourceLimits.buildMs);
  const { prefix, cwd, environment } = invocationAs(machine.userOf(options.assigned), {
    cwd: versionDirectory,
    environment: variablesOf(options),
  });
  const { hasPassed, words, output } = await runCommand(
    ['/bin/sh', '-c', lowPriorityScript, 'orion', ...prefix, '/bin/sh', '-c', build],
    { cwd, environment, logFile },
    AbortSignal.any([signal, limit]),
  );
  endLeft(agentId, `${buildVariable}=${key}`); // B2
  if (hasPassed) return undefined;
  const isLate = limit.aborted && !signal.aborted;
  const how = isLate ? `took longer than ${sourceLimits.buildMs / 60_000} minutes` : words;
  return `the build ${how}${output === '' ? '' : `; it wrote last:\n${output}`}`;
}

/** Builds the replica's environment without ports and secrets, since other replicas use the result (B1). */
function variablesOf({
  directory,
  assigned,
  agentId,
  nodeId,
  machine,
  key,
}: BuildOptions): Record<string, string> {
  const { workload } = assigned;
  const { [assignmentVariable]: _assignment, ...environment } = environmentOf({
    assigned: { ...assigned, workload: { ...workload, ports: [] } },
    ports: {},
    agentId,
    nodeId,
    machine,
  });
  // Modules are built for the Node that runs them, with the npm next to it.
  const isOwnNode = workload.runtime === 'node' && workload.runtimeVersion === undefined;
  const path = [...(isOwnNode ? [dirname(process.execPath)] : []), environment['PATH'] ?? '/usr/bin:/bin'];
  const variables = Object.entries(environment).filter(
    ([name]) => workload.level === undefined || isShared(name),
  );
  // Package managers keep their cache in HOME. With `--run-as`, it is always writable.
  const needsHome =
    machine.user === undefined &&
    workload.env['HOME'] === undefined &&
    !isWritable(environment['HOME'] ?? '');
  const home = join(directory, 'home');
  if (needsHome) fs.mkdirSync(home, { recursive: true, mode: 0o700 });
  return {
    ...Object.fromEntries(variables),
    ...(needsHome && { HOME: home }),
    PATH: path.join(':'),
    [buildVariable]: key,
  };
}
