// Creates the core of the agent and its modules, and connects them to the session. main.ts starts and stops them.

import * as os from 'node:os';
import { addressOfUrl, isLoopback } from '../src/lib/address.ts';
import { messageOf } from '../src/lib/errors.ts';
import type { Log } from '../src/lib/log.ts';
import { Discovery } from '../src/platform/discovery/discovery.ts';
import { machineAddresses } from '../src/platform/discovery/machine-addresses.ts';
import { AgentRenewal } from '../src/platform/pki/agent-renewal.ts';
import { agentProtocolVersion, type AgentUp, type Assigned } from '../src/protocol/agent/agent.ts';
import type { AgentDirectory } from './directory.ts';
import { Inventory } from './fingerprint/inventory.ts';
import { addressOf, capacityOf, createLoadMeter } from './fingerprint/node-facts.ts';
import type { ModuleHost } from './module.ts';
import { createModules, type Modules } from './modules.ts';
import { mayConfigureNetwork } from './network/capabilities.ts';
import { namesLack } from './network/names/setup.ts';
import type { AgentOptions } from './options.ts';
import { createReplicas, type Replicas } from './replicas/create-replicas.ts';
import type { Cgroups } from './runtimes/process/cgroups.ts';
import { hasProc } from './runtimes/process/process-table.ts';
import { Departure } from './session/departure.ts';
import { Enrolment } from './session/enrolment.ts';
import { Session } from './session/session.ts';
import { createSharedParts, type SharedParts } from './shared-parts.ts';
import { devicesLack } from './users/no-devices.ts';
import { lacksWithoutRoot, type Users } from './users/users.ts';

export interface Components extends SharedParts, Replicas {
  readonly modules: Modules;
  readonly inventory: Inventory;
  readonly session: Session;
  readonly departure: Departure;
  readonly renewal: AgentRenewal;
  readonly discovery: Discovery;
}

export async function createComponents(
  options: AgentOptions,
  directory: AgentDirectory,
  users: Users,
): Promise<Components> {
  logLimitations(users, options.log);
  const assigned = (): readonly Assigned[] => agent.supervisor.assigned;
  const shared = createSharedParts(options, directory, users, {
    assigned,
    onRuntimeReport: (assignmentId) => agent.supervisor.reportAgain(assignmentId),
    onLogRetired: (owner) => modules.otel.running?.replicas?.follow(owner),
    onNames: () => modules.network.onNames(),
  });
  const inventory = new Inventory({
    ...shared,
    lacks: findLacks(shared.cgroups, users, options.log),
    onChange: () => session.reopen('the runtimes or hardware of this node have changed'),
    onDevices: (devices) => session.send({ type: 'devices', devices }),
  });
  await Promise.all([inventory.start(), shared.side.start()]);
  const sessionParts = createSessionParts(options, shared, () => agent);
  const { session, renewal } = sessionParts;
  const host: ModuleHost = {
    ...shared,
    serve: session.handlers.serve,
    on: session.handlers.on,
    send: (message) => session.send(message),
    session,
    supervisor: () => agent.supervisor,
    assigned,
  };
  const modules = createModules(host, {
    proxyPorts: options.proxyPorts ?? {},
    onCertificateNeeded: () => renewal.hurry(),
  });
  const replicas = createReplicas(host, modules, directory.identity.start);
  const agent: Components = { ...shared, ...sessionParts, ...replicas, modules, inventory };
  return agent;
}

