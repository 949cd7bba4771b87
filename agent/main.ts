// The agent of one node: puts its parts together, starts them in order, stops them in reverse.

import { randomInt } from 'node:crypto';
import * as os from 'node:os';
import { join, resolve } from 'node:path';
import { ArchiveClient } from '../src/client/archives.ts';
import { addressOfUrl, isLoopback } from '../src/lib/address.ts';
import { systemClock } from '../src/lib/clock.ts';
import { OrionError } from '../src/lib/errors.ts';
import type { Log } from '../src/lib/log.ts';
import { Prng } from '../src/lib/prng.ts';
import { nameSchema } from '../src/model/name-schema.ts';
import { labelsSchema, type Resources } from '../src/model/objects.ts';
import { Discovery } from '../src/platform/discovery/discovery.ts';
import { machineAddresses } from '../src/platform/discovery/machine-addresses.ts';
import { nodeHttp } from '../src/platform/net/node-http.ts';
import { AgentRenewal } from '../src/platform/pki/agent-renewal.ts';
import { CredentialFile } from '../src/platform/pki/credentials.ts';
import { LookupProcess } from '../src/platform/resolver/lookup-process.ts';
import { Resolver } from '../src/platform/resolver/resolver.ts';
import { agentProtocolVersion, type AgentUp } from '../src/protocol/agent/agent.ts';
import { HealthFiles } from './checks/health-files.ts';
import { openDirectory, type AgentDirectory } from './directory.ts';
import { Inventory } from './fingerprint/inventory.ts';
import { Machine } from './fingerprint/machine.ts';
import { addressOf, capacityOf, createLoadMeter } from './fingerprint/node-facts.ts';
import { Hooks } from './hooks/hooks.ts';
import { agentLimits } from './limits.ts';
import { Logs } from './logs/logs.ts';
import { LogStreams } from './logs/streams.ts';
import { AccessLogs } from './network/access-logs.ts';
import { Network } from './network/network.ts';
import { chooseProxyPorts, type ProxyPorts } from './network/ports.ts';
import { Lease } from './replicas/lease.ts';
import { PortBook } from './replicas/ports.ts';
import { Records } from './replicas/records.ts';
import { createSequence, forFirstRelease, type Status } from './replicas/status.ts';
import { Supervisor } from './replicas/supervisor.ts';
import { Cgroups } from './runtimes/process/cgroups.ts';
import { EventLoops } from './runtimes/process/event-loops.ts';
import { hasProc } from './runtimes/process/process-table.ts';
import { createRuntimes } from './runtimes/runtimes.ts';
import { Masking } from './secrets/masking.ts';
import { SecretOpening } from './secrets/opening.ts';
import { Acceptance } from './session/acceptance.ts';
import { Departure } from './session/departure.ts';
import { DesiredSet } from './session/desired.ts';
import { Enrolment } from './session/enrolment.ts';
import { PeerBook } from './session/peers.ts';
import { Session } from './session/session.ts';
import { Sources } from './sources/sources.ts';
import { defaultTiming, type AgentTiming } from './timing.ts';
import { Tunnels } from './tunnels/tunnels.ts';
import { UsageMeter } from './usage/meter.ts';
import { endOldGuards, openMemoryDirectory } from './users/memory-directory.ts';
import { withEnvironment } from './users/split-directory.ts';
import { lacksWithoutRoot, resolveUsers, type Users } from './users/users.ts';

export interface AgentOptions {
  /** URLs of peers; one that answers is enough, it names the others. */
  readonly peers: readonly string[];
  /** A DNS label, the node's name in the cluster. */
  readonly nodeId: string;
  /** Created when it is not there. */
  readonly dataDir: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Where the services of this node are reached; default that by which it reaches its peers. */
  readonly address?: string;
  /** For people; default the host's name. */
  readonly name?: string;
  /** Default: all that the machine has. */
  readonly capacity?: Resources;
  /** Speak to peers on other machines without credentials: in plain text. Default false. */
  readonly insecure?: boolean;
  /** Id of a cluster that this agent may move to, whatever it belonged to. */
  readonly acceptCluster?: string;
  /** Name or uid of the user of workloads; default the agent's. Needs root. */
  readonly runAs?: string;
  /** The same for the proxy; `resolveUsers` has the default. */
  readonly proxyAs?: string;
  /** Where the proxy of this machine serves routes and names; default 80, 443 and 53, or higher ones for a user who may not open these. */
  readonly proxyPorts?: Partial<ProxyPorts>;
  readonly timing?: Partial<AgentTiming>;
  /** Bound of one log file in bytes; default `agentLimits.logFileBytesMax`. */
  readonly logFileBytesMax?: number;
  readonly log: Log;
}

