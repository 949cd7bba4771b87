// The peer process: builds its parts, starts them in order, and stops them in reverse.
// All configuration comes from cluster.toml and the data directory.
//
// S1. Nothing listens before storage is verified, except the API that reports a full disk. The API listens before the peer has
//     found a cluster, so that `/livez`, `/readyz` and `/api/cluster` can report why it has not.
// S2. After a fatal error, a peer closes its sockets before it reports the error.
//
// Why no V8 flags: without the optimising compiler an idle peer needs 9 MiB less, but up to a third more CPU time, and the compiler
// would have to be enabled under load. V8 shrinks the heap by itself within two minutes of a start.

import { randomUUID } from 'node:crypto';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { raftDefaults } from '../../raft/config.ts';
import { asPeerId } from '../../raft/types.ts';
import { PeerArchives } from '../features/archives/archives.ts';
import { ArchiveController } from '../features/archives/controller.ts';
import { Plugins } from '../features/plugins/plugins.ts';
import { apiAddress, formatAddress, parseAddress, type Address } from '../lib/address.ts';
import { present } from '../lib/assert.ts';
import { systemClock } from '../lib/clock.ts';
import { messageOf, OrionError } from '../lib/errors.ts';
import { hash128, randomHex } from '../lib/hash.ts';
import { eventLimits, limits } from '../lib/limits.ts';
import type { Log } from '../lib/log.ts';
import { Prng } from '../lib/prng.ts';
import { supportedLevel } from '../model/level.ts';
import { version as release } from '../model/version.ts';
import { buildOf } from '../platform/build.ts';
import { loadCluster } from '../platform/config/cluster.ts';
import { findOwnPlace } from '../platform/discovery/own-place.ts';
import { builtPath, helperPath } from '../platform/helper-programs.ts';
import { nodeHttp } from '../platform/net/node-http.ts';
import { CredentialFile } from '../platform/pki/credentials.ts';
import { Entrance, type PortSecurity, securityToPeers } from '../platform/pki/entrance.ts';
import { LookupProcess } from '../platform/resolver/lookup-process.ts';
import { ownAddress } from '../platform/resolver/own-address.ts';
import { Resolver } from '../platform/resolver/resolver.ts';
import { keepInReach } from './address-changes.ts';
import { listenAt } from './api-listener.ts';
import { buildApi } from './api/api.ts';
import { createBodies } from './api/bodies.ts';
import { buildWaitingApi } from './api/waiting.ts';
import { Control } from './control/control.ts';
import { EventRecorder } from './control/events.ts';
import { type Controller, runWhileLeading } from './control/leader-loop.ts';
import { LevelRaise } from './control/level-raise.ts';
import { planDryRun } from './control/scheduler/dry-run.ts';
import { planLoss } from './control/scheduler/loss.ts';
import { PluginScores } from './control/scheduler/plugin-scores.ts';
import { planRebalance } from './control/scheduler/rebalance.ts';
import { createDispatcher } from './dispatcher/dispatcher.ts';
import { deliverer } from './dispatcher/secrets.ts';
import { featureControllers } from './features.ts';
import { metricsOf } from './metrics.ts';
import { Peer } from './peer/peer.ts';
import { compactionDefaults } from './peer/snapshots/compactor.ts';
import { proxyMetrics } from './proxy-metrics.ts';
import type { ClusterSecurity } from './security/cluster-security.ts';
import { openOwnSecret } from './security/own-secret.ts';
import { createPeerSecurity } from './security/wiring.ts';
import { openStorageWhenSpaceIsFree } from './storage/open.ts';
import { Metrics } from './telemetry/metrics.ts';
import { createTcpTransport } from './transport/tcp-transport.ts';

export interface PeerProcess {
  /** Drains requests, then stops the peer and its other parts; resolves when storage is closed. */
  stop(): Promise<void>;
}

