// The peer process: builds its parts, starts them in order, and stops them in reverse.
// All configuration comes from cluster.toml and the data directory.
//
// S1. Nothing listens before storage is verified, except the API that reports a full disk. The API listens before the peer has
//     found a cluster, so that `/livez`, `/readyz` and `/api/cluster` can report why it has not.
// S2. After a fatal error, a peer closes its sockets before it reports the error.
//
// Why no V8 flags: without the optimising compiler an idle peer needs 9 MiB less, but up to a third more CPU time, and the compiler
// would have to be enabled under load. V8 shrinks the heap by itself within two minutes of a start.

import { pathToFileURL } from 'node:url';
import { assert } from '../lib/assert.ts';
import { systemClock } from '../lib/clock.ts';
import { messageOf } from '../lib/errors.ts';
import { findOwnPlace } from '../platform/discovery/own-place.ts';
import { helperPath } from '../platform/helper-programs.ts';
import { securityToPeers } from '../platform/pki/tls-listener.ts';
import { keepInReach } from './address-changes.ts';
import { listenAt } from './api-listener.ts';
import { createBodies } from './api/bodies.ts';
import { Dispatcher } from './dispatcher/dispatcher.ts';
import { deliverer } from './dispatcher/secrets.ts';
import type { FeatureHost, PeerHost } from './feature.ts';
import type { ClusterSecurity } from './security/cluster-security.ts';
import { openSealed, sealedFor } from './security/own-secret.ts';
import { createPeerSecurity } from './security/wiring.ts';
import { createControl, createFailureDetector, runControllers } from './startup/controllers.ts';
import { createApi } from './startup/create-api.ts';
import { openPeer } from './startup/open-peer.ts';
import {
  openSiteStorage,
  type PeerProcessOptions,
  type PeerStorage,
  prepareSite,
  type Site,
} from './startup/site.ts';
import { startEarlyFeatures, startFeatures } from './startup/start-features.ts';

export interface PeerProcess {
  /** Drains requests, then stops the peer and its other parts; resolves when storage is closed. */
  stop(): Promise<void>;
}

/**
 * Starts one peer; resolves once its API listens. Throws `USAGE` (no such file), `CONFIG_INVALID`, `DIRECTORY_LOCKED`,
 * `FORMAT_TOO_NEW`, `LOG_CORRUPT`, `DISK_FAILED`, or once `signal` aborts `DISK_FULL` or `UNREACHABLE` (it waited for disk space, or for
 * the address of its own name), with everything closed again.
 */
