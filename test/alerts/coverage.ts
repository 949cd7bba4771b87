// For everything that a status can show: its built-in alerts, or why it needs none. coverage.test.ts derives the keys from the source.

import type { BuiltInName } from '../../src/model/alerts/names.ts';

export interface Entry {
  /** Separated by white space. `KIND.FIELD` also covers the fields within, except those that look like a state or a problem. */
  readonly shows: string;
  readonly by: readonly BuiltInName[] | { readonly exempt: string };
}

const alerted = (shows: string, ...by: readonly BuiltInName[]): Entry => ({ shows, by });
const exempt = (reason: string, shows: string): Entry => ({ shows, by: { exempt: reason } });

const ofServices = ['crash-loop', 'service-unavailable', 'service-degraded'] as const;

export const coverage: readonly Entry[] = [
  alerted(
    'Available=ReplicasMissing Placed=NoNodeFits Assignment.ready',
    'service-unavailable',
    'service-degraded',
  ),
  alerted(
    'Progressing=DependencyMissing Progressing=AwaitingSwap Service.fallback.hasNewerData',
    'service-unavailable',
  ),
  alerted(
    `Progressing=DependencyFailed Progressing=ReplicaFailed Progressing=DeadlineExceeded Progressing=Reverting
     Progressing=Reverted Service.fallback.failure Service.fallback.failure.message
     Service.fallback.failure.cause.reason Service.fallback.failure.cause.message
     Service.conditions.cause.reason Service.conditions.cause.message
     Service.fallback.failure.reason=ReplicaFailed Service.fallback.failure.reason=DeadlineExceeded`,
    'rollout-failed',
  ),
  alerted('HooksStarted=Waiting', 'service-degraded'),
  alerted('Spread=Manual Spread=MoveFailed', 'service-not-spread'),
  alerted(
    `Assignment.state=failed Assignment.reason Assignment.message Assignment.restarts Assignment.crashes
     Assignment.crashes.reason replica=CRASHED replica=CRASH_LOOP replica=OOM replica=EXITED replica=EXIT_UNKNOWN replica=UNHEALTHY
     replica=NOT_READY replica=PORT_IN_USE replica=FILE_FAILED replica=SPAWN_FAILED replica=SOURCE_FAILED replica=FETCH_FAILED
     replica=IMAGE_FAILED replica=BUILD_FAILED replica=VOLUME_MISSING replica=KEEP_FAILED replica=HOOK_FAILED
     replica=SET_NOT_SAVED`,
    ...ofServices,
  ),
  alerted(
    'Assignment.state=pending Assignment.state=starting replica=WAITING Volume.phase=creating',
    'rollout-failed',
    'service-unavailable',
  ),
  alerted(
    `Run.state=failed Run.state=unknown Run.reason Run.message Job.lastRun.state=failed Job.lastRun.state=unknown
     replica=TIMED_OUT replica=OUTPUT_FAILED replica=TOO_LATE`,
    'run-failed',
  ),
  alerted(
    'Run.state=pending Job.lastRun.state=pending Job.missed.reason=Overlap Job.missed.reason=TooManyRuns',
    'job-stuck',
  ),
  alerted('message=dead', 'queue-dead-messages'),
  alerted(
    `Node.state=unknown Node.state=down Assignment.state=lost Service.nodes.isDown replica=NODE_DOWN replica=ISOLATED`,
    'node-down',
  ),
  alerted('Node.isolations', 'node-isolated'),
  alerted('Node.leases', 'node-down'),
  alerted('Volume.lagSeconds', 'volume-copy-old'),
  alerted('Node.engineProblem', 'engine-failing'),
  alerted('Node.paths.state=unresponsive', 'path-unresponsive'),
  alerted(
    'Node.places.problem Node.places.problem.kind=missing Node.places.problem.kind=failing Node.places.problem.message',
    'disk-unavailable',
  ),
  alerted(
    `Proxy=CannotServe Node.proxy.problems Node.proxy.held.port Node.proxy.held.protocol=tcp
     Node.proxy.held.protocol=udp Node.proxy.held.holder`,
    'proxy-failing',
  ),
  alerted('Reachable=RelayBlocked Reachable=PortBlocked', 'port-blocked'),
  alerted('Originals=OriginalRunning', 'original-running'),
  alerted('DiskSpace=DiskFull', 'disk-filling', 'disk-full'),
  alerted('Drained=Moving Drained=Waiting Drained=Blocked', 'drain-blocked'),
  alerted('peer=corruption', 'peer-corruption'),
  alerted('peer=disk-full', 'peer-disk-full'),
  alerted('peer=disk-stalled', 'peer-disk-stalled'),
  alerted('peer=state-differs', 'peer-state-differs'),
  alerted('peer=outdated', 'peer-outdated'),
  alerted('peer=archives', 'peer-files-missing'),
  alerted('peer=gave-way', 'peer-gave-way'),
  alerted('peer=job-blocked', 'job-blocked'),
  alerted('peer=certificate Certificate.notAfter', 'certificate-expiring'),
  alerted(
    'Ready=Pending Ready=OrderFailed Ready=Expired Ordered=OrderFailed Certificate.attempts',
    'certificate-failing',
  ),
  alerted('view=Peer', 'peer-down'),
  alerted('view=Route', 'route-broken'),
  alerted('Address.state=pending Address.problems', 'address-unavailable'),
  alerted('Address.standby', 'address-no-standby'),
  alerted('Address.rival', 'address-conflict'),
  alerted('Volume.outage Volume.lost Volume.failover', 'volume-unavailable'),
  alerted('Volume.heldBack', 'volume-held-back'),
  alerted('Volume.holders Volume.leavingHolder Volume.hadHolder', 'volume-no-holder'),
  alerted('Volume.mirror Volume.mirror.state Volume.device', 'volume-no-mirror'),
  alerted('Volume.usedPercent', 'volume-filling'),
  alerted('Volume.copies', 'volume-copy-old'),
  alerted('Volume.warnings Volume.losses Volume.backup.retentionError', 'volume-at-risk', 'volume-damaged'),
  alerted(
    `Volume.schedules Backup.state=running Backup.state=partial Backup.state=failed Backup.copies.state=pending
     Backup.copies.state=failed Backup.copies.error`,
    'backup-old',
  ),
  alerted(
    'BackupTarget.problem BackupTarget.missingOn BackupTarget.missingOn.reason',
    'backup-target-missing',
  ),
  alerted('BackupTarget.failure BackupTarget.missingOn.isFailure', 'backup-target-unusable'),
  alerted('Backup.copies.retentionError', 'backup-retention-failed'),
  alerted(
    'BackupTarget.sheet BackupTarget.sheetProblem BackupTarget.sheetProblem.message',
    'recovery-sheet-outdated',
  ),
  alerted('BackupTarget.checks.error', 'backup-check-failed'),
  alerted('Repository.poll.error', 'repository-failing'),
  alerted(
    'Repository.deployments.state=failed Repository.deployments.message Repository.deployments.losses',
    'deployment-failed',
  ),
  alerted('Repository.unreported Repository.poll.warnings', 'commit-status-failing'),
  alerted('Channel.failure Channel.failure.message', 'channel-failing'),
  alerted('Cluster.state=away', 'cluster-away'),
  alerted('Hub.state=connecting Hub.state=disconnected Hub.error', 'hub-disconnected'),
  alerted('Plugin.state=failing Plugin.state=missing Plugin.message', 'plugin-failing'),
  alerted('Upgrade.state=failed Upgrade.message', 'upgrade-failed'),
  alerted(
    'Service.update.available Service.update.available.obstacle Service.update.higher Service.update.higher.note',
    'update-available',
  ),
  alerted(
    'Service.update.result Service.update.result.message Service.update.rejected',
    'update-done',
    'update-failed',
  ),
  alerted('Service.update.problem Service.update.failedChecks', 'update-check-failing'),
  alerted(
    'Service.rehearsal.last Service.rehearsal.last.message Service.rehearsal.failure Service.rehearsal.failure.message',
    'rehearsal-failed',
  ),
  exempt('It ends with a result.', 'Service.update.run Service.update.run.failure Service.rehearsal.run'),

  exempt(
    'It is healthy.',
    `Available=ReplicasRun Available=ReplicasCompleted Placed=NodesFound Progressing=Complete Spread=NothingToMove
     NodesUsable=NoneAvoided HooksStarted=NoneWaits Ready=Issued Ready=Set Ordered=Issued Drained=Empty replica=COMPLETED
     message=ready message=hidden message=delayed Node.state=ready Node.paths.state=present Assignment.state=running
     Assignment.state=exited Job.lastRun.state=running Job.lastRun.state=succeeded Run.state=running Run.state=succeeded
     Address.state=active Address.state=home Address.state=off Cluster.state=connected Hub.state=connected Repository.deployments.state=deployed
     Plugin.state=running Backup.state=complete Backup.copies.state=stored Upgrade.state=complete Volume.phase=ready`,
  ),
  exempt(
    'A user has asked for it.',
    `Available=Stopped Available=Sleeping Progressing=Stopped Progressing=Paused Progressing=Canary replica=STOPPED
     Job.lastRun.state=cancelled Run.state=cancelled Cluster.state=invited Repository.deployments.state=expired
     Volume.phase=pending Node.leaving Node.removing`,
  ),
  exempt(
    'It is work in progress, whose failure has a status of its own.',
    `Progressing=RollingOut Spread=Pending Assignment.state=stopping Repository.deployments.state=deploying
     Upgrade.state=preparing Upgrade.state=switching Volume.operation Volume.tasks Volume.progress`,
  ),
  exempt(
    'It has happened once. If its consequences last, they have alerts.',
    `Job.missed.reason=TooLate Job.missed.reason=Superseded Run.history Run.history.state Run.history.reason
     Run.history.message Volume.results Volume.results.error Service.hooks`,
  ),
  exempt('The replica runs on another node, or has an alert.', 'NodesUsable=StartFailed'),
  exempt(
    'It matters only to a workload that then fits no node.',
    'Node.lacks Node.isolationProblem Node.sync.problem Node.sync.weakness Node.sync.weakDisks Node.paths.state=missing',
  ),
  exempt(
    'It describes the alerts themselves.',
    'view=Alert Alert.state Alert.noData Alert.incidents Alert.incidents.state',
  ),
  exempt(
    'The reasons of conditions are listed one by one.',
    ['Service', 'Node', 'Certificate']
      .map((kind) => `${kind}.conditions ${kind}.conditions.reason ${kind}.conditions.message`)
      .join(' '),
  ),
  exempt(
    'Nothing is down. The verdict on survival and the event ImageNotPrefetched report a missing image.',
    'Service.prefetched Service.prefetched.nodes.error',
  ),
  exempt(
    'It is a fact, and neither good nor bad.',
    `Service.observedGeneration Service.revision Service.commit Service.commit.message Service.desired Service.nodes.name
     Service.nodes.index Service.bindings Service.leasesShares Service.listensForDns Service.joinedApps Service.appNode Service.appNode.reason Service.networkNames Service.site Service.timeZones Job.timeZones Volume.timeZones Setting.timeZones Service.pushedImage
     Service.volumes Service.disks.name Service.disks.exceptOn Service.running Service.ready Service.rollout Service.hooks.reason
     Node.address Node.capacity Node.allocated Node.runtimes Node.git Node.runtimeVersions Node.arch Node.disks
     Node.devices Node.paths.path Node.paths.remote Node.capabilities Node.labels Node.defaultTrust Node.returnedAt
     Node.leftUpdates Volume.leftUpdates
     Node.leftData Node.deletedVolumes Node.places.name Node.places.id Node.places.recordedIn Node.places.isGivenUp Node.places.isReinstalled
     Node.conditions.cause.reason Node.conditions.cause.message Certificate.conditions.cause.reason
     Certificate.conditions.cause.message Volume.isCatchingUp Node.isStrict Node.files Node.resumable Node.engineNetworks Node.lans Node.proxy.port Node.proxy.dns Node.proxy.routePorts
     Node.proxy.firewall Node.proxy.input Node.proxy.subnets Node.proxy.guarded Node.proxy.listening Node.proxy.lan Service.homeFirewall Node.isOutdated
     Service.formerDefaults.hostNetwork Service.formerDefaults.open Service.formerDefaults.oneNetwork
     Job.formerDefaults.hostNetwork Job.formerDefaults.open Job.formerDefaults.oneNetwork Route.appliedWith
     Assignment.sequence Assignment.pid Assignment.startedAt Assignment.finishedAt Assignment.ports Assignment.exitCode
     Assignment.preparation Assignment.image Assignment.exposed Assignment.data Assignment.progressAt Assignment.readySince
     Service.fallback.revision Service.fallback.appRevision Repository.deployments.files Repository.deployments.accepted
     Event.count Event.firstSeen Event.lastSeen
     Job.runs Job.active Job.lastRun.name Job.lastRun.createdAt Job.lastSuccess Job.bindings Job.volumes Job.disks.name Job.disks.exceptOn Job.appNode
     Job.appNode.reason Job.joinedApps Job.pushedImage Job.lastImage Job.ranImage Job.newImageAt Job.level Job.commit Job.commit.message Job.nextTick Job.missed.tick
     Job.missed.since Job.missedCount Job.settled Job.succeeded
     Run.exitCode Run.startedAt Run.finishedAt Run.attempts Run.durationSeconds Run.lastLines Run.output
     Address.holder Address.previous Address.macs Address.services
     BackupTarget.identity BackupTarget.stateRepository BackupTarget.checks.repository BackupTarget.checks.time
     BackupTarget.checks.index BackupTarget.checks.part BackupTarget.checks.isFull BackupTarget.checkRequest
     Certificate.chain Certificate.notBefore Certificate.challenges Certificate.record Certificate.retryAt
     Certificate.renewAt Certificate.unusedSince
     Cluster.since Cluster.allow Cluster.keyHash Cluster.invitation
     Hub.since Hub.addresses Hub.authorities
     Repository.deployments.branch Repository.deployments.owner Repository.deployments.preview
     Repository.deployments.commit Repository.deployments.commit.message Repository.deployments.startedAt
     Repository.deployments.notes Repository.deployments.rollouts Repository.deployments.retry Repository.knownHosts
     Repository.poll.at
     ModelUsage.day ModelUsage.daily ModelUsage.total ModelUsage.reports
     Plugin.peer Plugin.cursor
     Backup.isNewest Backup.coversLaterVolumes Backup.copies.kind Backup.copies.name Backup.copies.location Backup.copies.bytes
     Upgrade.done Upgrade.current
     Volume.node Volume.epoch Volume.usedBy Volume.abandonedEpoch Volume.fromImage Volume.origin Volume.original
     Volume.fence Volume.failoverSuspended Volume.confirmedIn Volume.announced Volume.backup Volume.test Volume.asOf Volume.sizeBytes
     Volume.bytesPerDay Volume.pause Volume.groupedWith Volume.disk Volume.losesNothing Volume.needsAdmin
     Volume.formerTargets BackupTarget.isDefault
     Volume.displacedFrom Volume.versionCheckedIn Volume.otherVersion Service.needsSync Job.needsSync
     Service.needsWriteThrough Job.needsWriteThrough Service.resumesOn Job.stopped`,
  ),
];
