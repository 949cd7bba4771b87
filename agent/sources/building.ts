// The build of one version: a shell in its folder, whose output goes to the log of a replica that waits for it.
//
// B1. It has the environment of that replica, without ports and secrets: the result serves other replicas, too.
// B2. Nothing of it outlives it, wherever its processes went. The next agent ends the processes that a killed one left.

import { dirname } from 'node:path';
import { sourceLimits } from '../../src/lib/limits.ts';
import type { Assigned } from '../../src/protocol/agent.ts';
import { installText, runtimeText } from '../../src/protocol/runtime-versions.ts';
import { runCommand } from '../hooks/command.ts';
import { buildVariable, endLeft } from '../hooks/left-programs.ts';
import { assignmentVariable } from '../process-table.ts';
import { environmentOf } from '../process.ts';
import type { Machine } from '../machine.ts';

export interface BuildOptions {
  readonly agentId: string;
  readonly nodeId: string;
  readonly machine: Machine;
  readonly assigned: Assigned;
  /** The command for the shell. */
  readonly build: string;
  readonly key: string;
  readonly folder: string;
  readonly logFile: string;
  readonly signal: AbortSignal;
}

/** Why it has failed, with the last lines that it wrote; undefined if it has not. */
export async function runBuild(options: BuildOptions): Promise<string | undefined> {
  const { agentId, machine, build, key, folder, logFile, signal } = options;
  const { workload } = options.assigned;
  if (workload.runtimeVersion !== undefined && machine.interpreters.folderFor(workload) === undefined) {
    return `this node has no ${runtimeText(workload)}: ${installText(workload)}`;
  }
  const limit = AbortSignal.timeout(sourceLimits.buildMs);
  const environment = variablesOf(options);
  const { hasPassed, words, output } = await runCommand(
    ['/bin/sh', '-c', build],
    { cwd: folder, environment, logFile },
    AbortSignal.any([signal, limit]),
  );
  endLeft(agentId, `${buildVariable}=${key}`); // B2
  if (hasPassed) return undefined;
  const isLate = limit.aborted && !signal.aborted;
  const how = isLate ? `took longer than ${sourceLimits.buildMs / 60_000} minutes` : words;
  return `the build ${how}${output === '' ? '' : `; it wrote last:\n${output}`}`;
}

// B1
function variablesOf({ assigned, agentId, nodeId, machine, key }: BuildOptions): Record<string, string> {
  const { workload } = assigned;
  const { [assignmentVariable]: _assignment, ...environment } = environmentOf({
    assigned: { ...assigned, workload: { ...workload, ports: [] } },
    ports: {},
    agentId,
    nodeId,
    machine,
  });
  // Modules are built for the Node that runs them, and its npm is beside it.
  const isOwnNode = workload.runtime === 'node' && workload.runtimeVersion === undefined;
  const path = [...(isOwnNode ? [dirname(process.execPath)] : []), environment['PATH'] ?? '/usr/bin:/bin'];
  return { ...environment, PATH: path.join(':'), [buildVariable]: key };
}
