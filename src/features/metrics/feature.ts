// Metrics for Prometheus: those of the cluster, and discovery and scrapes of replicas.

import type { Monitoring } from '../../server/api/context.ts';
import type { Feature } from '../../server/feature.ts';
import { clusterMetrics } from './cluster-metrics.ts';
import { exposition } from './exposition.ts';
import { metricsRoutes, metricsSpec } from './routes.ts';

export const metricsFeature = {
  routes: { spec: metricsSpec, serve: metricsRoutes },
  start: (host) => {
    const monitoring: Monitoring = {
      clusterMetrics: (view) =>
        exposition(
          clusterMetrics({ peer: { view, cluster: () => host.peer.cluster() }, dispatcher: host.dispatcher }),
        ),
      openPort: (...target) => host.dispatcher.tunnels.openPort(...target),
    };
    return { ports: { monitoring } };
  },
} satisfies Feature;
