// Connects the HTTP API to the other parts of a peer.

import { systemClock } from '../../lib/clock.ts';
import { builtPath } from '../../platform/helper-programs.ts';
import { type Api, buildApi } from '../api/api.ts';
import { handleUpgrade } from '../api/handle.ts';
import { planDryRun } from '../control/scheduler/dry-run.ts';
import { planLoss } from '../control/scheduler/loss.ts';
import { planRebalance } from '../control/scheduler/rebalance.ts';
import type { PlanningFacts } from '../control/scheduler/scheduler.ts';
import type { Dispatcher } from '../dispatcher/dispatcher.ts';
import type { FeatureHost } from '../feature.ts';
import { metricsOf } from '../metrics.ts';
import { proxyMetrics } from '../proxy-metrics.ts';
import { routeTable } from '../route-table.ts';
import type { PeerSecurity } from '../security/wiring.ts';
import { Metrics } from '../telemetry/metrics.ts';
import type { PeerControl } from './controllers.ts';
import type { OpenedPeer } from './open-peer.ts';
import type { PeerStorage, Site } from './site.ts';
import type { StartedFeatures } from './start-features.ts';

interface ApiParts {
  readonly storage: PeerStorage;
  readonly transport: OpenedPeer['transport'];
  readonly security: PeerSecurity;
  readonly control: PeerControl['control'];
  readonly dispatcher: Dispatcher;
  readonly features: StartedFeatures;
  readonly ownApi: () => string;
}

export function createApi(site: Site, host: FeatureHost, parts: ApiParts): Api {
  const { config, listed, version, apiTls, log } = site;
  const { peer, bodies } = host;
  const { storage, transport, control, dispatcher, features } = parts;
  const { access, registrar, locking } = parts.security;
  const { memory } = dispatcher.usage;
  const schedulingFacts = (): PlanningFacts => {
    const mayControl = peer.controlTerm() !== undefined; // Only the leader tracks sessions.
    return { liveNodes: mayControl ? control.liveNodes : undefined, wallMs: systemClock.wallMs(), memory };
  };
  return buildApi({
    routeTable,
    handlers: [
      ...features.routes,
      handleUpgrade({ path: '/ws', access: 'agent' }, dispatcher.upgrade),
      handleUpgrade({ path: '/ws/tunnel', access: 'agent' }, dispatcher.upgradeTunnel),
    ],
    ports: features.ports,
    controlPlane: peer,
    bodies,
    metrics: new Metrics({
      about: { peer: listed.id, version },
      metrics: [
        ...metricsOf({ peer, log: storage.log, transport, dispatcher }),
        ...features.metrics,
        ...proxyMetrics(dispatcher.traffic),
      ],
    }),
    logs: dispatcher,
    usage: dispatcher.usage,
    planner: {
      memory,
      facts: schedulingFacts,
      sandbox: () => peer.sandbox(),
      dryRun: (changes) => planDryRun(peer.view, changes, schedulingFacts()),
      loss: (node, failovers) => planLoss(peer.view, node, { ...schedulingFacts(), failovers }),
      rebalance: () => planRebalance(peer.view, schedulingFacts()),
    },
    access,
    registrar,
    locking,
    allowedHosts: config.peers.map((one) => one.api),
    ownApi: parts.ownApi,
    dashboardDirectory: builtPath('web'),
    tunnels: dispatcher.tunnels,
    refusalOf: (socket) => apiTls.refusalOf(socket),
    securityToPeers: host.securityToPeers,
    log,
  });
}
