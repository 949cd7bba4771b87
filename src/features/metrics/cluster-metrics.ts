// The metrics of the whole cluster. Each series belongs to a current object, which bounds their number. Unknown values are absent.

import { severitySchema } from '../../model/alerts/rule-schema.ts';
import { newestFirst, storedCopies } from '../../model/state-backups.ts';
import type { FeatureHost } from '../../server/feature.ts';
import type { ControlPlane } from '../../server/peer/control-plane.ts';
import { proxyMetrics } from '../../server/proxy-metrics.ts';
import type { View } from '../../server/state/view.ts';
import { modelMetrics } from '../llm/metrics.ts';
import { otelFeedOf } from '../otel/feed.ts';
import { exportMetrics } from '../otel/metrics.ts';
import { backupMetrics } from '../volume-backups/metrics.ts';
import { volumeFeedOf } from '../volumes/feed.ts';
import { volumeMetrics } from '../volumes/metrics.ts';
import { epochSeconds, familiesOver, type MetricFamily, readFamily } from './family.ts';
import { nodeMetrics } from './node-metrics.ts';
import { jobMetrics, replicaMetrics, serviceMetrics } from './workload-metrics.ts';

/** Only the leader has the reports of agents. A family may have no samples. Request counters start at zero with each control term. */
export function clusterMetrics(host: FeatureHost, view: View = host.peer.view): readonly MetricFamily[] {
  const { peer, usage, traffic } = host;
  const { nodes, replicas } = usage.now();
  return [
    ...quorumMetrics(peer),
    ...nodeMetrics(view, nodes, usage),
    ...serviceMetrics(view),
    ...replicaMetrics(view, replicas),
    ...proxyMetrics(traffic).map(readFamily),
    ...jobMetrics(view),
    ...modelMetrics(view),
    ...volumeMetrics({ view, states: volumeFeedOf(host).states }, () => true).map(readFamily),
    ...backupMetrics(view).map(readFamily),
    ...stateBackupMetrics(view),
    ...certificateMetrics(view),
    ...exportMetrics(otelFeedOf(host).reports),
    ...alertMetrics(view),
  ];
}

function quorumMetrics(peer: ControlPlane): readonly MetricFamily[] {
  const ofQuorum = familiesOver([peer.cluster().quorum], () => ({}));
  return [
    ofQuorum('cluster_voters', 'Peers that vote.', ({ voters }) => voters),
    ofQuorum('cluster_voters_needed', 'Voters needed for a quorum.', ({ need }) => need),
    ofQuorum(
      'cluster_voters_reachable',
      'Voters in contact with the leader.',
      ({ have }) => have ?? undefined,
    ),
  ];
}

function stateBackupMetrics(view: View): readonly MetricFamily[] {
  const stored = newestFirst(view.table('backup').values()).filter((one) => storedCopies(one).length > 0);
  const ofNewest = familiesOver(stored.slice(0, 1), () => ({}));
  return [
    ofNewest(
      'state_backup_timestamp_seconds',
      'Start of the newest stored backup of the state.',
      ({ metadata }) => epochSeconds(metadata.createdAt),
    ),
    ofNewest(
      'state_backup_copies',
      'Copies of the newest stored backup of the state.',
      (backup) => storedCopies(backup).length,
    ),
  ];
}

function certificateMetrics(view: View): readonly MetricFamily[] {
  const perCertificate = familiesOver(view.table('certificate').values(), ({ metadata, spec }) => ({
    certificate: metadata.name,
    issuer: spec.issuer,
  }));
  return [
    perCertificate('certificate_expiry_timestamp_seconds', 'End of the validity.', ({ status }) =>
      epochSeconds(status.notAfter),
    ),
    perCertificate(
      'certificate_failed_orders',
      'Failed orders since the last success.',
      ({ status }) => status.attempts ?? 0,
    ),
  ];
}

function alertMetrics(view: View): readonly MetricFamily[] {
  const alerts = [...view.table('alert').values()];
  const open = alerts.flatMap(({ metadata, status }) =>
    status.incidents
      .filter(({ state }) => state !== 'resolved')
      .map(({ subject, severity, state, silenced }) => ({
        alert: metadata.name,
        subject,
        severity,
        state: state === 'firing' && silenced === true ? 'silenced' : state,
      })),
  );
  const perAlert = familiesOver(alerts, ({ metadata }) => ({ alert: metadata.name }));
  const perIncident = familiesOver(open, (labels) => labels);
  const perSeverity = familiesOver(severitySchema.options, (severity) => ({ severity }));
  return [
    perSeverity(
      'alerts_firing',
      'Incidents that fire and are not silenced.',
      (severity) => open.filter((one) => one.state === 'firing' && one.severity === severity).length,
    ),
    perIncident('alert_active', '1 for each pending, firing or silenced incident.', () => 1),
    perAlert('alert_unknown', '1 if the rule lacks data.', ({ status }) => status.noData !== undefined),
  ];
}
