// Runs of `afterDeploy` and `onFailure`: each is in its service's status from the result of the rollout until
// its own result is known.
// H1. A revision completes once, and its row records that its failure was reported, so it requests each hook
//     once. A revert deploys nothing new, and requests no `afterDeploy`.
// H2. A run is assigned to one node. It is taken back only if that node reports that it never started it.
// H3. At most `stateLimits.hookRunsMax` runs are kept per service. One whose result is unknown is dropped
//     first.

import type { ApplyResult } from '../../../model/command.ts';
import type { Service } from '../../../model/objects.ts';
import type { RevisionRow } from '../../../model/records.ts';
import { hookEvent } from '../../../model/services/hook-events.ts';
import type { HookEnd, HookRun } from '../../../model/services/hooks.ts';
import { stateLimits } from '../limits.ts';
import type { Overlay } from '../overlay.ts';
import { recordEvent } from './event.ts';
import { type CommandOf, stale } from './validate.ts';

/** Puts `row`, whose result is new, and returns `service` with the hook run that this result requests. */
export function settleRevision(overlay: Overlay, service: Service, row: RevisionRow): Service {
  const hook = hookAfter(row);
  const actions = hook && service.spec.hooks?.[hook];
  overlay.putRevision(hook === 'onFailure' && actions !== undefined ? { ...row, isFailureTold: true } : row);
  if (hook === undefined || actions === undefined) return service;
  const { revision, message } = row;
  const id = `${service.metadata.uid}.${revision}.${hook}`;
  const run = { id, hook, revision, ...(hook === 'onFailure' && { reason: message ?? '' }), actions };
  return withRuns(service, [...evictIfFull(service.status.hooks ?? []), run]);
}

/** Returns the hook that a revision's result requests, each at most once (H1). */
function hookAfter({ result, reverts, isFailureTold }: RevisionRow): HookRun['hook'] | undefined {
  if (result === 'complete') return reverts === undefined ? 'afterDeploy' : undefined;
  return result === 'failed' && isFailureTold !== true ? 'onFailure' : undefined;
}

/** Frees a place for another run, preferably that of one whose result is unknown (H3). */
function evictIfFull(runs: readonly HookRun[]): readonly HookRun[] {
  if (runs.length < stateLimits.hookRunsMax) return runs;
  const last = runs.find(({ isUnknown }) => isUnknown === true) ?? runs[0];
  return runs.filter((run) => run !== last);
}

function withRuns(service: Service, runs: readonly HookRun[]): Service {
  const { hooks: _hooks, ...status } = service.status;
  return { ...service, status: { ...status, ...(runs.length > 0 && { hooks: [...runs] }) } };
}

/** H2: assigns the run to the replica that the leader chose. */
export function giveHook(overlay: Overlay, command: CommandOf<'hook.give'>): ApplyResult {
  const service = overlay.get('service', command.service);
  const run = service?.status.hooks?.find(({ id }) => id === command.run);
  const assignment = overlay.get('assignment', command.assignmentId);
  if (service === undefined || run === undefined || run.node !== undefined) {
    return stale(`the hook "${command.run}" has changed`);
  }
  if (assignment?.spec.serviceUid !== service.metadata.uid) {
    return stale(`assignment "${command.assignmentId}" has changed`);
  }
  const given = { ...run, node: assignment.spec.node, assignment: command.assignmentId };
  replaceRun(overlay, service, run, given);
  return { kind: 'done' };
}

const neverStarted: HookEnd = {
  kind: 'ended',
  hasPassed: false,
  words: 'it was not started before the node was down',
  output: '',
  seconds: 0,
};

/** Records the result of a run. A repeated report changes nothing. */
export function endHook(
  overlay: Overlay,
  { service: name, run: id, node, end }: CommandOf<'hook.end'>,
): ApplyResult {
  const service = overlay.get('service', name);
  const run = service?.status.hooks?.find((one) => one.id === id);
  if (service === undefined || run === undefined || run.node !== node) return { kind: 'done' };
  const { hook, revision, reason, actions } = run;
  const isWaiting = end.kind === 'notStarted' && run.isUnknown !== true;
  const known = end.kind === 'notStarted' && !isWaiting ? neverStarted : end;
  const event = hookEvent(service.metadata, { hook, subject: `revision ${revision}`, node }, known);
  if (event !== undefined) recordEvent(overlay, event);
  const waiting = { id, hook, revision, ...(reason !== undefined && { reason }), actions };
  replaceRun(overlay, service, run, isWaiting ? waiting : undefined);
  return { kind: 'done' };
}

/** The node is down, and may have lost the result of the run. */
export function loseHook(overlay: Overlay, command: CommandOf<'hook.lose'>): ApplyResult {
  const service = overlay.get('service', command.service);
  const run = service?.status.hooks?.find(({ id }) => id === command.run);
  const { node } = command;
  if (service === undefined || run?.node !== node || run.isUnknown === true) {
    return stale(`the hook "${command.run}" has changed`);
  }
  const about = { hook: run.hook, subject: `revision ${run.revision}`, node };
  const event = hookEvent(service.metadata, about, { kind: 'unknown', words: 'the node is down' });
  if (event !== undefined) recordEvent(overlay, event);
  const nodeExists = overlay.get('node', node) !== undefined;
  replaceRun(overlay, service, run, nodeExists ? { ...run, isUnknown: true } : undefined);
  return { kind: 'done' };
}

/** `after`: undefined removes the run. */
function replaceRun(overlay: Overlay, service: Service, before: HookRun, after: HookRun | undefined): void {
  const runs = (service.status.hooks ?? []).flatMap((run) => (run === before ? (after ?? []) : run));
  overlay.put('service', withRuns(service, runs));
}
