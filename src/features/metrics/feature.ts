// Metrics for Prometheus: those of the cluster, and discovery and scrapes of replicas.

import type { Feature } from '../../server/feature.ts';
import { clusterMetrics } from './cluster-metrics.ts';
import { exposition } from './exposition.ts';
import { metricsRoutes, metricsSpec } from './routes.ts';

export const metricsFeature = {
  spec: metricsSpec,
  start: ({ peer, dispatcher, clock }) => ({
    routes: metricsRoutes(
      {
        clusterMetrics: (view) =>
          exposition(clusterMetrics({ peer: { view, cluster: () => peer.cluster() }, dispatcher })),
        openPort: (...target) => dispatcher.tunnels.openPort(...target),
      },
      clock,
    ),
  }),
} satisfies Feature;
