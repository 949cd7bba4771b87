// The events that a change of an object causes. Pure functions of the row before and after the change.
// Equal occurrences give equal messages, so that they are counted as one event: no pids, times or log lines
// (which may also contain secrets). Changes of settings and events cause no events.

import { unreachable } from '../../lib/assert.ts';
import { isAttempt } from '../../model/jobs/jobs.ts';
import type { Condition } from '../../model/metadata.ts';
import { orderedType } from '../../model/network/acme-options.ts';
import type { Assignment, Certificate, Event, Job, Node, Run, Service } from '../../model/objects.ts';
import { shownNodeState } from '../../model/scheduling/node.ts';
import { type SpreadReason, spreadType } from '../../model/scheduling/spread.ts';
import { isWitness } from '../../model/scheduling/witness.ts';
import { isUnreachable } from '../../model/services/early-failover.ts';
import { isRevert, progressingType } from '../../model/services/progress.ts';
import { isLive } from '../../model/services/replica.ts';
import { filesMissingReason } from '../../views/explain/why.ts';
import type { RowChange } from '../state/view.ts';
import { eventsOfJob, eventsOfRun } from './jobs/job-events.ts';

export type EventSpec = Event['spec'];

/** An object before and after a change. At least one side is defined. */
interface Change<T> {
  readonly before: T | undefined;
  readonly after: T | undefined;
}

export function eventsOf({ before, after }: RowChange): readonly EventSpec[] {
  const row = after ?? before;
  switch (row?.kind) {
    case 'Service':
      return ofService({ before, after } as Change<Service>);
    case 'Assignment':
      return isAttempt(row) ? [] : ofAssignment({ before, after } as Change<Assignment>);
    case 'Job':
      return eventsOfJob(before as Job | undefined, after as Job | undefined);
    case 'Run':
      return eventsOfRun(before as Run | undefined, after as Run | undefined);
    case 'Node':
      return ofNode({ before, after } as Change<Node>);
    case 'Certificate':
      return ofCertificate({ before, after } as Change<Certificate>);
    default:
      return [];
  }
}

type About = Pick<EventSpec, 'regarding' | 'source'>;

function about(
  { kind, metadata }: Service | Assignment | Node | Certificate,
  source: EventSpec['source'],
): About {
  return { regarding: { kind, name: metadata.name, uid: metadata.uid }, source };
}

const normal = (subject: About, reason: string, message: string): EventSpec => ({
  ...subject,
  type: 'Normal',
  reason,
  message,
});

const warning = (subject: About, reason: string, message: string): EventSpec => ({
  ...subject,
  type: 'Warning',
  reason,
  message,
});

function ofService({ before, after }: Change<Service>): readonly EventSpec[] {
  if (after === undefined) {
    return before === undefined ? [] : [normal(about(before, 'rollout'), 'Deleted', 'it was deleted')];
  }
  const subject = about(after, 'rollout');
  const { replicas } = after.spec;
  const isEveryNode = after.spec.everyNode === true;
  if (before === undefined || before.metadata.uid !== after.metadata.uid) {
    const what = isEveryNode ? 'a replica on every node' : `${replicas} replica(s)`;
    return [normal(subject, 'Created', `it was created with ${what}`)];
  }
  const events: EventSpec[] = [];
  const { revision } = after.status;
  if (revision !== before.status.revision) {
    events.push(normal(subject, 'Updated', `it is at revision ${revision}`));
  }
  if (isEveryNode !== (before.spec.everyNode === true)) {
    const what = isEveryNode ? 'to a replica on every node' : `from every node to ${replicas} replica(s)`;
    events.push(normal(subject, 'Scaled', what));
  } else if (replicas !== before.spec.replicas && after.spec.scale === undefined) {
    // Apply records autoscaling itself, with the reason (state/apply/scaling.ts).
    events.push(normal(subject, 'Scaled', `from ${before.spec.replicas} to ${replicas} replica(s)`));
  }
  const isStopped = after.spec.stopped === true;
  if (isStopped !== (before.spec.stopped === true)) {
    events.push(
      isStopped ? normal(subject, 'Stopped', 'it was stopped') : normal(subject, 'Started', 'it was started'),
    );
  }
  return [...events, ...ofConditions({ before, after })];
}

