// Nodes: registered by their agents' sessions, marked alive or down by the leader, deleted by users.
// N1. Nothing is live on a node that is down: replicas that should run there are lost, and those that should
//     stop are removed.
// N2. A replica that has exited permanently stays as reported, whatever happens to its node: it is not run a
//     second time.
// N3. A lost replica that still runs returns by the rules of returning.ts; otherwise it is dropped, and its agent stops it.
// N4. A lost replica that runs at most once outlives its node's row, and stays when its node
//     returns without it, because a replacement would run it again. Its agent is asked to stop it, and
//     reports how it ended.
// N5. A node's cordon, drain and labels (maintenance.ts) survive a new registration, and a witness stays one.
// N6. A node's architecture is its label `arch`, unless its agent or an operator sets another value.
// N7. A replica that should stop is removed if the node registers without it. But its agent may be starting
//     it, so it stays until the agent reports (A3 of assignment.ts).
// N8. A lost replica never returns on a node that its app has left.
// N9. An unreachable node loses only the replicas that may run twice. Like a node that is down, it returns by registering.
// N10. A node that is removed while it is not down loses its credentials and its session at once. If it has replicas or volumes, its
//     row stays until it is down and has no open leases, so that nothing replaces a replica that may still run.

import { unreachable } from '../../../lib/assert.ts';
import { listsCapability } from '../../../model/capabilities.ts';
import type { ApplyResult } from '../../../model/command.ts';
import { type ConditionUpdate, restated } from '../../../model/conditions.ts';
import { isAttempt } from '../../../model/jobs/jobs.ts';
import { lanLevel } from '../../../model/network/lan.ts';
import { firewallFieldOf } from '../../../model/network/restrictions.ts';
import type { Assignment, Node, NodeState, Volume } from '../../../model/objects.ts';
import { hasAppLeft } from '../../../model/scheduling/app.ts';
import type { MachineFacts } from '../../../model/scheduling/machine-facts.ts';
import { failsOverEarly, isUnreachable, unreachableReason } from '../../../model/services/early-failover.ts';
import { type OpenLease, openLeaseOf } from '../../../model/services/leases.ts';
import { isEnded, isInterrupted, isTrial, isUnknown } from '../../../model/services/replica.ts';
import { takenOverReason } from '../../../model/taken-over.ts';
import { adoptedLabel } from '../../../model/volumes/conversion.ts';
import { withConditions } from '../conditions.ts';
import type { Overlay } from '../overlay.ts';
import { withField } from '../with-field.ts';
import { mayRunAgain } from './assignment-stop.ts';
import { bindAssumed } from './binding.ts';
import { recordEvent } from './event.ts';
import { dismissFormerPeer } from './former-peers.ts';
import { marksOfNode } from './isolation.ts';
import { loseAttempt, resumeAttempt } from './job-attempt.ts';
import { maybeRecordWriter } from './later-writers.ts';
import { isWanted, readmit, returnApps } from './returning.ts';
import { expelMachine } from './security.ts';
import { withdrawn } from './succession.ts';
import { defaultTrustOf } from './trust.ts';
import { type CommandOf, notFound, refused, stale, unmetPrecondition } from './validate.ts';