/** Creates the parts that find the leader, keep the session and its credentials, and leave the cluster. None calls `agent` yet. */
function createSessionParts(
  options: AgentOptions,
  shared: SharedParts,
  agent: () => Components,
): Pick<Components, 'session' | 'departure' | 'renewal' | 'discovery'> {
  const { peers, lookup, credentials, proxyCredentials, desired, side, lease, clock, log } = shared;
  const measure = createLoadMeter();
  let hasLocalPeers = hasOnlyLocalPeers(options.peers);
  let retirement: Promise<void> | undefined;
  const onRemoved = (): void => {
    retirement ??= retire(agent()).catch((error: unknown) =>
      log({ error: messageOf(error) }, 'failed to take this node out of service'),
    );
  };
  const session = new Session({
    peers,
    lookup,
    security: () => credentials.current,
    hello: (localAddress) => {
      if (localAddress !== undefined) hasLocalPeers = isLoopback(localAddress);
      return buildHello(options, agent(), localAddress);
    },
    heartbeat: () => ({ type: 'heartbeat', timestamp: Date.now(), metrics: measure() }),
    onWelcome: (welcome) =>
      desired.refuseCluster(welcome.clusterId) ?? side.onWelcome(welcome) ?? reportEverything(agent()),
    onTakeover: (signed) => side.consider(signed),
    onAcknowledged: (sentSeconds) => {
      lease.renew(sentSeconds);
      for (const module of agent().modules.lifecycles) module.onAcknowledged?.(sentSeconds);
    },
    onClosed: () => {
      for (const module of agent().modules.lifecycles) module.onSessionEnd?.();
    },
    onUnauthenticated: () => {
      renewal.hurry();
      void side.ask(); // The side that has taken over may not know this node.
    },
    onRemoved,
    log,
  });
  const renewal = new AgentRenewal({
    credentials,
    proxy: proxyCredentials,
    ranIn: () => desired.origin,
    onRemoved,
    peers: () => peers.urls,
    log,
  });
  const enrolment = new Enrolment({
    ...shared,
    send: (message) => void session.send(message),
    onEnrolled: () => {
      session.reopen('this agent has new credentials');
      renewal.start();
    },
  });
  session.handlers.on(['credentials.ask', 'credentials'], (message) => enrolment.onMessage(message));
  session.handlers.on('signers', (message) => side.onSigners(message));
  const departure = new Departure(session);
  session.handlers.on('shutdown', () => departure.onAcknowledged());
  const discovery = new Discovery({
    clusterId: shared.clusterId,
    interfaces: () => (hasLocalPeers ? [] : machineAddresses()),
    self: () => undefined,
    isSearching: () => peers.isLost,
    onFound: ({ api }) => peers.found(api),
    clock,
    report: log,
  });
  return { session, departure, renewal, discovery };
}

/**
 * Takes a node out of service once its agent learns that it was removed, because its replicas run elsewhere, or will. It deletes no
 * volume and no copy: they may be the last ones.
 */
async function retire({ session, renewal, acceptance, supervisor, modules, log }: Components): Promise<void> {
  log({}, 'this node was removed from the cluster: its replicas stop, and its data stays');
  renewal.stop();
  acceptance.onRemoved();
  await Promise.all([
    session.stop(),
    modules.network.leaveAddresses({ keepsServing: false }),
    supervisor.stopAll({ isReplaced: false }),
  ]);
  await modules.network.leave();
}

function reportEverything({ reportAll, departure, modules }: Components): undefined {
  reportAll();
  departure.onWelcome();
  for (const module of modules.lifecycles) module.onWelcome?.();
}

function buildHello(
  options: AgentOptions,
  { agentId, supervisor, desired, inventory, modules }: Components,
  localAddress: string | undefined,
): AgentUp {
  const digest = modules.network.digest;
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
    ...inventory.hello(),
    ...(digest !== undefined && { network: digest }),
  };
}

const hasOnlyLocalPeers = (urls: readonly string[]): boolean =>
  urls.every((url) => isLoopback(addressOfUrl(url).host));

function logLimitations({ workloads, proxy }: Users, log: Log): void {
  if (!hasProc)
    log({}, '/proc is not available: a replica that starts just as the agent crashes cannot be adopted');
  if (workloads !== undefined && proxy === undefined)
    log({}, 'the proxy runs as root: create the user orion-proxy, or pass --proxy-as');
}

/** The features that this agent cannot offer. Undefined: none. */
function findLacks({ isUsable }: Cgroups, { workloads }: Users, log: Log): readonly string[] | undefined {
  if (process.getuid?.() === 0) {
    const hasDevices = workloads !== undefined && workloads.confinement === undefined;
    const ofRoot = [...(hasDevices ? [devicesLack] : []), ...(mayConfigureNetwork() ? [] : [namesLack])];
    return ofRoot.length === 0 ? undefined : ofRoot;
  }
  const lacks = [...lacksWithoutRoot(isUsable), namesLack];
  log({ lacks }, 'the agent is not root');
  return lacks;
}