export interface Agent {
  /** Ends the agent; its services live on. */
  stop(): Promise<void>;
  /** Ends the agent and its services; the next start runs them again. */
  stopAll(): Promise<void>;
  /** The same as the machine shuts down: the cluster is told first, so that other nodes start the replicas at once. */
  shutDown(): Promise<void>;
}

/**
 * Starts the agent; resolves when its replicas are found again and it looks for the leader. Throws USAGE, FORBIDDEN,
 * DIRECTORY_LOCKED or CONFIG_INVALID.
 */
export async function startAgent(options: AgentOptions): Promise<Agent> {
  checkNames(options);
  const users = resolveUsers(options);
  const directory = openDirectory(resolve(options.dataDir), users.workloads);
  try {
    return await compose(options, directory, users);
  } catch (error) {
    directory.release();
    throw error;
  }
}

async function compose(options: AgentOptions, directory: AgentDirectory, users: Users): Promise<Agent> {
  const { log, nodeId, insecure = false } = options;
  const { agentId, start } = directory.identity;
  const prng = new Prng(randomInt(2 ** 32));
  const timing = { ...defaultTiming, ...options.timing };
  if (!hasProc) log({}, 'no /proc here: what started as an earlier agent died is not found again');
  if (users.workloads !== undefined && users.proxy === undefined) {
    log({}, 'the proxy runs as root: create the user orion-proxy, or pass --proxy-as');
  }
  const credentials = new CredentialFile(directory.path);
  const peers = new PeerBook({
    configured: options.peers,
    directory: directory.path,
    mayLeaveMachine: () => insecure || credentials.current !== undefined,
    prng,
    log,
  });
  const desired = new DesiredSet(directory.path, options.acceptCluster);
  const fileBytesMax = options.logFileBytesMax ?? agentLimits.logFileBytesMax;
  const logs = new Logs({ directory: directory.path, fileBytesMax, pollMs: timing.logPollMs, log });
  const records = new Records(directory.path, log);
  const user = users.workloads && withEnvironment(users.workloads, directory.path);
  const memory = user && openMemoryDirectory(agentId, user);
  const lease = new Lease(agentId, timing.lease, log, memory);
  const controlGroups = new Cgroups(agentId);
  const lacks = process.getuid?.() === 0 ? undefined : lacksWithoutRoot(controlGroups.isUsable);
  if (lacks !== undefined) log({ lacks }, 'the agent is not root');
  const eventLoops = new EventLoops(agentId, directory.path, { memory, user });
  const secrets = new SecretOpening(agentId, directory.path, user);
  const machine = new Machine(join(directory.path, 'programs'), user);
  let reportAgain: ((assignmentId: string) => void) | undefined; // Before that, no report has been made.
  const runtimes = createRuntimes({
    agentId,
    nodeId,
    clusterId: () => desired.clusterId,
    directory: directory.path,
    onReport: (assignmentId) => reportAgain?.(assignmentId),
    leaseFile: lease.file,
    logFileOf: (assignmentId) => logs.pathOf(assignmentId),
    runFileOf: (assignmentId) => records.runFileOf(assignmentId),
    eventLoops,
    controlGroups,
    secrets,
    machine,
  });
  const inventory = new Inventory({
    machine,
    runtimes,
    lacks,
    lookMs: timing.lookMs,
    onChange: () => session.reopen('this node can run something else now'),
  });
  await inventory.start();
  const nextSequence = createSequence(start);
  const masking = new Masking(directory.path, secrets, log);
  const onStatus = (status: Status): void => {
    network.onReplicas();
    tunnels.onReplicas();
    masking.status(status, supervisor.placeOf(status.assignmentId)?.assigned, (masked) =>
      session.send(session.capabilities.has('health') ? masked : forFirstRelease(masked)),
    );
  };
  const lookups = new LookupProcess();
  const resolver = new Resolver({ ask: (name) => lookups.ask(name), clock: systemClock });
  const hooks = new Hooks({
    directory: directory.path,
    agentId,
    nodeId,
    logs,
    lookup: resolver.lookup,
    placeOf: (assignmentId) => supervisor.placeOf(assignmentId),
    send: (message) => session.capabilities.has('hooks') && session.send(message),
    fraction: () => prng.fraction(),
    secrets,
    masking,
    runtimes,
    machine,
    log,
  });
  const sources = new Sources({
    directory: directory.path,
    agentId,
    nodeId,
    machine,
    logs,
    archives: new ArchiveClient(nodeHttp, () =>
      peers.anyFirst.map((target) => ({ target, security: credentials.current })),
    ),
    assigned: () => supervisor.assigned,
    log,
  });
  const supervisor = new Supervisor({
    directory: directory.path,
    runtimes,
    hooks,
    sources,
    lease,
    timing,
    prng,
    ports: new PortBook(),
    logs,
    records,
    healthFiles: new HealthFiles(directory.path, log),
    nextSequence,
    onStatus,
    urlOf: (service) => network.urlOf(service),
    isWaking: (service) => network.isWaking(service),
    log,
  });
  reportAgain = (assignmentId) => supervisor.reportAgain(assignmentId);
  const network = new Network({
    nodeId,
    directory: directory.path,
    clusterId: () => desired.clusterId,
    credentials,
    insecure,
    ports: chooseProxyPorts(options.proxyPorts ?? {}, log),
    users,
    onAccessLog: (service, lines) => accessLogs.append(service, lines),
    replicas: () => supervisor.serving,
    send: (message) => void (session.capabilities.has('network') && session.send(message)),
    fraction: () => prng.fraction(),
    log,
  });
  const isAssigned = (assignmentId: string): boolean => supervisor.indexOf(assignmentId) !== undefined;
  const acceptance = new Acceptance({
    desired,
    run: (set) => supervisor.apply(set),
    isHere: isAssigned,
    nextSequence,
    onStatus,
    retryMs: timing.saveRetryMs,
    log,
  });
  const accessLogs = new AccessLogs(directory.path, log);
  const streams = new LogStreams({
    logs,
    accessLogOf: (service) => accessLogs.of(service),
    indexOf: (assignmentId) => supervisor.indexOf(assignmentId),
    send: (chunk) => session.send(chunk),
    runsOf: (service, replica) => supervisor.runsOf(service, replica),
    hasRoom: () => session.hasRoom,
    isTolerant: () => session.capabilities.has('tolerant'),
  });
  const tunnels = new Tunnels({
    agentId,
    peer: () => peers.taken,
    security: () => credentials.current,
    lookup: resolver.lookup,
    liveOf: (assignmentId) => supervisor.liveOf(assignmentId),
    log,
  });
  const measure = createLoadMeter();
  const usage = new UsageMeter({
    running: () => supervisor.running,
    onMemory: (replica, memory) => supervisor.checkMemory(replica, memory),
    isAssigned,
    directory: directory.path,
    gpus: async () => (session.capabilities.has('hardware') ? machine.measureGpus() : undefined),
    sampleMs: timing.usageSampleMs,
    send: (message) => session.capabilities.has('usage') && session.send(message),
    log,
  });
  let hasLocalPeers = hasOnlyLocalPeers(options.peers);
  const session = new Session({
    peers,
    lookup: resolver.lookup,
    security: () => credentials.current,
    hello: (localAddress) => {
      if (localAddress !== undefined) hasLocalPeers = isLoopback(localAddress);
      const digest = session.capabilities.has('network') ? network.digest : undefined;
      return {
        ...helloOf({ options, agentId, supervisor, desired, localAddress }),
        ...inventory.helloFor(session.capabilities),
        ...(digest !== undefined && { network: digest }),
      };
    },
    heartbeat: () => ({ type: 'heartbeat', timestamp: Date.now(), metrics: measure() }),
    onWelcome: ({ clusterId }) => {
      const reason = desired.refuseCluster(clusterId);
      if (reason !== undefined) return reason;
      for (const status of supervisor.statuses) onStatus(status);
      departure.onWelcome();
      hooks.onWelcome();
      network.onWelcome();
      return undefined;
    },
    onMessage: (message) => {
      if (message.type === 'assignments') return acceptance.onSet(message);
      if (message.type === 'shutdown') return departure.onAnswer();
      if (message.type === 'usage.read') return usage.onRead(message);
      if (message.type === 'credentials.ask' || message.type === 'credentials') enrolment.onMessage(message);
      else if (message.type === 'hook.run') hooks.onRun(message);
      else if (message.type === 'tunnel') tunnels.onRequest(message);
      else if (message.type === 'network' || message.type === 'network.secrets') network.onMessage(message);
      else if (message.type === 'logs.keep' || message.type === 'logs.remove') logs.pruneRuns(message);
      else streams.onMessage(message);
      return undefined;
    },
    onHeard: (sentSeconds) => lease.renew(sentSeconds),
    onClosed: () => {
      streams.clear();
      tunnels.clear();
    },
    log,
  });
  const enrolment = new Enrolment({
    directory: directory.path,
    nodeId,
    credentials,
    send: (message) => void session.send(message),
    onEnrolled: () => {
      session.reopen('this agent has other credentials');
      renewal.start();
    },
    log,
  });
  const departure = new Departure(session);
  const renewal = new AgentRenewal({
    credentials,
    peers: () => peers.urls,
    log,
  });
  const discovery = new Discovery({
    clusterId: () => desired.clusterId,
    interfaces: () => (hasLocalPeers ? [] : machineAddresses()),
    self: () => undefined,
    isSearching: () => peers.isLost,
    onFound: ({ api }) => peers.found(api),
    clock: systemClock,
    report: log,
  });
  await supervisor.start(desired.set);
  if (user !== undefined) endOldGuards(agentId);
  secrets.protect(supervisor.assigned);
  controlGroups.prune();
  eventLoops.prune(isAssigned);
  secrets.prune(isAssigned);
  sources.start();
  logs.start(() => streams.pump());
  accessLogs.start();
  network.start();
  session.start();
  renewal.start();
  usage.start();
  discovery.start();
  const close = (): void => {
    inventory.close();
    renewal.stop();
    discovery.stop();
    usage.close();
    acceptance.close();
    hooks.close();
    sources.close();
    network.close();
    supervisor.close();
    logs.stop();
    accessLogs.stop();
    lookups.close();
    directory.release();
  };
  return {
    stop: async () => {
      await session.stop();
      close();
    },
    stopAll: async () => {
      await session.stop();
      await supervisor.stopAll({ isReplaced: false });
      await network.leave();
      close();
    },
    shutDown: async () => {
      const told = departure.begin();
      await supervisor.stopAll({ isReplaced: true });
      await network.leave();
      await masking.flush();
      await told;
      await session.stop();
      close();
    },
  };
}