export function registerNode(overlay: Overlay, command: CommandOf<'node.register'>): ApplyResult {
  const { node: name, address, capacity, capabilities, facts } = command;
  const labels = facts === undefined ? command.labels : { arch: facts.arch, ...command.labels }; // N6
  const existing = overlay.get('node', name);
  if (existing?.status.removing === true) return refused('CONFLICT', ['node-being-removed', name]); // N10
  const conditions = withConditions(
    existing?.status.conditions ?? [],
    [readyCondition('ready', 'SessionOpened')],
    overlay.time,
  );
  // The proxy keeps running without its agent, which reports any changes.
  const proxy = listsCapability(capabilities, 'level2') ? existing?.status.proxy : undefined;
  const isInvited = overlay.security.credential('peer', name)?.isWitness === true;
  const kept = existing?.spec ?? (isInvited && { witness: true as const });
  const spec: Node['spec'] = { schedulable: true, ...kept }; // N5
  const allLabels = { ...labels, ...spec.labels };
  const wasLost = existing !== undefined && (existing.status.state === 'down' || isUnreachable(existing));
  const returnedAt = wasLost ? overlay.time : existing?.status.returnedAt;
  const defaultTrust = existing === undefined ? defaultTrustOf(overlay, name) : existing.status.defaultTrust;
  const reportsPaths = listsCapability(capabilities, 'level4');
  const node: Node = {
    kind: 'Node',
    metadata: existing
      ? { ...existing.metadata, labels: allLabels }
      : overlay.metadata({ name, labels: allLabels }),
    spec,
    status: {
      state: 'ready',
      address,
      capacity: { ...capacity, ...(facts !== undefined && facts.gpus.length > 0 && { gpus: facts.gpus }) },
      allocated: existing?.status.allocated ?? { cpu: 0, memory: 0 },
      runtimes: [...command.runtimes],
      ...(facts !== undefined && statusOfMachine(facts)),
      ...(facts?.sync !== undefined && { sync: facts.sync }), // Whole at every level, as the previous release stores it.
      ...(facts?.engineProblem !== undefined && { engineProblem: facts.engineProblem }),
      ...(facts?.isolationProblem !== undefined && { isolationProblem: facts.isolationProblem }),
      ...marksOfNode(overlay, capabilities),
      ...(facts?.devices !== undefined && { devices: facts.devices }),
      ...(facts?.lans !== undefined && overlay.level >= lanLevel && { lans: facts.lans }),
      ...(reportsPaths && { paths: existing?.status.paths ?? [] }),
      ...(facts?.lacks !== undefined && { lacks: facts.lacks }),
      ...(facts?.git !== undefined && { git: facts.git }),
      ...(capabilities !== undefined && { capabilities: [...capabilities] }),
      labels,
      ...(proxy !== undefined && { proxy }),
      ...(existing?.status.engineNetworks !== undefined && {
        engineNetworks: existing.status.engineNetworks,
      }),
      ...(defaultTrust !== undefined && { defaultTrust }),
      ...(returnedAt !== undefined && { returnedAt }),
      ...(existing?.status.leases !== undefined && { leases: existing.status.leases }),
      ...(existing?.status.isolations !== undefined && { isolations: existing.status.isolations }),
      ...(existing?.status.leftData !== undefined && { leftData: existing.status.leftData }),
      ...(existing?.status.leftUpdates !== undefined && { leftUpdates: existing.status.leftUpdates }),
      ...(existing?.status.places !== undefined && { places: existing.status.places }),
      ...(existing?.status.files !== undefined && { files: existing.status.files }),
      ...(existing?.status.resumable !== undefined && { resumable: existing.status.resumable }),
      ...(existing?.status.deletedVolumes !== undefined && {
        deletedVolumes: existing.status.deletedVolumes,
      }),
      conditions,
    },
  };
  overlay.put('node', node);
  const running = new Set(command.running);
  returnApps(overlay, name, running);
  for (const assignment of overlay.assignmentsOfNode(name)) {
    const stillRuns = running.has(assignment.metadata.name);
    if (isAttempt(assignment)) resumeAttempt(overlay, assignment, stillRuns);
    else if (assignment.status.state === 'lost') {
      const hasLeft = hasAppLeft(overlay.get('service', assignment.spec.service), name); // N8
      if (stillRuns && !hasLeft) readmit(overlay, assignment); // N3
      else if (isUnknown(assignment) && isWanted(overlay, assignment)) {
        const event = stillRuns ? 'returned after its app had left' : 'returned without it';
        const { spec, ...rest } = withoutOutcome(assignment, event);
        overlay.put('assignment', { ...rest, spec: { ...spec, evicted: true } }); // N4
      } else overlay.delete(assignment);
    } else if (assignment.spec.desired === 'stopped' && !stillRuns) {
      if (mayRunAgain(assignment)) overlay.put('assignment', withSequenceReset(assignment)); // N7
      else overlay.delete(assignment);
    }
  }
  return { kind: 'object', created: existing === undefined, object: node };
}

const statusOfMachine = ({
  arch,
  disks,
  runtimes,
}: MachineFacts): Pick<Node['status'], 'arch' | 'disks' | 'runtimeVersions'> => ({
  arch,
  runtimeVersions: runtimes,
  ...(disks.length > 0 && { disks }),
});

