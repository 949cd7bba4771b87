// Metrics for Prometheus: those of the cluster, and discovery and scrapes of replicas.

import type { Feature } from '../../server/feature.ts';
import { clusterMetrics } from './cluster-metrics.ts';
import { exposition } from './exposition.ts';
import { metricsRoutes, metricsSpec } from './routes.ts';

export const metricsFeature = {
  spec: metricsSpec,
  start: (host) => ({
    routes: metricsRoutes(
      {
        clusterMetrics: (view) => exposition(clusterMetrics(host, view)),
        openPort: (...target) => host.tunnels.openPort(...target),
      },
      host.clock,
    ),
  }),
} satisfies Feature;
