// Creates the agent's components and connects them. main.ts starts and stops them.

import { randomInt } from 'node:crypto';
import * as os from 'node:os';
import { join } from 'node:path';
import { ArchiveClient } from '../src/client/archives.ts';
import { addressOfUrl, isLoopback } from '../src/lib/address.ts';
import { systemClock } from '../src/lib/clock.ts';
import { messageOf } from '../src/lib/errors.ts';
import { Prng } from '../src/lib/prng.ts';
import { hasSecrets } from '../src/model/security/secret-output.ts';
import { Discovery } from '../src/platform/discovery/discovery.ts';
import { machineAddresses } from '../src/platform/discovery/machine-addresses.ts';
import { probeMachine } from '../src/platform/net/machine-probe.ts';
import { nodeHttp } from '../src/platform/net/node-http.ts';
import { AgentRenewal } from '../src/platform/pki/agent-renewal.ts';
import { CredentialFile } from '../src/platform/pki/credentials.ts';
import { LookupProcess } from '../src/platform/resolver/lookup-process.ts';
import { Resolver } from '../src/platform/resolver/resolver.ts';
import { agentProtocolVersion, type AgentUp } from '../src/protocol/agent/agent.ts';
import { Builds } from './builds/builds.ts';
import { HealthFiles } from './checks/health-files.ts';
import { checkOutside } from './checks/outside-check.ts';
import type { AgentDirectory } from './directory.ts';
import { Inventory } from './fingerprint/inventory.ts';
import { Machine } from './fingerprint/machine.ts';
import { addressOf, capacityOf, createLoadMeter } from './fingerprint/node-facts.ts';
import { GitCalls } from './git/git-calls.ts';
import { Hooks } from './hooks/hooks.ts';
import { agentLimits } from './limits.ts';
import { NamedFiles } from './llm/named-files.ts';
import { Logs } from './logs/logs.ts';
import { LogStreams } from './logs/streams.ts';
import type { AgentOptions } from './main.ts';
import { AccessLogs } from './network/access-logs.ts';
import { createNames, mayProvideNames, namesLack } from './network/names/setup.ts';
import { Network } from './network/network.ts';
import { chooseProxyPorts } from './network/ports.ts';
import { ProxyCredentials } from './network/proxy-credentials.ts';
import { Otel } from './otel/otel.ts';
import { Lease } from './replicas/lease.ts';
import { PortBook } from './replicas/ports.ts';
import { Records } from './replicas/records.ts';
import { createSequence, forFirstRelease, type Status } from './replicas/status.ts';
import { replicaSteps } from './replicas/steps.ts';
import { Supervisor } from './replicas/supervisor.ts';
import { ImageCleanup } from './runtimes/containers/image-cleanup.ts';
import { Cgroups } from './runtimes/process/cgroups.ts';
import { EventLoops } from './runtimes/process/event-loops.ts';
import { hasProc } from './runtimes/process/process-table.ts';
import { createRuntimes } from './runtimes/runtimes.ts';
import { MaskedLogs } from './secrets/masked-logs.ts';
import { Masking } from './secrets/masking.ts';
import { SecretOpening } from './secrets/opening.ts';
import { Acceptance } from './session/acceptance.ts';
import { Departure } from './session/departure.ts';
import { DesiredSet } from './session/desired.ts';
import { Enrolment } from './session/enrolment.ts';
import { PeerBook } from './session/peers.ts';
import { retire } from './session/removal.ts';
import { Session } from './session/session.ts';
import { Sources } from './sources/sources.ts';
import { defaultTiming } from './timing.ts';
import { Tunnels } from './tunnels/tunnels.ts';
import type { Upgrader } from './upgrades/upgrader.ts';
import { UsageMeter } from './usage/meter.ts';
import { openMemoryDirectory } from './users/memory-directory.ts';
import { devicesLack } from './users/no-devices.ts';
import { withEnvironment } from './users/split-directory.ts';
import { lacksWithoutRoot, type Users } from './users/users.ts';
import { Backups } from './volume-backups/backups.ts';
import { BackupQueries } from './volume-backups/queries.ts';
import { StateUpload } from './volume-backups/state-upload.ts';
import { clockReading } from './volumes/clocks.ts';
import { exportVolume } from './volumes/history/export.ts';
import { KeptRemoval } from './volumes/history/removal.ts';
import { RolloutKeeper } from './volumes/history/rollouts.ts';
import { localSources } from './volumes/history/sources.ts';
import { VolumeReconciler } from './volumes/orders/reconciler.ts';
import { Pausing } from './volumes/pausing/pausing.ts';
import { spareBytesIn, usageOf } from './volumes/space.ts';
import { Volumes } from './volumes/volumes.ts';