const withSequenceReset = (assignment: Assignment): Assignment => ({
  ...assignment,
  status: { ...assignment.status, sequence: 0 },
});

export function setNodeState(overlay: Overlay, command: CommandOf<'node.state'>): ApplyResult {
  const { state, reason } = command;
  const node = overlay.get('node', command.node);
  if (node?.metadata.resourceVersion !== command.resourceVersion) {
    return stale(`node "${command.node}" has changed`);
  }
  if (node.status.state === 'down' && state !== 'down') {
    return stale(`node "${command.node}" is down, and comes back by registering`);
  }
  if (node.status.removing === true && state === 'ready') return stale(`node "${command.node}" was removed`);
  const conditions = withConditions(node.status.conditions, [readyCondition(state, reason)], overlay.time);
  const leases = state === 'down' ? leasesOnceDown(overlay, node) : (node.status.leases ?? []);
  overlay.put('node', {
    ...node,
    status: { ...withField(node.status, 'leases', leases), state, conditions },
  });
  if (state === 'down') for (const row of overlay.assignmentsOfNode(command.node)) lose(overlay, row);
  if (state === 'down' && node.status.removing === true && leases.length === 0) deleteRow(overlay, node); // N10
  return { kind: 'done' };
}

function leasesOnceDown(overlay: Overlay, node: Node): OpenLease[] {
  const opened = overlay
    .assignmentsOfNode(node.metadata.name)
    .flatMap((one) => openLeaseOf(one, node, overlay.index) ?? []);
  return [...(node.status.leases ?? []), ...opened];
}

export function endLeases(overlay: Overlay, command: CommandOf<'node.endLeases'>): ApplyResult {
  const node = overlay.get('node', command.node);
  if (node?.status.leases === undefined) return stale(`node "${command.node}" has no open leases`);
  const leases = node.status.leases.filter(
    (one) => !command.leases.some(({ replica, since }) => replica === one.replica && since === one.since),
  );
  if (leases.length === 0 && node.status.state === 'down' && node.status.removing === true)
    deleteRow(overlay, node); // N10
  else overlay.put('node', { ...node, status: withField(node.status, 'leases', leases) });
  return { kind: 'done' };
}

/** Makes a node `unknown`. It loses only the replicas that may run twice (N9). */
export function setUnreachable(overlay: Overlay, command: CommandOf<'node.unreachable'>): ApplyResult {
  const result = setNodeState(overlay, {
    ...command,
    kind: 'node.state',
    state: 'unknown',
    reason: unreachableReason,
  });
  if (result.kind === 'refused') return result;
  for (const row of overlay.assignmentsOfNode(command.node)) {
    if (failsOverEarly(row, overlay.get('service', row.spec.service))) lose(overlay, row);
  }
  return result;
}

export function lose(overlay: Overlay, assignment: Assignment): void {
  if (isTrial(assignment)) return overlay.delete(assignment); // T2 of trials.ts
  if (!isEnded(assignment)) bindAssumed(overlay, assignment);
  if (isAttempt(assignment)) return loseAttempt(overlay, assignment);
  maybeRecordWriter(overlay, assignment, true);
  if (assignment.spec.desired === 'stopped') return overlay.delete(assignment); // N1
  if (isEnded(assignment) && !isInterrupted(assignment)) return; // N2
  const { pid: _pid, ready: _ready, readySince: _readySince, ...status } = assignment.status;
  const alone = withdrawn(overlay, assignment);
  overlay.put('assignment', { ...alone, status: { ...status, state: 'lost', reason: 'NODE_DOWN' } });
}

