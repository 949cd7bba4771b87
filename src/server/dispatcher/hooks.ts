// The leader's side of hooks: sends runs to agents, and records their results in the state or as events.
// G1. A run is sent when it is assigned, and again on each connection until its result is in the state, so
//     neither side tracks what the other has received.

import { backoffMs } from '../../lib/backoff.ts';
import { messageOf } from '../../lib/errors.ts';
import { sleep } from '../../lib/until.ts';
import type { CommandBody } from '../../model/command.ts';
import type { Event, Service } from '../../model/objects.ts';
import { hookEvent } from '../../model/services/hook-events.ts';
import type { HookRun } from '../../model/services/hooks.ts';
import type { AgentDown, AgentUp } from '../../protocol/agent/agent.ts';
import type { RowChange, View } from '../state/view.ts';
import type { ReportingHost } from './proxy-reports.ts';

export type RunMessage = Extract<AgentDown, { type: 'hook.run' }>;
type EndMessage = Extract<AgentUp, { type: 'hook.end' }>;
type CommandOfEnd = Extract<CommandBody, { kind: 'hook.end' }>;

/** Every run that is assigned to `node`. */
export function hooksOfNode(node: string, view: Pick<View, 'services'>): readonly RunMessage[] {
  const messages: RunMessage[] = [];
  for (const service of view.services.values()) {
    for (const run of service.status.hooks ?? none)
      if (run.node === node) messages.push(asking(service, run));
  }
  return messages;
}

const none: readonly HookRun[] = [];

/** Runs that an entry assigned to nodes. */
export function newHooks(
  changes: readonly RowChange[],
): readonly { readonly node: string; readonly message: RunMessage }[] {
  return changes.flatMap(({ before, after }) => {
    if (after?.kind !== 'Service' || after.status.hooks === undefined) return [];
    const known = before?.kind === 'Service' ? (before.status.hooks ?? []) : [];
    return after.status.hooks.flatMap((run) => {
      const { id, node } = run;
      if (node === undefined || known.some((one) => one.id === id && one.node === node)) return [];
      return [{ node, message: asking(after, run) }];
    });
  });
}

function asking({ metadata }: Service, { node: _node, assignment = '', ...run }: HookRun): RunMessage {
  return { type: 'hook.run', service: metadata.name, assignmentId: assignment, run };
}

/** The event for `beforeStart`; undefined if the replica has left this node. */
export function startEvent(
  node: string,
  { assignmentId, end }: EndMessage,
  view: Pick<View, 'assignments'>,
): Event['spec'] | undefined {
  const spec = view.assignments.get(assignmentId)?.spec;
  if (spec?.node !== node) return undefined;
  const service = { name: spec.service, uid: spec.serviceUid };
  return hookEvent(service, { hook: 'beforeStart', subject: `replica ${spec.index}`, node }, end);
}

const retryMs = { baseMs: 100, maxMs: 5_000 };

/** Commits the result of a run, retrying for as long as the session is open. */
export async function reportHook(
  session: { readonly term: number; readonly isClosed: boolean },
  { node, service, run, end }: Omit<CommandOfEnd, 'kind' | 'fence'>,
  { controlPlane, clock, log }: ReportingHost,
): Promise<void> {
  const { term } = session;
  const open = controlPlane.view.services.get(service)?.status.hooks ?? none;
  if (!open.some(({ id, node: holder }) => id === run && holder === node)) return; // Already recorded, or not a run of this node.
  const command = { kind: 'hook.end', fence: { term }, service, run, node, end } as const;
  for (let attempt = 0; !session.isClosed; attempt += 1) {
    try {
      await controlPlane.proposeAsLeader(term, command);
      return;
    } catch (error) {
      log({ node, run, error: messageOf(error) }, 'failed to record the result of a hook; will retry');
      await sleep(backoffMs(attempt, 0, retryMs), { clock });
    }
  }
}
