// Finds the problems that `orion cluster status` also shows, and channels that fail.

import { peerAlertNames } from '../../model/alerts/names.ts';
import { blockagesOf } from '../../model/jobs/blocked.ts';
import { serviceNameOf } from '../../model/jobs/jobs.ts';
import { expiringCertificates } from '../../server/peer/certificate-alarms.ts';
import { isPeerDown } from './find-machines.ts';
import { findTakeovers } from './find-takeovers.ts';
import { type Facts, type Finding, isNodeReady, type Problem } from './finding.ts';
import { builtInDelayMs } from './limits.ts';

type ClusterFacts = Pick<Facts, 'view' | 'cluster' | 'nowMs'>;

export const findInCluster = (facts: ClusterFacts): readonly Finding[] => [
  ...ofPeers(facts),
  ...ofCertificates(facts),
  ...ofBlockedJobs(facts),
  ...ofChannels(facts),
  ...findTakeovers(facts),
];

/** These concern the quorum, so they name no node whose drain would silence them. */
function* ofPeers(facts: ClusterFacts): Generator<Finding> {
  const { peers, alarms } = facts.cluster;
  for (const peer of peers) {
    for (const [kind, alert] of Object.entries(peerAlertNames)) {
      const about = { alert, subject: peer.id };
      const alarm = alarms.find((one) => one.peer === peer.id && one.kind === kind);
      if (alarm !== undefined) {
        yield {
          kind: 'problem',
          ...about,
          severity: kind === 'archives' ? 'warning' : 'critical',
          summary: `Peer ${peer.id}: ${alarm.message}`,
          sinceMs: alarm.sinceMs,
          forMs: builtInDelayMs.brief,
        };
      } else if (peer.role === 'unknown' || isPeerDown(peer)) yield { kind: 'unknown', ...about };
    }
  }
}

function ofCertificates({ view, nowMs }: ClusterFacts): readonly Problem[] {
  const rows = { security: view.security, certificates: view.table('certificate').values() };
  return expiringCertificates(rows, nowMs).map(({ name, message, sinceMs }) => ({
    kind: 'problem',
    alert: 'certificate-expiring',
    subject: name,
    severity: 'warning',
    summary: message,
    sinceMs,
    forMs: builtInDelayMs.brief,
  }));
}

function* ofBlockedJobs({ view, cluster }: ClusterFacts): Generator<Problem> {
  if (!cluster.alarms.some(({ kind }) => kind === 'job-blocked')) return;
  for (const job of view.table('job').values()) {
    const { name } = job.metadata;
    // A node that has returned is about to report its attempts.
    const attempts = view
      .assignmentsOfService(serviceNameOf(name))
      .filter(({ spec }) => !isNodeReady(view, spec.node));
    const [reason] = blockagesOf(job, attempts);
    if (reason === undefined) continue;
    yield {
      kind: 'problem',
      alert: 'job-blocked',
      subject: name,
      object: `job/${name}`,
      needsMachine: true,
      severity: 'warning',
      summary: `Job ${name} is blocked: ${reason}`,
      forMs: 0,
    };
  }
}

function* ofChannels({ view }: ClusterFacts): Generator<Problem> {
  for (const { metadata, status } of view.table('channel').values()) {
    if (status.failure === undefined) continue;
    yield {
      kind: 'problem',
      alert: 'channel-failing',
      subject: metadata.name,
      severity: 'warning',
      summary: `Channel ${metadata.name} is failing: ${status.failure.message}`,
      sinceMs: Date.parse(status.failure.since),
      forMs: builtInDelayMs.channel,
    };
  }
}
