// Records what agents report about their replicas (A2 to A4 and A6 of assignment.ts).

import type { AssignmentReport, ApplyResult } from '../../../model/command.ts';
import { isAttempt } from '../../../model/jobs/jobs.ts';
import type { Assignment } from '../../../model/objects.ts';
import { crashesAfter } from '../../../model/services/crashes.ts';
import { isCompleted, isEnded, isInterrupted, isLive, isReady } from '../../../model/services/replica.ts';
import { siteLevel } from '../../../model/services/site-schema.ts';
import type { Overlay } from '../overlay.ts';
import { mayRunAgain } from './assignment-stop.ts';
import { bindReported } from './binding.ts';
import { withUnexpectedExit } from './ended-services.ts';
import { recordImage } from './image-pin.ts';
import { reportAttempt } from './job-attempt.ts';
import { recordJobImage } from './job-image.ts';
import { recordRanImage } from './job-ran-image.ts';
import { maybeRecordWriter, recordLaterImage } from './later-writers.ts';
import { recordTag } from './moved-tags.ts';
import { recordSite } from './site.ts';
import type { CommandOf } from './validate.ts';

export function reportAssignments(overlay: Overlay, command: CommandOf<'assignment.report'>): ApplyResult {
  for (const report of command.reports) {
    const assignment = overlay.get('assignment', report.assignmentId);
    if (assignment === undefined || assignment.spec.node !== command.node) continue;
    if (assignment.status.state === 'lost') continue; // A4
    if (report.sequence <= assignment.status.sequence) continue; // A2
    const reported = withUnexpectedExit(overlay, withReport(assignment, report, overlay), assignment.status);
    bindReported(overlay, reported);
    if (isAttempt(assignment)) {
      recordJobImage(overlay, assignment, report);
      recordRanImage(overlay, assignment, report);
      if (report.image !== undefined) recordLaterImage(overlay, reported);
      reportAttempt(overlay, reported, report);
      continue;
    }
    if (report.image !== undefined) recordImage(overlay, assignment, report.image);
    recordTag(overlay, assignment, report);
    if (report.site !== undefined && overlay.level >= siteLevel) recordSite(overlay, assignment, report.site);
    maybeRecordWriter(overlay, reported);
    maybeRecordEnd(overlay, reported);
    maybeRecordTried(overlay, reported);
    const isOver = report.state === 'exited' || report.state === 'failed';
    // A3: the report of a crash may be in flight when the replica is asked to stop.
    const isStopped =
      assignment.spec.desired === 'stopped' && (report.reason === 'STOPPED' || !mayRunAgain(reported));
    if (isOver && (isStopped || hasNeverRun(assignment, report))) overlay.delete(assignment);
    else overlay.put('assignment', reported);
  }
  return { kind: 'done' };
}

/** G1 of ../last-good.ts. The assignment itself is deleted when a later revision replaces it. */
function maybeRecordEnd(overlay: Overlay, replica: Assignment): void {
  const { service, serviceUid, revision, workload } = replica.spec;
  if (workload.restart !== 'on-failure') return;
  if (!isEnded(replica) || isInterrupted(replica)) return;
  const row = overlay.revisionsOf(service).find((one) => one.revision === revision);
  if (row?.serviceUid === serviceUid && row.hasEnded !== true)
    overlay.putRevision({ ...row, hasEnded: true });
}

/** A revision that has completed with zero replicas becomes the last good one when a replica works. */
function maybeRecordTried(overlay: Overlay, replica: Assignment): void {
  if (!(isReady(replica) || isCompleted(replica))) return;
  const { service, serviceUid, revision } = replica.spec;
  const row = overlay.revisionsOf(service).find((one) => one.revision === revision);
  if (row?.serviceUid !== serviceUid || row.isUntried !== true) return;
  const { isUntried: _isUntried, ...tried } = row;
  overlay.putRevision(tried);
}

/**
 * M3 of maintenance.ts: a replica evicted before it had a process may start elsewhere. Agents report that
 * without a message.
 */
const hasNeverRun = ({ spec }: Assignment, { reason, message }: AssignmentReport): boolean =>
  spec.evicted === true && reason === 'STOPPED' && message === undefined;

function withReport(assignment: Assignment, report: AssignmentReport, { time }: Overlay): Assignment {
  const added = reportedFacts(assignment, report, time);
  // The ports stay open while a container or its agent restarts.
  const exposed = report.exposed ?? assignment.status.exposed;
  const crashes = crashesAfter(assignment.status, report, time);
  const status = { ...statusOf(report), ...added, ...(exposed && { exposed }), ...(crashes && { crashes }) };
  const reported = { ...assignment, status };
  const ready = report.ready !== undefined && { ready: report.ready && isLive(assignment) }; // A6
  const updated = { ...reported, status: { ...reported.status, ...ready } };
  if (!isReady(updated)) return updated;
  const readySince = (isReady(assignment) ? assignment.status.readySince : undefined) ?? time;
  return { ...updated, status: { ...updated.status, readySince } };
}

function reportedFacts(
  { status }: Assignment,
  { data = status.data, image, preparation }: AssignmentReport,
  time: string,
): Pick<Assignment['status'], 'data' | 'image' | 'preparation' | 'progressAt'> {
  const progressAt = [status.preparation, preparation].includes('progressing') ? time : status.progressAt;
  return {
    ...(data !== undefined && { data }),
    ...(image !== undefined && { image }),
    ...(preparation !== undefined && { preparation }),
    ...(progressAt !== undefined && { progressAt }),
  };
}

function statusOf(report: AssignmentReport): Assignment['status'] {
  const { pid, startedAt, exitCode, reason, message } = report;
  return {
    state: report.state,
    sequence: report.sequence,
    ports: report.ports,
    restarts: report.restarts,
    ...(pid !== undefined && { pid }),
    ...(startedAt !== undefined && { startedAt }),
    ...(exitCode !== undefined && { exitCode }),
    ...(reason !== undefined && { reason }),
    ...(message !== undefined && { message }),
  };
}