function ofConditions({ before, after }: { before: Service; after: Service }): readonly EventSpec[] {
  const events: EventSpec[] = [];
  const placed = changedCondition('Placed', before, after);
  if (placed?.status === 'False') {
    events.push(warning(about(after, 'scheduler'), 'Unplaced', firstSentence(placed.message)));
  }
  const spread = changedCondition(spreadType, before, after);
  if (spread?.status === 'False' && spread.reason !== ('Pending' satisfies SpreadReason)) {
    events.push(warning(about(after, 'scheduler'), 'NotSpread', spread.message));
  }
  const progress = changedCondition(progressingType, before, after);
  if (progress !== undefined && isRevert(progress)) {
    events.push(
      warning(about(after, 'rollout'), `Rollout${progress.reason}`, firstSentence(progress.message)),
    );
  } else if (progress?.status === 'False') {
    events.push(warning(about(after, 'rollout'), 'RolloutFailed', firstSentence(progress.message)));
  } else if (progress?.reason === 'Complete') {
    events.push(normal(about(after, 'rollout'), 'RolloutComplete', progress.message));
  }
  return events;
}

/** The condition `type` if it has changed, ignoring any log lines in its message. */
function changedCondition(type: string, before: Service, after: Service): Condition | undefined {
  const find = ({ status }: Service): Condition | undefined =>
    status.conditions.find((condition) => condition.type === type);
  const now = find(after);
  const then = find(before);
  const summaries = [now, then].map(
    (one) => one && [one.status, one.reason, firstSentence(one.message)].join(),
  );
  return summaries[0] === summaries[1] ? undefined : now;
}

function ofAssignment({ before, after }: Change<Assignment>): readonly EventSpec[] {
  if (after === undefined) {
    const isStopped = before?.spec.desired === 'stopped' && before.status.state !== 'lost';
    return isStopped ? [normal(about(before, 'agent'), 'Stopped', `${replicaOf(before)} was stopped`)] : [];
  }
  const { service, index, node } = after.spec;
  if (before === undefined) {
    const message = `replica ${index} of ${service} was placed on ${node}`;
    return [normal(about(after, 'scheduler'), 'Placed', message)];
  }
  const hasRestarted = after.status.restarts > before.status.restarts;
  if (after.status.state === before.status.state && !hasRestarted) return ofReadiness({ before, after });
  return ofState(after);
}

/** For a replica whose process keeps running. */
function ofReadiness({ before, after }: { before: Assignment; after: Assignment }): readonly EventSpec[] {
  const { ready, reason, message = '' } = after.status;
  if (!isLive(after)) return [];
  if (ready === true && before.status.ready === false) {
    return [normal(about(after, 'agent'), 'Ready', `${replicaOf(after)} is ready`)];
  }
  if (reason !== 'NOT_READY' || before.status.reason === reason) return [];
  const why = `${replicaOf(after)} is not ready: ${firstSentence(message)}`;
  return [warning(about(after, 'agent'), 'NotReady', why)];
}

const replicaOf = ({ spec }: Assignment): string =>
  `replica ${spec.index} of ${spec.service} on ${spec.node}`;

function ofState(assignment: Assignment): readonly EventSpec[] {
  const { status } = assignment;
  const subject = about(assignment, 'agent');
  const where = replicaOf(assignment);
  switch (status.state) {
    case 'pending':
      return [];
    case 'stopping': {
      const title = { UNHEALTHY: 'Unhealthy', OOM: 'OutOfMemory' }[status.reason ?? ''];
      if (title === undefined) return [];
      const why = `${where} is started again: ${firstSentence(status.message ?? '')}`;
      return [warning(subject, title, why)];
    }
    case 'starting':
      return [normal(subject, 'Started', `${where} was started`)];
    case 'running':
      return [normal(subject, 'Running', `${where} runs`)];
    case 'exited':
      if (status.reason === 'STOPPED') return []; // reported when its row is deleted
      if (status.reason === 'ISOLATED') {
        return [warning(subject, 'Isolated', `${where} was stopped: its node did not reach the leader`)];
      }
      return [normal(subject, 'Completed', `${where} ended: exit code ${status.exitCode ?? 'unknown'}`)];
    case 'failed': {
      if (status.reason === 'OOM') {
        return [warning(subject, 'OutOfMemory', `${where} failed: ${firstSentence(status.message ?? '')}`)];
      }
      const why = [status.reason, status.exitCode && `exit code ${status.exitCode}`];
      if (status.exitCode === undefined) why.push(status.message && firstSentence(status.message));
      const message = [`${where} failed`, ...why.filter(Boolean)].join(': ');
      return [warning(subject, status.reason === 'CRASH_LOOP' ? 'CrashLoop' : 'Failed', message)];
    }
    case 'lost':
      return [warning(about(assignment, 'node'), 'Lost', `${where} is lost: its node is down`)];
    default:
      return unreachable(status.state);
  }
}