export function deleteNode(overlay: Overlay, command: CommandOf<'node.delete'>): ApplyResult {
  const node = overlay.get('node', command.name);
  if (node === undefined) {
    const isFormerPeer = dismissFormerPeer(overlay, command.name, { isRemoved: true });
    // Its agent may have joined but never connected.
    return expelMachine(overlay, 'agent', command.name) || isFormerPeer
      ? { kind: 'deleted' }
      : notFound('Node', command.name);
  }
  const unmet = unmetPrecondition(command, node);
  if (unmet !== undefined) return unmet;
  const isDown = node.status.state === 'down';
  if (!isDown && command.force !== true)
    return refused('CONFLICT', ['node-not-down', command.name, node.status.state, overlay.level]);
  const volumes = overlay
    .volumes()
    .filter(({ status }) => status.phase === 'ready' && status.node === command.name);
  if (volumes.length > 0 && command.force !== true)
    return refused('CONFLICT', ['node-has-volumes', command.name, ...namesOf(volumes)]);
  expelMachine(overlay, 'agent', command.name);
  dismissFormerPeer(overlay, command.name, { isRemoved: true });
  const isIdle = volumes.length + overlay.assignmentsOfNode(command.name).length === 0;
  if ((isDown || isIdle) && node.status.leases === undefined) deleteRow(overlay, node);
  else if (isDown) overlay.put('node', { ...node, status: { ...node.status, removing: true } }); // N10
  else beginRemoval(overlay, node, volumes);
  return { kind: 'deleted' };
}

/** Keeps the row of a removed node until it is down, so that nothing replaces its replicas early (N10). */
function beginRemoval(overlay: Overlay, node: Node, volumes: readonly Volume[]): void {
  const { kind, metadata, status } = node;
  if (status.removing === true) return;
  const updates = status.state === 'ready' ? [readyCondition('unknown', 'Removed')] : [];
  const conditions = withConditions(status.conditions, updates, overlay.time);
  overlay.put('node', { ...node, status: { ...status, state: 'unknown', removing: true, conditions } });
  const names = `the volume${volumes.length > 1 ? 's' : ''} ${namesOf(volumes).join(', ')}`;
  const data = volumes.length === 0 ? '' : `, and still has the files of ${names}`;
  recordEvent(overlay, {
    regarding: { kind, name: metadata.name, uid: metadata.uid },
    type: 'Warning',
    reason: 'NodeRemoved',
    message: `it was removed by force: its machine may still run its replicas${data}`,
    source: 'node',
  });
}

/** The ports of the apps that were adopted there stay as restricted as they were (W2 of src/model/network/restrictions.ts). */
function keepFirewall(overlay: Overlay, { metadata, status }: Node): void {
  for (const service of overlay.services()) {
    const homeFirewall = status.proxy?.[firewallFieldOf(service)];
    const { homeFirewall: before, ...rest } = service.status;
    if (service.metadata.labels[adoptedLabel] !== metadata.name || (before ?? homeFirewall) === undefined)
      continue;
    const isGuarded = status.proxy?.guarded?.includes(service.metadata.name) === true;
    overlay.put('service', {
      ...service,
      status: { ...rest, ...(homeFirewall && !isGuarded && { homeFirewall }) },
    });
  }
}

function deleteRow(overlay: Overlay, node: Node): void {
  overlay.delete(node);
  keepFirewall(overlay, node);
  for (const assignment of overlay.assignmentsOfNode(node.metadata.name)) {
    if (assignment.status.state !== 'lost') continue;
    if (isAttempt(assignment) || !isUnknown(assignment)) overlay.delete(assignment);
    else overlay.put('assignment', withoutOutcome(assignment, 'was deleted')); // N4
  }
}

const namesOf = (volumes: readonly Volume[]): readonly string[] =>
  volumes.slice(0, 10).map(({ metadata }) => metadata.name);

/** `event`: what happened to its node. */
function withoutOutcome(assignment: Assignment, event: string): Assignment {
  const { spec, status } = assignment;
  const message = `its node ${spec.node} ${event}, and nothing tells how it ended; \`orion restart ${spec.service}\` runs it again`;
  return { ...assignment, status: { ...status, state: 'failed', reason: 'EXIT_UNKNOWN', message } };
}

function readyCondition(state: NodeState, reason: string): ConditionUpdate {
  switch (state) {
    case 'ready':
      return restated({ type: 'Ready', status: 'True', reason, message: 'its agent has a session' });
    case 'unknown':
      return restated({
        type: 'Ready',
        status: 'Unknown',
        reason,
        message: 'its agent has not been heard lately',
      });
    case 'down':
      return restated({
        type: 'Ready',
        status: 'False',
        reason,
        message:
          reason === takenOverReason
            ? 'a user has confirmed in a takeover that it is off'
            : 'its agent has not been heard for so long that its replicas run elsewhere',
      });
    default:
      return unreachable(state);
  }
}
