// Node maintenance: operators' requests for a node, and the result of its drain.
// M1. The whole state of a drain is in the node's row, so the next leader continues it.
// M2. An operator's label takes precedence over the agent's. The agent's labels are removed where the agent
//     is started.
// M3. An evicted replica that runs at most once keeps its slot, so that it does not run a second time.
// M4. An agent may report a replica as stopped before the leader learns of the shutdown. Its program did not
//     exit by itself, so it moves.
// M5. Services that an operation or a failover of their volume has stopped start again on a cordoned node, until the deadline of its
//     drain.
// M6. A cordon keeps no app down that has data on the node: one that is down at that moment may start there, until it runs again.

import { groupBy } from '../../../lib/group-by.ts';
import { appNameOf } from '../../../model/apps.ts';
import type { ApplyResult } from '../../../model/command.ts';
import { verdictUnder } from '../../../model/holds/admission.ts';
import { holdOfService } from '../../../model/holds/hold.ts';
import { jobNameOf } from '../../../model/jobs/jobs.ts';
import type { Node, Service } from '../../../model/objects.ts';
import { pinsOf } from '../../../model/scheduling/app.ts';
import { drainedType } from '../../../model/scheduling/node.ts';
import { isEnded, isInterrupted, isLive, isTrial } from '../../../model/services/replica.ts';
import { isDown } from '../../../model/services/resumption.ts';
import { withConditions } from '../conditions.ts';
import type { Overlay } from '../overlay.ts';
import { timestamp } from '../timestamp.ts';
import { withField } from '../with-field.ts';
import { askToStop } from './assignment-stop.ts';
import { preemptUpdates } from './preemption.ts';
import { type CommandOf, notFound, refused, stale, unmetPrecondition } from './validate.ts';
import { towardsWitness } from './witness.ts';

type MaintenanceCommand = CommandOf<'node.schedule' | 'node.drain' | 'node.label' | 'node.trust'>;

export function scheduleNode(overlay: Overlay, command: CommandOf<'node.schedule'>): ApplyResult {
  if (!command.schedulable) {
    endResumptions(overlay, command.name, isWithoutUpdate);
    letDownAppsResume(overlay, command.name);
  }
  return change(overlay, command, (node) => {
    const { drain, ...spec } = node.spec;
    const { schedulable } = command;
    if (!schedulable) return { ...node, spec: { ...node.spec, schedulable } };
    const conditions =
      drain === undefined
        ? node.status.conditions
        : node.status.conditions.filter(({ type }) => type !== drainedType);
    const status = withField({ ...node.status, conditions }, 'resumable', undefined);
    return { ...node, spec: { ...spec, schedulable }, status };
  });
}

/** Records the drain in the node's row, so the next leader continues it (M1). */
export function drainNode(overlay: Overlay, command: CommandOf<'node.drain'>): ApplyResult {
  endResumptions(overlay, command.name, isWithoutUpdate);
  return change(overlay, command, (node) => {
    const { deadlineSeconds } = command;
    const drain = {
      ...(node.spec.drain ?? { since: overlay.time }),
      ...(deadlineSeconds !== undefined && {
        deadline: timestamp(overlay.timeMs + deadlineSeconds * 1_000),
      }),
    };
    return { ...node, spec: { ...node.spec, schedulable: false, drain } };
  });
}

/** Sets an operator's labels, which take precedence over the agent's (M2). */
export function labelNode(overlay: Overlay, command: CommandOf<'node.label'>): ApplyResult {
  return change(overlay, command, (node) => {
    const agentLabels = node.status.labels ?? node.metadata.labels;
    const labels = new Map(Object.entries(node.spec.labels ?? {}));
    for (const [key, value] of Object.entries(command.labels)) {
      if (value !== null) labels.set(key, value);
      else if (!labels.delete(key) && Object.hasOwn(agentLabels, key)) {
        return refused('CONFLICT', ['label-from-agent', command.name, key, agentLabels[key] ?? '']);
      }
    }
    const { labels: _labels, ...rest } = { schedulable: true, ...node.spec };
    const own = Object.fromEntries(labels);
    return {
      ...node,
      metadata: { ...node.metadata, labels: { ...agentLabels, ...own } },
      spec: { ...rest, ...(labels.size > 0 && { labels: own }) },
      status: { ...node.status, labels: agentLabels },
    };
  });
}

export function trustNode(overlay: Overlay, command: CommandOf<'node.trust'>): ApplyResult {
  return change(overlay, command, (node) => ({ ...node, spec: { ...node.spec, trusted: command.trusted } }));
}

function change(
  overlay: Overlay,
  command: MaintenanceCommand,
  to: (node: Node) => Node | ApplyResult,
): ApplyResult {
  const node = overlay.get('node', command.name);
  if (node === undefined) return notFound('Node', command.name);
  const unmet = unmetPrecondition(command, node);
  if (unmet !== undefined) return unmet;
  const changed = to(node);
  if (changed.kind !== 'Node') return changed;
  overlay.put('node', changed);
  return { kind: 'object', created: false, object: changed };
}

