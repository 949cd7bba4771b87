// The plan of a dry run: the node of each replica if the request were applied, and warnings. Pure: it runs
// the scheduler on the rows as the request would leave them.
// Y1. A replica that would be kept is listed with its node; a missing or replaced one with the node that the
//     scheduler would choose now. Nodes may change before the real request.
// Y2. At most `controlLimits.dryRunReplicasMax` replicas are planned; a warning is added if there are more.
// Y3. The plan is made in steps of a millisecond or two, between which rows may change.
// Y4. Apps are planned first, each as a whole.
// Y5. Nodes are asked only for the paths of stored specs, so a new path counts as present.

import { asService, serviceNameOf } from '../../../model/jobs/jobs.ts';
import type { Assignment, Service } from '../../../model/objects.ts';
import { type App, appOf } from '../../../model/scheduling/app.ts';
import { assumingPaths } from '../../../model/scheduling/paths.ts';
import { sharesData } from '../../../model/services/binding.ts';
import { isRecreated } from '../../../model/services/recreate.ts';
import { isActiveReplica, isEnded, isLive } from '../../../model/services/replica.ts';
import type { DryRunPlan, PlannedReplica } from '../../../protocol/api/dry-run.ts';
import { Privileges } from '../../state/privileged.ts';
import type { RowChange, View } from '../../state/view.ts';
import { controlLimits } from '../limits.ts';
import { type Slot, slotsOf } from '../services/slots.ts';
import { claimOfApp } from './app-placement.ts';
import { type Forecast, forecastApp } from './forecast.ts';
import { preempt } from './preemption.ts';
import { type Placement, type PlanningFacts, SchedulingPass, type SchedulingView } from './scheduler.ts';
import type { Claim } from './standings.ts';

/** Node evaluations per step. */
const stepNodes = 1_000;

export function* planDryRun(
  view: View,
  changes: readonly RowChange[],
  { liveNodes, wallMs, memory }: PlanningFacts,
): Generator<void, DryRunPlan> {
  const hypothetical = withChanges(view, changes);
  const claims = new Map<string, Claim>();
  const pass = new SchedulingPass({
    view: hypothetical,
    liveNodes: liveNodes ?? readyNodes(view),
    reservations: [],
    claims,
    wallMs,
    memory,
    mayPreempt: Privileges.in(view).mayPreempt,
  });
  const placement: PlannedReplica[] = [];
  const warnings: string[] = [];
  const forecasts = new Map<string | undefined, Forecast>();
  for (const { after } of changes) {
    const name = after?.kind === 'Service' || after?.kind === 'Job' ? after.spec.app : undefined;
    if (name === undefined || forecasts.has(name)) continue;
    const app = appOf(name, hypothetical);
    const forecast = forecastApp(name, hypothetical, pass); // Y4
    forecasts.set(name, forecast);
    const claim = forecast.node === null ? undefined : claimOfApp(app, forecast.node);
    if (claim !== undefined) claims.set(name, claim);
    warnings.push(...moveWarnings(app, forecast));
    yield; // Y3
  }
  let evaluated = 0;
  for (const { before, after } of changes) {
    if (after?.kind === 'Service') {
      const slots = slotsOf(after, hypothetical.assignmentsOfService(after.metadata.name));
      const planned: PlannedReplica[] = [];
      for (const slot of slots.slice(0, controlLimits.dryRunReplicasMax - placement.length)) {
        const forecast = forecasts.get(after.spec.app);
        planned.push(
          forecast ? planInApp(after, slot, forecast) : planSlot(after, slot, { view: hypothetical, pass }),
        );
        evaluated += hypothetical.nodes.size;
        if (evaluated < stepNodes) continue;
        evaluated = 0;
        yield; // Y3
      }
      placement.push(...planned);
      warnings.push(...warningsOf(after, slots, planned));
    } else if (before?.kind === 'Service') {
      warnings.push(deletion(before, view));
    } else if (after?.kind === 'Job') {
      const { reason } = forecasts.get(after.spec.app) ?? nodeOf(pass.wouldPlace(asService(after), 0, []));
      if (reason !== undefined)
        warnings.push(`job "${after.metadata.name}": a run fits no node now: ${reason}`);
      yield; // Y3
    } else if (before?.kind === 'Job') {
      warnings.push(
        `job "${before.metadata.name}" is deleted with its runs, of which ${before.status.active} are active`,
      );
    }
  }
  return { placement, warnings };
}

