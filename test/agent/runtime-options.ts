import { basename, join } from 'node:path';
import { Machine } from '../../agent/fingerprint/machine.ts';
import { Logs } from '../../agent/logs/logs.ts';
import { Records } from '../../agent/replicas/records.ts';
import { Cgroups } from '../../agent/runtimes/process/cgroups.ts';
import { EventLoops } from '../../agent/runtimes/process/event-loops.ts';
import type { RuntimeOptions } from '../../agent/runtimes/runtime.ts';
import { SecretOpening } from '../../agent/secrets/opening.ts';
import { ArchiveClient } from '../../src/client/archives.ts';
import { nodeHttp } from '../../src/platform/net/node-http.ts';

/** What an agent with this directory tells its runtimes. */
export function runtimeOptions(directory: string): RuntimeOptions {
  const log = (): void => {};
  const logs = new Logs({ directory, fileBytesMax: 2 ** 20, pollMs: 1_000, log });
  const records = new Records(directory, log);
  return {
    agentId: 'an-agent',
    nodeId: 'node-1',
    clusterId: () => directory,
    directory,
    archives: new ArchiveClient(nodeHttp, () => []),
    onReport: () => {},
    logFileOf: (assignmentId) => logs.pathOf(assignmentId),
    runFileOf: (assignmentId) => records.runFileOf(assignmentId),
    eventLoops: new EventLoops('an-agent', directory),
    cgroups: new Cgroups('an-agent'),
    // The id names a directory in /dev/shm. Any starting agent removes that once the agent's directory is gone, so tests must not share it.
    secrets: new SecretOpening(basename(directory), directory),
    machine: new Machine(join(directory, 'programs')),
  };
}