export function evictReplicas(overlay: Overlay, command: CommandOf<'node.evict'>): ApplyResult {
  const node = overlay.get('node', command.node);
  if (node === undefined) return stale(`node "${command.node}" is gone`);
  if (command.cause === 'shutdown') {
    overlay.put('node', { ...node, status: { ...node.status, leaving: true } });
  } else {
    const { deadline } = node.spec.drain ?? {};
    if (deadline === undefined || Date.parse(deadline) > overlay.timeMs) {
      return stale(`the drain of node "${command.node}" has time left`);
    }
    if (node.status.resumable !== undefined)
      overlay.put('node', { ...node, status: withField(node.status, 'resumable', undefined) }); // M5
  }
  const isDeadline = command.cause === 'deadline';
  const spared = isDeadline ? closeNode(overlay, command.node) : new Set();
  for (const assignment of overlay.assignmentsOfNode(command.node)) {
    const { spec } = assignment;
    if (spared.has(spec.service)) continue;
    if (isTrial(assignment)) askToStop(overlay, assignment, 'evicted');
    if (!isLive(assignment) || (isEnded(assignment) && !isInterrupted(assignment))) continue; // M4
    const isOnEveryNode = overlay.get('service', spec.service)?.spec.everyNode === true;
    if (isOnEveryNode && isDeadline) continue;
    if (spec.workload.restart !== 'never') askToStop(overlay, assignment, 'evicted');
    else overlay.put('assignment', { ...assignment, spec: { ...spec, evicted: true } }); // M3
  }
  return { kind: 'done' };
}

const isWithoutUpdate = (service: Service): boolean => holdOfService(service) === undefined;

/** Makes the cordon of the node `name` apply again to the chosen services, even if they have not come back from their update. */
function endResumptions(overlay: Overlay, name: string, isChosen: (service: Service) => boolean): void {
  for (const service of overlay.services()) {
    const { status } = service;
    if (status.resumesOn?.includes(name) !== true || !isChosen(service)) continue;
    const others = status.resumesOn.filter((one) => one !== name);
    overlay.put('service', { ...service, status: withField(status, 'resumesOn', others) });
  }
}

/** Exempts the apps that are down, and have data on the node, from its cordon (M6). */
function letDownAppsResume(overlay: Overlay, name: string): void {
  const node = overlay.get('node', name);
  if (node === undefined || node.spec.drain !== undefined) return;
  for (const members of groupBy(overlay.services(), appNameOf).values()) {
    if (!members.some(isDown) || pinsOf({ members }).every((pin) => pin.node !== name)) continue;
    for (const one of members) {
      const resumesOn = [...new Set(one.status.resumesOn).add(name)];
      overlay.put('service', { ...one, status: { ...one.status, resumesOn } });
    }
  }
}

const isSpared = (service: Service): boolean => verdictUnder(holdOfService(service), 'evict') === 'wait';

/** At the deadline of a drain, no service may resume on the node any more. Returns those for whose update the drain waits. */
function closeNode(overlay: Overlay, name: string): ReadonlySet<string> {
  const spared = new Set(
    overlay
      .services()
      .filter(isSpared)
      .map(({ metadata }) => metadata.name),
  );
  endResumptions(overlay, name, (service) => !isSpared(service));
  const services = overlay
    .assignmentsOfNode(name)
    .flatMap(({ spec }) => overlay.get('service', spec.service) ?? []);
  const evicted = services.filter(({ spec }) => spec.everyNode !== true);
  preemptUpdates(
    overlay,
    'evict',
    { services: evicted, volumes: [] },
    `the drain of ${name} has reached its deadline`,
  );
  return spared;
}

/** Lets these services start again on a cordoned node, until the deadline of its drain (M5). */
export function letResume(overlay: Overlay, name: string, users: readonly Service[]): void {
  const node = overlay.get('node', name);
  if (node?.spec.schedulable !== false) return;
  const { deadline } = node.spec.drain ?? {};
  if (deadline !== undefined && Date.parse(deadline) <= overlay.timeMs) return;
  const names = new Set([...(node.status.resumable ?? []), ...users.map(({ metadata }) => metadata.name)]);
  // An app starts only on a node that all its members may use, so its jobs count.
  const isJob = (one: string): boolean => overlay.get('job', jobNameOf(one) ?? '') !== undefined;
  const resumable = [...names].filter((one) => overlay.get('service', one) !== undefined || isJob(one));
  overlay.put('node', { ...node, status: withField(node.status, 'resumable', resumable) });
}

export function setDrained(overlay: Overlay, command: CommandOf<'node.drained'>): ApplyResult {
  const node = overlay.get('node', command.node);
  if (node?.metadata.resourceVersion !== command.resourceVersion) {
    return stale(`node "${command.node}" has changed`);
  }
  if (node.spec.drain?.forWitness === true && command.condition.status === 'True') {
    const witness = towardsWitness(overlay, node);
    if (witness === node) return stale(`node "${command.node}" is not empty`);
    overlay.put('node', witness);
    return { kind: 'done' };
  }
  const conditions = withConditions(node.status.conditions, [command.condition], overlay.time);
  overlay.put('node', { ...node, status: { ...node.status, conditions } });
  return { kind: 'done' };
}