function planSlot(
  service: Service,
  { index, current, old }: Slot,
  { view, pass }: { readonly view: SchedulingView; readonly pass: SchedulingPass },
): PlannedReplica {
  const replica = { service: service.metadata.name, index };
  if (current !== undefined) return { ...replica, node: current.spec.node };
  const live = old.filter(isLive);
  const placement = pass.place(service, index, live);
  if (placement.kind === 'placed') return { ...replica, ...nodeOf(placement) };
  // An old replica that blocks the new one stops first; one of another service stops with its own rollout.
  const afterOwn = pass.wouldPlace(service, index, live);
  if (afterOwn.kind === 'placed') return { ...replica, ...nodeOf(afterOwn) };
  const afterOthers = pass.wouldPlace(service, index, [...pass.leaving.values()].flat());
  const preemption =
    afterOthers.kind === 'placed' ? undefined : preempt(service, { index, own: live }, { view, pass });
  return { ...replica, ...(preemption === undefined ? nodeOf(afterOthers) : { node: preemption.node }) };
}

function planInApp(
  { metadata, spec: { app } }: Service,
  { index, current }: Slot,
  { node, reason }: Forecast,
): PlannedReplica {
  const replica = { service: metadata.name, index, ...(app !== undefined && { app }) };
  if (current !== undefined && (node === null || isEnded(current)))
    return { ...replica, node: current.spec.node };
  return { ...replica, node, ...(reason !== undefined && { reason }) };
}

function moveWarnings({ name, replicas }: App, { node }: Forecast): readonly string[] {
  const leaving = replicas.filter((one) => isActiveReplica(one) && one.spec.node !== node);
  if (node === null || leaving.length === 0) return [];
  const members = [...new Set(leaving.map(({ spec }) => spec.service))].join(', ');
  return [`app "${name}" moves to ${node}: the replicas of ${members} stop before they start there`];
}

function nodeOf(placement: Placement): Pick<PlannedReplica, 'node' | 'reason'> {
  return placement.kind === 'placed'
    ? { node: placement.node }
    : { node: null, reason: placement.explanation };
}

function warningsOf(service: Service, slots: readonly Slot[], planned: readonly PlannedReplica[]): string[] {
  const { name } = service.metadata;
  const warnings: string[] = [];
  const unplaced = planned.filter(({ node }) => node === null);
  const [first] = unplaced;
  if (first !== undefined) {
    const hint = service.spec.model === undefined ? '' : '; swapping out other models may make it fit';
    warnings.push(
      `service "${name}": ${unplaced.length} of ${slots.length} replica(s) fit no node: ${first.reason}${hint}`,
    );
  }
  const replaced = slots.filter(({ current, old }) => current === undefined && old.some(isLive)).length;
  if (replaced > 0) {
    const hasData = slots.some(({ old }) => old.some((one) => sharesData(service, one)));
    const how =
      isRecreated(service) || hasData ? 'stop before new ones start' : 'are replaced, one after the other';
    warnings.push(`service "${name}": ${replaced} running replica(s) ${how}`);
  }
  if (planned.length < slots.length) {
    warnings.push(`service "${name}": ${slots.length - planned.length} more replica(s) were not planned`); // Y2
  }
  return warnings;
}

function deletion({ metadata }: Service, view: View): string {
  const live = view.assignmentsOfService(metadata.name).filter(isLive).length;
  return `service "${metadata.name}" is deleted, and ${live} replica(s) of it are stopped`;
}

function readyNodes(view: View): ReadonlySet<string> {
  const ready = [...view.nodes.values()].filter(({ status }) => status.state === 'ready');
  return new Set(ready.map(({ metadata }) => metadata.name));
}

/** The view with `changes` applied. A request never creates assignments, so none are added. */
function withChanges(view: View, changes: readonly RowChange[]): SchedulingView {
  const services = new Map<string, Service | undefined>();
  const assignments = new Map<string, Assignment | undefined>();
  for (const { before, after } of changes) {
    const row = after ?? before;
    if (row?.kind === 'Service') services.set(row.metadata.name, after as Service | undefined);
    if (row?.kind === 'Job')
      services.set(serviceNameOf(row.metadata.name), after?.kind === 'Job' ? asService(after) : undefined);
    if (row?.kind === 'Assignment') assignments.set(row.metadata.name, after as Assignment | undefined);
  }
  const left = (rows: readonly Assignment[]): readonly Assignment[] =>
    rows.flatMap((row) => {
      const { name } = row.metadata;
      const after = assignments.has(name) ? assignments.get(name) : row;
      return after === undefined ? [] : [after];
    });
  const changed = [...services.values()].filter((one) => one !== undefined);
  return {
    nodes: new Map([...view.nodes.values()].map((one) => [one.metadata.name, assumingPaths(one, changed)])), // Y5
    services: { get: (name) => (services.has(name) ? services.get(name) : view.services.get(name)) },
    revisionsOf: (name) => view.revisionsOf(name),
    membersOf: (app) => [
      ...view.membersOf(app).filter(({ metadata }) => !services.has(metadata.name)),
      ...[...services.values()].flatMap((one) => (one?.spec.app === app ? one : [])),
    ],
    assignmentsOfService: (name) => left(view.assignmentsOfService(name)),
    assignmentsOfNode: (name) => left(view.assignmentsOfNode(name)),
  };
}