export type Components = Awaited<ReturnType<typeof createComponents>>;

export async function createComponents(options: AgentOptions, directory: AgentDirectory, users: Users) {
  const { log, nodeId, insecure = false } = options;
  const { agentId, start } = directory.identity;
  const prng = new Prng(randomInt(2 ** 32));
  const timing = { ...defaultTiming, ...options.timing };
  if (!hasProc)
    log({}, '/proc is not available: a replica that starts just as the agent crashes cannot be adopted');
  if (users.workloads !== undefined && users.proxy === undefined) {
    log({}, 'the proxy runs as root: create the user orion-proxy, or pass --proxy-as');
  }
  const credentials = new CredentialFile(directory.path);
  const proxyCredentials = new ProxyCredentials(directory.path, credentials, log);
  const peers = new PeerBook({
    configured: options.peers,
    directory: directory.path,
    mayLeaveMachine: () => insecure || credentials.current !== undefined,
    prng,
    log,
  });
  const desired = new DesiredSet(directory.path, options.acceptCluster);
  const fileBytesMax = options.logFileBytesMax ?? agentLimits.logFileBytesMax;
  const logs = new Logs({
    directory: directory.path,
    fileBytesMax,
    pollMs: timing.logPollMs,
    onRetire: (owner) => otel.running?.replicas?.follow(owner),
    log,
  });
  const records = new Records(directory.path, log);
  const user = users.workloads && withEnvironment(users.workloads, directory.path);
  const memory = user && openMemoryDirectory(agentId, user);
  const lease = new Lease(agentId, timing.lease, log, memory);
  const cgroups = new Cgroups(agentId);
  const lacks = lacksOf(cgroups, users, log);
  const names = createNames({
    directory: directory.path,
    agentId,
    hasContainers: () => supervisor.assigned.some(({ workload }) => workload.runtime === 'container'),
    onChange: () => network.onNames(),
    log,
  });
  const eventLoops = new EventLoops(agentId, directory.path, { memory, user });
  const secrets = new SecretOpening(agentId, directory.path, user);
  const machine = new Machine(join(directory.path, 'programs'), user);
  const archives = new ArchiveClient(nodeHttp, () =>
    peers.anyFirst.map((target) => ({ target, security: credentials.current })),
  );
  let reportAgain: ((assignmentId: string) => void) | undefined; // Unset until the supervisor exists; nothing is reported earlier.
  const runtimes = createRuntimes({
    agentId,
    nodeId,
    clusterId: () => desired.clusterId,
    isSecure: () => credentials.current !== undefined,
    directory: directory.path,
    onReport: (assignmentId) => reportAgain?.(assignmentId),
    leaseFile: lease.file,
    logFileOf: (assignmentId) => logs.pathOf(assignmentId),
    runFileOf: (assignmentId) => records.runFileOf(assignmentId),
    eventLoops,
    cgroups,
    secrets,
    machine,
    archives,
    names,
  });
  const inventory = new Inventory({
    machine,
    runtimes,
    lacks,
    lookMs: timing.lookMs,
    onChange: () => session.reopen('the runtimes or hardware of this node have changed'),
    onDevices: (devices) => session.capabilities.has('level3') && session.send({ type: 'devices', devices }),
  });
  await inventory.start();
  const nextSequence = createSequence(start);
  const masking = new Masking(directory.path, secrets, log);
  const maskedLogs: MaskedLogs = new MaskedLogs({
    assigned: () => supervisor.assigned,
    lastLines: (assignmentId, count) => logs.get(assignmentId)?.last(count) ?? [],
    masking,
  });
  const onStatus = (status: Status): void => {
    network.onReplicas();
    if (status.state === 'running') names?.onReplicaStart();
    tunnels.onReplicas();
    volumes.onReplicas();
    const assigned = supervisor.placeOf(status.assignmentId)?.assigned;
    if (assigned?.volumes !== undefined && status.state === 'failed') volumeHost.place.suspect();
    masking.status(status, assigned, (masked) => {
      if (assigned !== undefined) maskedLogs.onReport(assigned, masked.message);
      session.send(session.capabilities.has('level2') ? masked : forFirstRelease(masked));
    });
  };
  const lookups = new LookupProcess();
  const resolver = new Resolver({ ask: (name) => lookups.ask(name), clock: systemClock });
  const pausing: Pausing = new Pausing({
    directory: directory.path,
    agentId,
    cgroups,
    assigned: () => supervisor.assigned,
    running: () => supervisor.running,
  });
  const hooks = new Hooks({
    directory: directory.path,
    agentId,
    nodeId,
    logs,
    lookup: resolver.lookup,
    placeOf: (assignmentId) => supervisor.placeOf(assignmentId),
    send: (message) => session.capabilities.has('level2') && session.send(message),
    fraction: () => prng.fraction(),
    secrets,
    masking,
    runtimes,
    machine,
    pausing,
    log,
  });
  const sources = new Sources({
    directory: directory.path,
    agentId,
    nodeId,
    machine,
    logs,
    archives,
    assigned: () => supervisor.assigned,
    log,
  });
  const volumeHost: VolumeReconciler = new VolumeReconciler({
    directory: directory.path,
    nodeId,
    credentials,
    members: () => network.members,
    insecure,
    desired,
    pausing,
    assigned: () => supervisor.assigned,
    isUsed: (name) => volumes.isUsed(name),
    recordsPlaces: () => session.capabilities.has('level4'),
    onPlace: () => volumes.onPlace(),
    send: (state) =>
      session.capabilities.has('level3') &&
      session.send({ type: 'volumes.state', ...state, clock: clockReading() }),
    log,
  });
  const volumes: Volumes = new Volumes({
    runtimes,
    user,
    assigned: () => supervisor.assigned,
    running: () => supervisor.running.map(({ assigned }) => assigned),
    orders: volumeHost,
    send: (message) => void (session.capabilities.has('level3') && session.send(message)),
    log,
  });
  volumeHost.extend(
    new Backups({ directory: directory.path, host: volumeHost, runtimes, sources, masking, log }),
  );
  const removal = new KeptRemoval(volumeHost, log);
  const keeper = new RolloutKeeper(volumeHost, { removal, records, log });
  const { engine } = runtimes.container;
  const imports = localSources({ host: volumeHost, engine, agentDirectory: directory.path });
  for (const extension of [removal, keeper, imports]) volumeHost.extend(extension);
  const builds = new Builds(
    { directory: join(directory.path, 'builds'), agentId, nodeId, engine, archives, secrets, log },
    logs,
  );
  const files: NamedFiles = new NamedFiles({
    directory: directory.path,
    credentials,
    members: () => network.members,
    insecure,
    lookup: resolver.lookup,
    assigned: () => supervisor.assigned,
    send: (report) => session.capabilities.has('level3') && session.send(report),
    timing: timing.files,
    log,
  });
  const ports = new PortBook();
  const healthFiles = new HealthFiles(directory.path, log);
  const shared = { runtimes, lease, ports, logs, records, healthFiles, pausing };
  const supervisor = new Supervisor({
    ...shared,
    steps: replicaSteps({
      ...shared,
      directory: directory.path,
      hooks,
      sources,
      builds,
      files,
      volumes,
      keeper,
      names,
    }),
    timing,
    prng,
    nextSequence,
    onStatus,
    urlOf: (service) => network.urlOf(service),
    isWaking: (service) => network.isWaking(service),
    isRecovering: (service) => network.isRecovering(service),
    faultOf: (assigned) => volumeHost.faultOf(assigned),
    drainSecondsOf: (assigned) => network.drainSecondsOf(assigned),
    log,
  });
  reportAgain = (assignmentId) => supervisor.reportAgain(assignmentId);
  const otel: Otel = new Otel({
    directory: directory.path,
    nodeId,
    clusterId: () => desired.clusterId,
    credentials,
    lookup: resolver.lookup,
    logs,
    assigned: () => supervisor.assigned,
    report: (stats) =>
      void (session.capabilities.has('level3') && session.send({ type: 'otel.stats', stats })),
    onChange: () => network.onOtelChange(),
    log,
  });
  const network: Network = new Network({
    nodeId,
    directory: directory.path,
    clusterId: () => desired.clusterId,
    credentials,
    proxyCredentials,
    onCertificateNeeded: () => renewal.hurry(),
    insecure,
    ports: chooseProxyPorts(options.proxyPorts ?? {}, directory.path, log),
    users,
    names,
    otel,
    onAccessLog: (service, lines) => accessLogs.append(service, lines),
    replicas: () => supervisor.serving,
    send: (message) => void (session.capabilities.has('level2') && session.send(message)),
    onMembers: () => {
      volumeHost.onChange();
      files.onMembers();
    },
    onLeaderOverdue: () => session.findNewLeader(),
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
    isSecretFree: (assignmentId) => {
      const place = supervisor.placeOf(assignmentId);
      return place !== undefined && !hasSecrets(place.assigned.workload);
    },
    send: (chunk) => session.send(chunk),
    runsOf: (service, replica) => supervisor.runsOf(service, replica),
    canSend: () => session.canSend,
    isTolerant: () => session.capabilities.has('level2'),
  });
  const tunnels = new Tunnels({
    agentId,
    peer: () => peers.taken,
    security: () => credentials.current,
    lookup: resolver.lookup,
    liveOf: (assignmentId) => supervisor.liveOf(assignmentId),
    pausing,
    log,
  });
  const imageCleanup = new ImageCleanup({
    images: runtimes.container.pulledImages,
    timing: timing.imageCleanup,
    send: (message) => void (session.capabilities.has('level3') && session.send(message)),
    log,
  });
  const measure = createLoadMeter();
  const usage = new UsageMeter({
    running: () => supervisor.running,
    onMemory: (replica, memory) => supervisor.checkMemory(replica, memory),
    isAssigned,
    directory: directory.path,
    gpus: async () => (session.capabilities.has('level2') ? machine.measureGpus() : undefined),
    spareBytes: async () => (session.capabilities.has('level3') ? spareBytesIn(volumeHost.place) : undefined),
    volumeDisks: async () => usageOf(session.capabilities.has('level4') ? volumeHost.disks() : []),
    sampleMs: timing.usageSampleMs,
    send: (message) => session.capabilities.has('level2') && session.send(message),
    log,
  });
  let upgrader: Promise<Upgrader> | undefined;
  const loadUpgrader = (): Promise<Upgrader> =>
    (upgrader ??= import('./upgrades/upgrader.ts').then(
      (loaded) =>
        new loaded.Upgrader({
          directory: directory.path,
          archives,
          isSecure: () => credentials.current !== undefined,
        }),
    ));
  let hasLocalPeers = hasOnlyLocalPeers(options.peers);
  const stateUpload = new StateUpload(directory.path, volumeHost.layout.clock);
  const backupQueries = new BackupQueries(directory.path, volumeHost.layout.clock);
  const git: GitCalls = new GitCalls({
    directory: directory.path,
    mustIsolate: user !== undefined,
    archives,
    send: (response) => void session.send(response),
    log,
  });
  let retirement: Promise<void> | undefined;
  const onRemoved = (): void => {
    retirement ??= retire({ session, renewal, acceptance, supervisor, network, log }).catch(
      (error: unknown) => log({ error: messageOf(error) }, 'failed to take this node out of service'),
    );
  };
  const session: Session = new Session({
    peers,
    lookup: resolver.lookup,
    security: () => credentials.current,
    hello: (localAddress) => {
      if (localAddress !== undefined) hasLocalPeers = isLoopback(localAddress);
      const digest = session.capabilities.has('level2') ? network.digest : undefined;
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
      volumes.report();
      volumeHost.onWelcome();
      network.onWelcome();
      void files.report();
      return undefined;
    },
    handlers: {
      assignments: (message) => {
        imageCleanup.onAssignments();
        if (session.capabilities.has('level3')) volumeHost.onAssignments();
        return acceptance.onSet(message);
      },
      'images.unused': ({ ids }) => imageCleanup.onUnused(ids),
      'build.order': ({ requestId, image, order }) =>
        void builds
          .onOrder(image, order)
          .then((report) => session.send({ type: 'build.report', requestId, ...report })),
      'build.progress': (message) => builds.onProgress(message),
      'usage.read': (message) => usage.onRead(message),
      'credentials.ask': (message) => enrolment.onMessage(message),
      credentials: (message) => enrolment.onMessage(message),
      'hook.run': (message) => hooks.onRun(message),
      'models.connect': ({ id }) => tunnels.onSocket(id, () => network.openGateway()),
      tunnel: (message) => tunnels.onRequest(message),
      network: (message) => network.onMessage(message),
      'network.secrets': (message) => network.onMessage(message),
      'address.probe': (message) => void network.address.onProbe(message),
      'machine.probe': ({ requestId, probe }) =>
        void probeMachine(probe, resolver.lookup).then((outcome) =>
          session.send({ type: 'machine.probed', requestId, outcome }),
        ),
      'checks.run': ({ requestId, targets }) =>
        void Promise.all(targets.map((target) => checkOutside(target, resolver.lookup, systemClock))).then(
          (results) => session.send({ type: 'checks.results', requestId, results }),
        ),
      'upgrade.order': ({ requestId, order }) =>
        void loadUpgrader().then(
          (loaded) => session.send({ type: 'upgrade.report', requestId, report: loaded.onOrder(order) }),
          (error: unknown) => log({ error: String(error) }, 'failed to load the code for upgrades'),
        ),
      'git.list': (message) => git.onCall(message),
      'git.prepare': (message) => git.onCall(message),
      'git.report': (message) => git.onCall(message),
      'otel.config': ({ config }) => otel.onConfig(config),
      'logs.open': (message) => streams.onMessage(message),
      'logs.previous': (message) => streams.onMessage(message),
      'logs.access': (message) => streams.onMessage(message),
      'logs.credit': (message) => streams.onMessage(message),
      'logs.close': (message) => streams.onMessage(message),
      'logs.mask': ({ requestId, ...request }) =>
        void maskedLogs
          .read(request)
          .then((read) => session.send({ type: 'logs.masked', requestId, logs: read })),
      'logs.keep': (message) => logs.pruneRuns(message),
      'logs.remove': (message) => logs.pruneRuns(message),
      'volumes.remove': (message) => volumes.onDeleted(message.volumes),
      'volumes.orders': (message) => volumeHost.onOrders(message, desired.clusterId ?? ''),
      'volumes.forget': (message) => removal.onForget(message),
      'volumes.export': ({ id, volume }) =>
        tunnels.onTransfer(id, (frames, signal) => exportVolume(volumeHost, volume, frames, signal)),
      'files.plan': (plan) => files.onPlan(plan),
      'files.copy': ({ sha256 }) => files.onCopy(sha256),
      'files.upload': ({ id, sha256, bytes }) =>
        tunnels.onTransfer(id, (frames, signal, input) =>
          files.onUpload(sha256, { bytes, frames, input }, signal),
        ),
      'backups.list': (message) => void backupQueries.list(message).then((listed) => session.send(listed)),
      'backups.sight': (message) => void backupQueries.sight(message).then((seen) => session.send(seen)),
      'backups.check': (message) => void backupQueries.check(message).then((result) => session.send(result)),
      'state.upload': (message) => stateUpload.onStep(message, (response) => session.send(response)),
      shutdown: () => departure.onAcknowledged(),
    },
    onAcknowledged: (sentSeconds) => {
      lease.renew(sentSeconds);
      network.address.onAcknowledged(sentSeconds);
    },
    onClosed: () => {
      streams.clear();
      tunnels.clear();
      void git.abortAll();
      volumeHost.onSessionEnd();
      stateUpload.onSessionEnd();
      backupQueries.onSessionEnd();
      network.address.onSessionEnd();
    },
    onUnauthenticated: () => renewal.hurry(),
    onRemoved,
    log,
  });
  const enrolment = new Enrolment({
    directory: directory.path,
    nodeId,
    credentials,
    send: (message) => void session.send(message),
    onEnrolled: () => {
      session.reopen('this agent has new credentials');
      renewal.start();
    },
    log,
  });
  const departure = new Departure(session);
  const renewal: AgentRenewal = new AgentRenewal({
    credentials,
    proxy: proxyCredentials,
    ranIn: () => desired.origin,
    onRemoved,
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
  return {
    directory,
    desired,
    supervisor,
    isAssigned,
    inventory,
    imageCleanup,
    cgroups,
    pausing,
    volumeHost,
    eventLoops,
    secrets,
    masking,
    sources,
    builds,
    files,
    hooks,
    logs,
    streams,
    accessLogs,
    otel,
    network,
    session,
    acceptance,
    departure,
    renewal,
    usage,
    discovery,
    lookups,
    git,
  };
}

/** The features that this agent cannot offer. Undefined: none. */
function lacksOf(
  { isUsable }: Cgroups,
  { workloads }: Users,
  log: AgentOptions['log'],
): readonly string[] | undefined {
  if (process.getuid?.() === 0) {
    const hasDevices = workloads !== undefined && workloads.confinement === undefined;
    const ofRoot = [...(hasDevices ? [devicesLack] : []), ...(mayProvideNames() ? [] : [namesLack])];
    return ofRoot.length === 0 ? undefined : ofRoot;
  }
  const lacks = [...lacksWithoutRoot(isUsable), namesLack];
  log({ lacks }, 'the agent is not root');
  return lacks;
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