function ofNode({ before, after }: Change<Node>): readonly EventSpec[] {
  if (after === undefined) {
    return before === undefined ? [] : [normal(about(before, 'node'), 'Deleted', 'it was deleted')];
  }
  const subject = about(after, 'node');
  const { state } = after.status;
  if (before !== undefined && !isUnreachable(before) && isUnreachable(after)) {
    return [
      warning(subject, 'NodeUnreachable', 'no other machine reaches it: its stateless replicas are replaced'),
    ];
  }
  if (before?.status.state === state) return [...ofMaintenance(before, after), ...ofProxy(before, after)];
  switch (state) {
    case 'ready':
      return [normal(subject, 'NodeReady', 'its agent has a session')];
    case 'unknown':
      return [warning(subject, 'NodeUnknown', 'its agent has not been heard lately')];
    case 'down':
      return after.status.leaving === true
        ? [normal(subject, 'NodeDown', 'its machine was shut down: its replicas run elsewhere')]
        : [warning(subject, 'NodeDown', 'its agent is not heard any more: its replicas run elsewhere')];
    default:
      return unreachable(state);
  }
}

/** New problems of a node's proxy. */
function ofProxy(before: Node, after: Node): readonly EventSpec[] {
  const known = before.status.proxy?.problems ?? [];
  return (after.status.proxy?.problems ?? [])
    .filter((problem) => !known.includes(problem))
    .map((problem) => warning(about(after, 'node'), 'ProxyProblem', problem));
}

/** Operators' requests for a node, and its shutdown. */
function ofMaintenance(before: Node, after: Node): readonly EventSpec[] {
  const subject = about(after, 'node');
  const state = shownNodeState(after);
  if (isWitness(before) !== isWitness(after))
    return [
      normal(subject, 'RoleChanged', isWitness(after) ? 'it is a witness' : 'it is no longer a witness'),
    ];
  if (shownNodeState(before) === state) return [];
  switch (state) {
    case 'leaving':
      return [normal(subject, 'ShutsDown', 'its machine shuts down: its replicas move to other nodes')];
    case 'cordoned':
      return [normal(subject, 'Cordoned', 'it takes no new replicas')];
    case 'draining':
      return [normal(subject, 'Draining', 'its replicas move to other nodes')];
    case 'drained':
      return [normal(subject, 'Drained', 'no replica is left on it')];
    case 'ready':
      return [normal(subject, 'Uncordoned', 'it takes new replicas')];
    case 'unknown':
    case 'down':
      return [];
    default:
      return unreachable(state);
  }
}

/** A member as listed in the cluster configuration. */
export interface MemberFact {
  readonly id: string;
  readonly voter: boolean;
  /** It lacks service files. */
  readonly lacksFiles?: boolean;
}

/** The events of a membership change, if there is one. */
export function memberEvents(
  before: readonly MemberFact[],
  after: readonly MemberFact[],
): readonly EventSpec[] {
  const events: EventSpec[] = [];
  for (const { id, voter, lacksFiles = false } of after) {
    const known = before.find((member) => member.id === id);
    if (lacksFiles && known?.lacksFiles !== true) {
      events.push(warning(aboutPeer(id), filesMissingReason, `${id} lacks files of services`));
    }
    if (known?.voter === voter) continue;
    const what = voter ? 'votes' : 'learns, and does not vote yet';
    const reason = known === undefined ? 'PeerAdded' : voter ? 'PeerPromoted' : 'PeerReplaced';
    events.push(normal(aboutPeer(id), reason, `${id} ${what}`));
  }
  for (const { id } of before) {
    if (after.some((member) => member.id === id)) continue;
    events.push(normal(aboutPeer(id), 'PeerRemoved', `${id} belongs to the cluster no more`));
  }
  return events;
}

export const leaderElected = (id: string): EventSpec => normal(aboutPeer(id), 'LeaderElected', `${id} leads`);

const aboutPeer = (id: string): About => ({ regarding: { kind: 'Peer', name: id, uid: '' }, source: 'peer' });

/** Strips the log lines that an agent appends. */
function firstSentence(message: string): string {
  return message.split(/[;\n]/, 1)[0] ?? '';
}

function ofCertificate({ before, after }: Change<Certificate>): readonly EventSpec[] {
  if (after === undefined) return [];
  const subject = about(after, 'peer');
  const { chain, attempts = 0, conditions } = after.status;
  if (chain !== undefined && chain !== before?.status.chain) {
    return [normal(subject, 'Issued', `there is a new certificate for ${after.spec.hosts.join(', ')}`)];
  }
  const failure = conditions.find(({ type, status }) => type === orderedType && status === 'False');
  if (failure === undefined || attempts <= (before?.status.attempts ?? 0)) return [];
  return [warning(subject, failure.reason, failure.message)];
}