export async function startPeer(options: PeerProcessOptions): Promise<PeerProcess> {
  let security: ClusterSecurity | undefined;
  const site = prepareSite(options, () => security?.mode === 'converting');
  const closers = [site.close];
  const stop = async (): Promise<void> => {
    for (const close of closers.splice(0).toReversed()) await close();
  };
  try {
    const storage = await openSiteStorage(site);
    closers.push(() => storage.close());
    await startParts(
      site,
      storage,
      (close) => void closers.push(close),
      (opened) => (security = opened),
    );
    return { stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

async function startParts(
  site: Site,
  storage: PeerStorage,
  onStop: PeerHost['onStop'],
  onSecurity: (security: ClusterSecurity) => void,
): Promise<void> {
  const { id, config, configFile, dataDir, listed, credentials, resolver, ports, apiTls, log } = site;
  const [apiAt, raftAt] = await site.ownAddresses;
  const moving = { mayMove: () => storage.log.identity.clusterId !== undefined, report: log };
  const configured = { api: listed.api, raft: listed.raft, apiAt, raftAt };
  let place = await findOwnPlace({ ...moving, configured, signal: site.signal });
  let hasFailed = false;
  const { peer, transport } = await openPeer(site, storage, place, (error) => {
    hasFailed = true;
    log({ error: messageOf(error) }, 'fatal error; this peer stops');
    site.onFatal(error);
  });

  const featurePorts: PeerHost['ports'] = () => features.ports;
  const peerSecurity = createPeerSecurity({
    peer,
    id,
    dataDir,
    credentials,
    links: transport,
    onLocked: () => {
      apiTls.endPlain();
      transport.endPlain();
    },
    ports: featurePorts,
    log,
  });
  const { security, registrar, renewal, locking, conversion } = peerSecurity;
  onSecurity(security);
  const peerHost: PeerHost = {
    peer,
    id,
    config,
    configFile,
    dataDir,
    security,
    propose: (term, body) => peer.proposeAsLeader(term, body),
    securityToPeers: () => securityToPeers(ports),
    openSecret: (use) => openSealed(sealedFor(peer.view, use), security),
    serve: (plugin, request) => api.plugins.serve(plugin, request),
    serveLinked: (connection, caller) => api.serveLinked(connection, caller),
    ports: featurePorts,
    onStop,
    lookup: resolver.lookup,
    clock: systemClock,
    random: () => site.random.fraction(),
    log,
    logError: (message) => (error) => log({ error: messageOf(error) }, message),
  };

  const early = startEarlyFeatures(peerHost);
  const { control, recorder, levelRaise } = createControl(peerHost, () => dispatcher.usage.memory);
  const detector = createFailureDetector(peerHost, {
    heardMs: (node) => control.heardMs(node),
    callsOf: (node) => agents.sessionOf(node)?.calls,
  });
  runControllers(peerHost, [control, detector, recorder, levelRaise, ...peerSecurity.controllers]);
  const onEvent: FeatureHost['onEvent'] = (event) => recorder.record(event);
  const deliver = deliverer({ view: peer.view, security, log });
  const dispatcher: Dispatcher = new Dispatcher({
    controlPlane: peer,
    liveness: control,
    onEvent,
    lookup: resolver.lookup,
    security: ports,
    locking,
    deliver,
    gatewayRow: (kind) => features.ports.gatewayRow(kind),
    clock: systemClock,
    log,
  });
  onStop(() => dispatcher.close());
  const bodies = createBodies(pathToFileURL(helperPath('bodyWorker')));
  onStop(() => bodies.close());
  const { agents, usage, traffic, tunnels } = dispatcher;
  const host: FeatureHost = {
    ...peerHost,
    agents,
    usage,
    traffic,
    tunnels,
    deliver,
    bodies,
    registrar,
    onEvent,
  };
  const features = await startFeatures(host, early);
  assert(agents.unheardReports.length === 0, `a feature listens to ${agents.unheardReports.join(', ')}`);

  const api = createApi(site, host, {
    storage,
    transport,
    security: peerSecurity,
    control,
    dispatcher,
    features,
    ownApi: () => place.api,
  });
  onStop(() => api.app.close());
  const listenAlsoAt = await listenAt(api.app, place.apiAt, apiTls);
  onStop(() => peer.stop());
  onStop(() => (hasFailed ? Promise.resolve() : api.drain())); // Skip draining after a fatal error.
  await peer.start();

  for (const part of [renewal, locking, conversion]) {
    part.start();
    onStop(async () => part.stop());
  }
  const stopMoving = keepInReach({
    ...moving,
    id,
    configured,
    place,
    discovers: config.discovery,
    clusterId: () => storage.log.identity.clusterId,
    peer,
    transport,
    listenAlsoAt,
    onMoved: (moved) => (place = moved),
  });
  onStop(stopMoving);
  if (site.join.length > 0 && storage.log.identity.clusterId === undefined) {
    const flags = `--api ${listed.api} --raft ${listed.raft} --peers ${site.join.join(',')}`;
    log({ command: `orion cluster add ${listed.id} ${flags}` }, 'waiting to be added to the cluster');
  }
  log({ api: place.api, raft: place.raft, dataDir }, 'peer started');
}
