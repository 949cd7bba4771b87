// Connects the HTTP API to the other parts of a peer.

import { systemClock } from '../../lib/clock.ts';
import { builtPath } from '../../platform/helper-programs.ts';
import { securityToPeers } from '../../platform/pki/tls-listener.ts';
import { type Api, buildApi } from '../api/api.ts';
import type { ApiContext } from '../api/context.ts';
import { planDryRun } from '../control/scheduler/dry-run.ts';
import { planLoss } from '../control/scheduler/loss.ts';
import { planRebalance } from '../control/scheduler/rebalance.ts';
import type { FeatureHost } from '../feature.ts';
import { metricsOf } from '../metrics.ts';
import { proxyMetrics } from '../proxy-metrics.ts';
import type { PeerSecurity } from '../security/wiring.ts';
import { Metrics } from '../telemetry/metrics.ts';
import type { Metric } from '../telemetry/registry.ts';
import type { PeerControl } from './controllers.ts';
import type { OpenedPeer } from './open-peer.ts';
import type { PeerStorage, Site } from './site.ts';

interface ApiParts extends Required<
  Pick<
    ApiContext,
    | 'archives'
    | 'assistant'
    | 'federation'
    | 'monitoring'
    | 'repositories'
    | 'repositoryPlanner'
    | 'testChannel'
  >
> {
  readonly storage: PeerStorage;
  readonly transport: OpenedPeer['transport'];
  readonly security: PeerSecurity;
  readonly control: PeerControl['control'];
  readonly featureMetrics: readonly Metric[];
  readonly ownApi: () => string;
}

export function createApi(site: Site, host: FeatureHost, parts: ApiParts): Api {
  const { config, listed, version, ports, apiTls, log } = site;
  const { peer, dispatcher, bodies } = host;
  const { storage, transport, control, archives } = parts;
  const { access, registrar, locking } = parts.security;
  const schedulingFacts = (): { liveNodes: ReadonlySet<string> | undefined; wallMs: number } => {
    const mayControl = peer.controlTerm() !== undefined; // Only the leader tracks sessions.
    return { liveNodes: mayControl ? control.liveNodes : undefined, wallMs: systemClock.wallMs() };
  };
  return buildApi({
    controlPlane: peer,
    bodies,
    metrics: new Metrics({
      about: { peer: listed.id, version },
      metrics: [
        ...metricsOf({ peer, log: storage.log, transport, dispatcher }),
        ...parts.featureMetrics,
        ...proxyMetrics(dispatcher.traffic),
      ],
    }),
    monitoring: parts.monitoring,
    logs: dispatcher,
    usage: dispatcher.usage,
    volumes: dispatcher.volumes.states,
    backups: dispatcher.backups,
    backupTargets: dispatcher.backups.targets,
    probeAddress: (...probe) => dispatcher.address.probe(...probe),
    upgradeCalls: dispatcher.upgradeCalls,
    sendToAgent: (node, message) => dispatcher.sendTo(node, message),
    archives,
    repositories: parts.repositories,
    repositoryPlanner: parts.repositoryPlanner,
    assistant: parts.assistant,
    federation: parts.federation,
    testChannel: parts.testChannel,
    planner: {
      dryRun: (changes) => planDryRun(peer.view, changes, schedulingFacts()),
      loss: (node, failovers) => planLoss(peer.view, node, { ...schedulingFacts(), failovers }),
      rebalance: () => planRebalance(peer.view, schedulingFacts()),
    },
    access,
    registrar,
    locking,
    openSecret: host.openSecret,
    allowedHosts: config.peers.map((one) => one.api),
    ownApi: parts.ownApi,
    dashboardDirectory: builtPath('web'),
    tunnels: dispatcher.tunnels,
    upgrades: {
      '/ws': { access: 'agent', upgrade: dispatcher.upgrade },
      '/ws/tunnel': { access: 'agent', upgrade: dispatcher.upgradeTunnel },
    },
    refusalOf: (socket) => apiTls.refusalOf(socket),
    securityToPeers: () => securityToPeers(ports),
    log,
  });
}