export interface PeerProcessOptions {
  /** File of the cluster's configuration. */
  readonly configFile: string;
  /** Which of its `[[peer]]` this process is. */
  readonly id: string;
  readonly dataDir: string;
  /** URLs of peers of a running cluster that this one waits to be added to; they appear in the logged command. Empty at bootstrap. */
  readonly join: readonly string[];
  readonly log: Log;
  /** Aborts at shutdown, which cancels a start that waits for disk space. */
  readonly signal: AbortSignal;
  /** The peer has stopped after a disk failure or a broken invariant; the process should exit. */
  readonly onFatal: (error: unknown) => void;
}

/**
 * Starts one peer; resolves once its API listens. Throws `USAGE` (no such file), `CONFIG_INVALID`, `DIRECTORY_LOCKED`,
 * `FORMAT_TOO_NEW`, `LOG_CORRUPT`, `DISK_FAILED`, or once `signal` aborts `DISK_FULL` or `UNREACHABLE` (it waited for disk space, or for
 * the address of its own name), with everything closed again.
 */
export async function startPeer(options: PeerProcessOptions): Promise<PeerProcess> {
  const { log } = options;
  const version = buildOf(release);
  const credentials = new CredentialFile(options.dataDir);
  const config = loadCluster(options.configFile, {
    joins: options.join.length > 0,
    isEncrypted: credentials.current !== undefined,
  });
  const listed = config.peers.find((peer) => peer.id === options.id);
  if (listed === undefined) {
    const ids = config.peers.map((peer) => peer.id).join(', ');
    throw new OrionError(
      'CONFIG_INVALID',
      `${options.configFile} has no [[peer]] "${options.id}": it lists ${ids}`,
    );
  }
  const seed = Number.parseInt(randomHex(6), 16);
  const random = new Prng(seed);
  const peerId = asPeerId(listed.id);
  const lookups = new LookupProcess();
  const resolver = new Resolver({ ask: (name) => lookups.ask(name), clock: systemClock });
  const ownAt = async (address: Address | undefined): Promise<Address> => {
    const { host, port } = present(address, 'configured addresses are checked');
    return { host: await ownAddress({ host, resolver, signal: options.signal, report: log }), port };
  };
  const apiUrl = apiAddress(listed.api);
  const isOnLocalhost = apiUrl?.host === 'localhost'; // The API listens on both of its addresses.
  const ownAddresses = Promise.all([
    isOnLocalhost ? apiUrl : ownAt(apiUrl),
    ownAt(parseAddress(listed.raft)),
  ]);
  ownAddresses.catch(() => undefined); // Awaited below: the disk is opened meanwhile.
  let mode = (): ClusterSecurity['mode'] => (credentials.current === undefined ? 'open' : 'locked');
  const ports: PortSecurity = { credentials, isConverting: () => mode() === 'converting' };
  const apiEntrance = new Entrance(ports);
  const storage = await openStorageWhenSpaceIsFree({
    directory: options.dataDir,
    peerId,
    clock: systemClock,
    signal: options.signal,
    report: log,
    onWait: async (reason) => {
      const waiting = buildWaitingApi({
        clusterName: config.name,
        self: listed.id,
        peers: config.peers,
        version,
        reason,
        refusalOf: (socket) => apiEntrance.refusalOf(socket),
        sinceMs: Math.floor(systemClock.wallMs()),
      });
      await listenAt(waiting, (await ownAddresses)[0], apiEntrance);
      return () => waiting.close();
    },
  });
  let hasFailed = false;
  const closers: (() => Promise<void>)[] = [
    async () => {
      lookups.close();
      apiEntrance.close();
    },
    () => storage.close(),
  ];
  const stop = async (): Promise<void> => {
    for (const close of closers.splice(0).toReversed()) await close();
  };
  try {
    const [apiAt, raftAt] = await ownAddresses;
    const moving = { mayMove: () => storage.log.identity.clusterId !== undefined, report: log };
    const configured = { api: listed.api, raft: listed.raft, apiAt, raftAt };
    let place = await findOwnPlace({ ...moving, configured, signal: options.signal });
    const transport = createTcpTransport({
      listen: formatAddress(place.raftAt),
      peerId,
      clock: systemClock,
      random: () => random.fraction(),
      lookup: resolver.lookup,
      security: ports,
      log,
    });
    const peer = await Peer.open({
      clusterName: config.name,
      founders: config.peers.map((one) => {
        const { api, raft } = one === listed ? place : one;
        return { peerId: asPeerId(one.id), api, raft };
      }),
      peerId,
      joins: options.join.length > 0,
      version,
      supportedLevel,
      raftConfig: {
        ...raftDefaults,
        tickMs: limits.tickMs,
        applyingMax: limits.applyPortionEntries,
        priority: listed.priority,
      },
      compaction: compactionDefaults,
      log: storage.log,
      seenRuns: storage.seenRuns,
      savedPlaces: storage.savedPlaces,
      stateStore: storage.state,
      mismatchFlag: storage.mismatchFlag,
      codec: storage.codec,
      transport,
      clock: systemClock,
      seed,
      requestId: () => randomUUID(),
      hash: hash128,
      report: log,
      onFatal: (error) => {
        hasFailed = true;
        log({ error: messageOf(error) }, 'this peer cannot go on');
        options.onFatal(error);
      },
    });
    const plugins: Plugins = new Plugins({
      configs: config.plugins,
      cluster: config.name,
      peer: listed.id,
      directory: dirname(options.configFile),
      view: peer.view,
      lookUp: (kind, name) => (kind === 'secret' ? secret(name) : peer.view.settings.get(name)?.spec.data),
      propose: (term, body) => peer.proposeAsLeader(term, body),
      serve: (plugin, request) => pluginApi.serve(plugin, request),
      clock: systemClock,
      log,
    });
    closers.push(() => plugins.close(), runControllers(peer, [plugins]));
    const scores = new PluginScores({
      view: peer.view,
      ask: (plugin, question) => plugins.score(plugin, question),
      onEvent: (event) => recorder.record(event),
      nowMs: () => systemClock.monotonicMs(),
    });
    const control = new Control({
      scores,
      view: peer.view,
      propose: (term, body) => peer.proposeAsLeader(term, body),
      nowMs: () => systemClock.monotonicMs(),
      wallMs: () => systemClock.wallMs(),
      soon: (callback) => systemClock.soon(callback),
      onError: (error) => log({ error: messageOf(error) }, 'a controller failed'),
    });
    const recorder = new EventRecorder({
      self: listed.id,
      members: () => {
        const { peers, alarms } = peer.cluster();
        const lacksFiles = (id: string): boolean =>
          alarms.some((alarm) => alarm.kind === 'archives' && alarm.peer === id);
        return peers.map(({ id, voter }) => ({ id, voter, lacksFiles: lacksFiles(id) }));
      },
      propose: (term, body) => peer.proposeAsLeader(term, body),
      nowMs: () => systemClock.monotonicMs(),
      wallMs: () => systemClock.wallMs(),
      isUnderLoad: () => {
        const { waitingProposals, unflushedRows } = peer.measures();
        return (
          waitingProposals > eventLimits.waitingProposalsMax || unflushedRows > eventLimits.unflushedRowsMax
        );
      },
      onDropped: (count) => log({ count }, 'events were dropped under load'),
      onError: (error) => log({ error: messageOf(error) }, 'events cannot be recorded'),
    });
    const levelRaise = new LevelRaise({
      view: peer.view,
      supportedLevel,
      members: () => peer.cluster().peers.map(({ level }) => level ?? null),
      propose: (term, body) => peer.proposeAsLeader(term, body),
      onError: (error) => log({ error: messageOf(error) }, 'the level cannot be raised'),
    });
    const { security, access, registrar, renewal, locking, conversion, leaderParts } = createPeerSecurity({
      peer,
      id: listed.id,
      dataDir: options.dataDir,
      credentials,
      links: transport,
      onLocked: () => {
        apiEntrance.endPlain();
        transport.endPlain();
      },
      log,
    });
    mode = () => security.mode;
    const secret = (name: string): string | undefined =>
      openOwnSecret(name, { view: peer.view, security })?.toString();
    closers.push(runControllers(peer, [control, recorder, levelRaise, ...leaderParts]));
    const dispatcher = createDispatcher({
      controlPlane: peer,
      liveness: control,
      onEvent: (event) => recorder.record(event),
      lookup: resolver.lookup,
      security: ports,
      locking,
      deliver: deliverer({ view: peer.view, security, log }),
      clock: systemClock,
      log,
    });
    closers.push(() => dispatcher.close());
    closers.push(
      runControllers(
        peer,
        featureControllers({
          peer,
          clusterName: config.name,
          security,
          dispatcher,
          openSecret: secret,
          onEvent: (event) => recorder.record(event),
          clock: systemClock,
          random: () => random.fraction(),
          log,
        }),
      ),
    );
    const archives = await PeerArchives.open({
      directory: join(options.dataDir, 'archives'),
      controlPlane: peer,
      http: nodeHttp,
      security: () => securityToPeers(ports),
      clock: systemClock,
      report: log,
    });
    closers.push(() => archives.close());
    const archiveController = new ArchiveController({
      archives,
      controlPlane: peer,
      clock: systemClock,
      alarm: (message) => peer.setLack(message),
      setPromotable: (learners) => peer.setPromotable(learners),
      report: log,
    });
    archiveController.start();
    closers.push(async () => archiveController.stop());
    const bodies = createBodies(pathToFileURL(helperPath('bodyWorker')));
    closers.push(() => bodies.close());
    const schedulingFacts = (): { liveNodes: ReadonlySet<string> | undefined; wallMs: number } => {
      const mayControl = peer.controlTerm() !== undefined; // Only the leader tracks sessions.
      return { liveNodes: mayControl ? control.liveNodes : undefined, wallMs: systemClock.wallMs() };
    };
    const {
      app: api,
      plugins: pluginApi,
      drain,
    } = buildApi({
      controlPlane: peer,
      bodies,
      metrics: new Metrics({
        about: { peer: listed.id, version },
        metrics: [
          ...metricsOf({ peer, log: storage.log, transport, dispatcher }),
          ...proxyMetrics(dispatcher.traffic),
        ],
      }),
      logs: dispatcher,
      usage: dispatcher.usage,
      archives,
      planner: {
        dryRun: (changes) => planDryRun(peer.view, changes, schedulingFacts()),
        loss: (node) => planLoss(peer.view, node, schedulingFacts()),
        rebalance: () => planRebalance(peer.view, schedulingFacts()),
      },
      access,
      registrar,
      locking,
      openSecret: secret,
      allowedHosts: config.peers.map((one) => one.api),
      ownApi: () => place.api,
      dashboardDirectory: builtPath('web'),
      tunnels: dispatcher.tunnels,
      upgrades: {
        '/ws': { access: 'agent', upgrade: dispatcher.upgrade },
        '/ws/tunnel': { access: 'agent', upgrade: dispatcher.upgradeTunnel },
      },
      refusalOf: (socket) => apiEntrance.refusalOf(socket),
      securityToPeers: () => securityToPeers(ports),
      log,
    });
    closers.push(() => api.close());
    const listenAlsoAt = await listenAt(api, place.apiAt, apiEntrance);
    closers.push(() => peer.stop());
    closers.push(() => (hasFailed ? Promise.resolve() : drain())); // Skip draining after a fatal error.
    await peer.start();
    for (const part of [renewal, locking, conversion]) {
      part.start();
      closers.push(async () => part.stop());
    }
    const stopMoving = keepInReach({
      ...moving,
      id: listed.id,
      place,
      discovers: config.discovery,
      clusterId: () => storage.log.identity.clusterId,
      peer,
      transport,
      listenAlsoAt,
      onMoved: (moved) => (place = moved),
    });
    closers.push(stopMoving);
    if (options.join.length > 0 && storage.log.identity.clusterId === undefined) {
      const flags = `--api ${listed.api} --raft ${listed.raft} --peers ${options.join.join(',')}`;
      log({ command: `orion cluster add ${listed.id} ${flags}` }, 'waiting to be added to the cluster');
    }
    log({ api: place.api, raft: place.raft, dataDir: options.dataDir }, 'peer started');
    return { stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

function runControllers(peer: Peer, controllers: readonly Controller[]): () => Promise<void> {
  const stop = runWhileLeading(peer, controllers, (tick) => {
    const timer = setInterval(tick, limits.controlTickMs);
    return () => clearInterval(timer);
  });
  return async () => stop();
}
