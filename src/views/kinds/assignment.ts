// The view of assignments, which users know as replicas.

import type { Assignment } from '../../model/objects.ts';
import { isWaiting, shownState, messageOfReplica } from '../../model/services/replica.ts';
import { reasonText } from '../explain/failure.ts';
import { span, type Tone } from '../model/cells.ts';
import { stateSpan } from '../model/states.ts';
import { age, ageSeconds, pairs, restartsSpan } from '../model/wording.ts';
import { replicaName } from '../model/world.ts';
import { assignmentUsageLines } from '../pages/usage-lines.ts';
import { timeText } from '../time.ts';
import { ageColumn, countColumn } from './columns.ts';
import { workloadFacts, healthFacts } from './facts.ts';
import type { KindView, Fact } from './kind-view.ts';

export const assignmentView: KindView<Assignment> = {
  page: {
    id: 'assignments',
    title: 'Assignments',
    digit: '2',
    aliases: ['assignment', 'asg', 'replicas', 'po', 'pods'],
    description: 'every replica: state, node, ports, restarts',
  },
  area: 'Apps',
  empty: 'no replicas',
  columns: [
    { title: 'REPLICA', ui: { cell: replicaName, max: 40 } },
    { title: 'ID', cell: (one) => one.metadata.name, ui: { from: 130 } },
    { title: 'SERVICE', cell: (one) => one.spec.service, leaves: 5, ui: false },
    { title: 'INDEX', cell: (one) => String(one.spec.index), leaves: 4, ui: false },
    { title: 'NODE', cell: (one) => one.spec.node, leaves: 1, ui: { max: 24 } },
    { title: 'STATE', cell: shownState, tone: (one) => stateSpan(shownState(one)).tone },
    { title: 'PORTS', cell: (one) => pairs(one.status.ports), leaves: 2, ui: { max: 24, from: 70 } },
    {
      ...countColumn('RESTARTS', (one: Assignment) => one.status.restarts, 60),
      tone: (one) => restartsSpan(one).tone,
      leaves: 3,
    },
    { ...countColumn('REVISION', (one: Assignment) => one.spec.revision, 60), isWide: true },
    { ...countColumn('PID', (one: Assignment) => one.status.pid, 100), isWide: true },
    { title: 'EXIT', cell: (one) => String(one.status.exitCode ?? ''), isWide: true, ui: false },
    { ...ageColumn(), isWide: true, ui: false },
    {
      title: 'UP',
      ui: {
        cell: (one, { now }) => age(one.status.startedAt, now.wallMs),
        sort: (one, { now }) => ageSeconds(one.status.startedAt, now.wallMs),
        align: 'right',
        from: 60,
      },
    },
    {
      title: 'REASON',
      cell: (one) => one.status.reason ?? '',
      tone: (one) => toneOfReason(one.status),
      isCut: true,
      ui: { cell: (one) => [span(reasonText(one), one.status.state === 'failed' ? 'bad' : 'warn')] },
    },
  ],
  items: ({ world, subject }) => {
    if (subject?.kind === 'Service') return world.assignmentsOfService(subject.name);
    return subject?.kind === 'Node' ? world.assignmentsOfNode(subject.name) : world.sortedAssignments;
  },
  alias: (one) => ({ title: 'Replica', value: replicaName(one) }),
  state: (one) => stateSpan(shownState(one)),
  facts: assignmentFacts,
  liveFacts: assignmentUsageLines,
  owner: ({ spec: { service, workload } }) =>
    workload.run === undefined
      ? { kind: 'Service', name: service }
      : { kind: 'Run', name: workload.run.name },
};

const toneOfReason = (status: Assignment['status']): Tone | undefined =>
  status.state === 'exited' || isWaiting(status) ? undefined : 'bad';

function assignmentFacts(assignment: Assignment): readonly Fact[] {
  const { spec, status } = assignment;
  const state = shownState(assignment);
  return [
    { title: 'Service', value: `${spec.service}, replica ${spec.index}, revision ${spec.revision}` },
    { title: 'Node', value: spec.node },
    { title: 'State', value: `${state} (desired: ${spec.desired})`, tone: stateSpan(state).tone },
    { title: 'Successor', value: spec.successor ?? '' },
    { title: 'Ready', value: status.readySince === undefined ? '' : `since ${timeText(status.readySince)}` },
    { title: 'Reason', value: status.reason ?? '', tone: toneOfReason(status) },
    { title: 'Message', value: messageOfReplica(assignment) },
    { title: 'Pid', value: String(status.pid ?? '') },
    { title: 'Started', value: timeText(status.startedAt) },
    { title: 'Listening', value: pairs(status.ports) },
    { title: 'Restarts', value: String(status.restarts) },
    { title: 'Exit code', value: String(status.exitCode ?? '') },
    ...workloadFacts(spec.workload),
    { title: 'Image version', value: status.image?.digests[0] ?? status.image?.id ?? '' },
    ...healthFacts(spec.health),
  ];
}