function helloOf(parts: {
  readonly options: AgentOptions;
  readonly agentId: string;
  readonly supervisor: Supervisor;
  readonly desired: DesiredSet;
  readonly localAddress: string | undefined;
}): Omit<Extract<AgentUp, { type: 'hello' }>, 'runtimes'> {
  const { options, agentId, supervisor, desired, localAddress } = parts;
  return {
    type: 'hello',
    protocol: agentProtocolVersion,
    agentId,
    nodeId: options.nodeId,
    name: options.name ?? os.hostname(),
    address:
      options.address ?? addressOf({ localAddress, hasOnlyLocalPeers: hasOnlyLocalPeers(options.peers) }),
    labels: { ...options.labels },
    capacity: options.capacity ?? capacityOf(),
    running: supervisor.statuses.flatMap(({ assignmentId, pid, startedAt }) =>
      pid === undefined || startedAt === undefined ? [] : [{ assignmentId, pid, startedAt }],
    ),
    ...(desired.version === undefined ? {} : { lastVersion: desired.version }),
  };
}

const hasOnlyLocalPeers = (urls: readonly string[]): boolean =>
  urls.every((url) => isLoopback(addressOfUrl(url).host));

function checkNames({ nodeId, labels }: AgentOptions): void {
  const checked = [nameSchema.safeParse(nodeId), labelsSchema.safeParse(labels)];
  for (const { error } of checked) {
    if (error !== undefined) {
      throw new OrionError(
        'USAGE',
        `node id or label: ${error.issues.map(({ message }) => message).join('; ')}`,
      );
    }
  }
}
