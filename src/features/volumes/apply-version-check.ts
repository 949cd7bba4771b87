// Applies what the leader has found about the version of data that has survived a restore of the cluster (versions/survivors.ts).

import { appNameOf } from '../../model/apps.ts';
import type { ApplyResult } from '../../model/command.ts';
import { isAttempt, jobNameOf } from '../../model/jobs/jobs.ts';
import { awaitsVersionCheck } from '../../model/volumes/inheritance.ts';
import { askToStop } from '../../server/state/apply/assignment-stop.ts';
import { stopping } from '../../server/state/apply/job-run.ts';
import { stopJobs } from '../../server/state/apply/job-stop.ts';
import { stopService } from '../../server/state/apply/stopping.ts';
import { type CommandOf, stale } from '../../server/state/apply/validate.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { recordVolumeEvent } from './apply-failover.ts';
import { changeVersion, isOutdated, problemWithVersion } from './apply-version.ts';
import { volumeLimits } from './limits.ts';

export function checkVersion(overlay: Overlay, command: CommandOf<'volume.checkVersion'>): ApplyResult {
  const { changes, waiting } = command;
  const volumes = command.volumes.flatMap(({ name, uid, epoch }) => {
    const volume = overlay.get('volume', name);
    const isSame = volume?.metadata.uid === uid && volume.status.epoch === epoch;
    return isSame && awaitsVersionCheck(volume, overlay) ? volume : [];
  });
  const [first] = volumes;
  if (
    first === undefined ||
    volumes.length < command.volumes.length ||
    changes.some((one) => isOutdated(one, overlay))
  )
    return stale('the volumes or their services have changed');
  for (const volume of volumes)
    overlay.put('volume', { ...volume, status: { ...volume.status, versionCheckedIn: overlay.clusterId } });
  const problem = command.problem ?? problemWithVersion(overlay, changes, 'leader');
  if (problem !== undefined) {
    for (const name of waiting)
      if (overlay.get('service', name) !== undefined) stopService(overlay, { kind: 'service.stop', name });
    for (const job of waiting.flatMap((name) => overlay.get('job', jobNameOf(name) ?? '') ?? []))
      stopJobs(overlay, appNameOf(job));
    stopReplicas(overlay, waiting);
    const outcome =
      waiting.length === 0
        ? 'the app runs as the backup of the state has it'
        : `${waiting.join(', ')} stay stopped`;
    const message = `${problem}; ${outcome} until you start the app from its current file`.slice(
      0,
      volumeLimits.errorCharsMax,
    );
    recordVolumeEvent(overlay, first, { type: 'Warning', reason: 'VersionNotRestored', message });
  } else if (changes.length > 0) {
    const names = changes.map(({ name }) => name);
    stopReplicas(overlay, names);
    changeVersion(overlay, changes, first.status.node ?? '');
    const message = `${names.join(', ')} got the version that ran on its data before the restore of the cluster`;
    recordVolumeEvent(overlay, first, { type: 'Normal', reason: 'VersionRestored', message });
  }
  return { kind: 'done' };
}

/** They are from the restored state, and their node would start them as soon as the version is checked. */
function stopReplicas(overlay: Overlay, members: readonly string[]): void {
  for (const replica of members.flatMap((name) => overlay.assignmentsOfService(name))) {
    if (isAttempt(replica)) overlay.put('assignment', stopping(replica));
    else askToStop(overlay, replica, 'volume');
  }
}
