// The facts and parts of a node that the core of the agent and its modules share. None of them needs a session or the supervisor.

import { randomInt } from 'node:crypto';
import type { LookupFunction } from 'node:net';
import { join } from 'node:path';
import { ArchiveClient } from '../src/client/archives.ts';
import { type Clock, systemClock } from '../src/lib/clock.ts';
import type { Log } from '../src/lib/log.ts';
import { Prng } from '../src/lib/prng.ts';
import { nodeHttp } from '../src/platform/net/node-http.ts';
import { CredentialFile } from '../src/platform/pki/credentials.ts';
import { LookupProcess } from '../src/platform/resolver/lookup-process.ts';
import { Resolver } from '../src/platform/resolver/resolver.ts';
import type { Assigned } from '../src/protocol/agent/agent.ts';
import type { AgentDirectory } from './directory.ts';
import { Machine } from './fingerprint/machine.ts';
import { agentLimits } from './limits.ts';
import { Logs } from './logs/logs.ts';
import type { ServiceNames } from './network/names/service-names.ts';
import { createNames } from './network/names/setup.ts';
import { ProxyCredentials } from './network/proxy-credentials.ts';
import type { AgentOptions } from './options.ts';
import { Lease } from './replicas/lease.ts';
import { Records } from './replicas/records.ts';
import { Cgroups } from './runtimes/process/cgroups.ts';
import { EventLoops } from './runtimes/process/event-loops.ts';
import { createRuntimes } from './runtimes/runtimes.ts';
import { Masking } from './secrets/masking.ts';
import { SecretOpening } from './secrets/opening.ts';
import { secretDirectory } from './secrets/secret-files.ts';
import { DesiredSet } from './session/desired.ts';
import { PeerBook } from './session/peers.ts';
import { Side } from './session/side.ts';
import { type AgentTiming, defaultTiming } from './timing.ts';
import { openMemoryDirectory } from './users/memory-directory.ts';
import { withEnvironment } from './users/split-directory.ts';
import type { SystemUser, Users } from './users/users.ts';

export interface SharedParts {
  readonly nodeId: string;
  readonly agentId: string;
  /** The path of the agent's directory. */
  readonly directory: string;
  readonly insecure: boolean;
  readonly timing: AgentTiming;
  readonly users: Users;
  /** The user of `--run-as` with its environment, if it is not the agent's. */
  readonly user: SystemUser | undefined;
  readonly log: Log;
  readonly clock: Clock;
  readonly prng: Prng;
  readonly fraction: () => number;
  readonly lookups: LookupProcess;
  readonly lookup: LookupFunction;
  readonly credentials: CredentialFile;
  readonly proxyCredentials: ProxyCredentials;
  readonly peers: PeerBook;
  readonly archives: ArchiveClient;
  readonly desired: DesiredSet;
  readonly side: Side;
  /** It returns undefined until the agent has joined a cluster. */
  readonly clusterId: () => string | undefined;
  readonly logs: Logs;
  readonly records: Records;
  readonly lease: Lease;
  readonly cgroups: Cgroups;
  /** Undefined if this agent provides no names of services. */
  readonly names: ServiceNames | undefined;
  readonly eventLoops: EventLoops;
  readonly secrets: SecretOpening;
  readonly masking: Masking;
  readonly machine: Machine;
  readonly runtimes: ReturnType<typeof createRuntimes>;
}

/** These reach parts that are created later. None is called before there are replicas or rows. */
interface Callbacks {
  readonly assigned: () => readonly Assigned[];
  readonly onRuntimeReport: (assignmentId: string) => void;
  readonly onLogRetired: (owner: Assigned) => void;
  readonly onNames: () => void;
}

export function createSharedParts(
  options: AgentOptions,
  { path: directory, identity: { agentId } }: AgentDirectory,
  users: Users,
  callbacks: Callbacks,
): SharedParts {
  const { log, nodeId, insecure = false } = options;
  const prng = new Prng(randomInt(2 ** 32));
  const timing = { ...defaultTiming, ...options.timing };
  const lookups = new LookupProcess();
  const { lookup } = new Resolver({ ask: (name) => lookups.ask(name), clock: systemClock });
  const credentials = new CredentialFile(directory);
  const proxyCredentials = new ProxyCredentials(directory, credentials, log);
  const isSecure = (): boolean => credentials.current !== undefined;
  const mayLeaveMachine = (): boolean => insecure || isSecure();
  const peers = new PeerBook({ configured: options.peers, directory, mayLeaveMachine, prng, log });
  const archives = new ArchiveClient(nodeHttp, () =>
    peers.anyFirst.map((target) => ({ target, security: credentials.current })),
  );
  const desired = new DesiredSet(directory, options.acceptCluster);
  const side = new Side({ nodeId, directory, desired, credentials, peers, lookup, timing, log });
  const clusterId = (): string | undefined => desired.clusterId;
  const logs = new Logs({
    directory,
    fileBytesMax: options.logFileBytesMax ?? agentLimits.logFileBytesMax,
    pollMs: timing.logPollMs,
    onRetire: callbacks.onLogRetired,
    log,
  });
  const records = new Records(directory, log);
  const user = users.workloads && withEnvironment(users.workloads, directory);
  const memory = user && openMemoryDirectory(agentId, user);
  const lease = new Lease(agentId, timing.lease, log, memory);
  const cgroups = new Cgroups(agentId);
  const hasContainers = (): boolean =>
    callbacks.assigned().some(({ workload }) => workload.runtime === 'container');
  const names = createNames({ directory, agentId, hasContainers, onChange: callbacks.onNames, log });
  const eventLoops = new EventLoops(agentId, directory, memory);
  const runFileOf = (assignmentId: string): string => records.runFileOf(assignmentId);
  const places = { directory, secrets: secretDirectory(agentId, directory), runFileOf };
  const machine = new Machine(
    join(directory, 'programs'),
    user,
    memory === undefined ? undefined : { ...places, memory },
  );
  const secrets = new SecretOpening(agentId, directory, machine);
  const masking = new Masking(directory, secrets, log);
  const forRuntimes = { agentId, nodeId, directory, eventLoops, cgroups, secrets, machine, archives, names };
  const runtimes = createRuntimes({
    ...forRuntimes,
    clusterId,
    isSecure,
    onReport: callbacks.onRuntimeReport,
    logFileOf: (assignmentId) => logs.pathOf(assignmentId),
    runFileOf,
  });
  const facts = {
    insecure,
    timing,
    users,
    user,
    log,
    clock: systemClock,
    prng,
    fraction: () => prng.fraction(),
  };
  const forSessions = { lookups, lookup, credentials, proxyCredentials, peers, desired, side, clusterId };
  return { ...facts, ...forSessions, ...forRuntimes, logs, records, lease, masking, runtimes };
}
