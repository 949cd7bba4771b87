// The commands of controllers, without their fence: Control adds it when it sends them.

import type { CommandBody } from '../protocol/command.ts';
import type { JobControlCommand } from '../protocol/job-commands.ts';
import type { Assignment, Service } from '../protocol/objects.ts';

type Unfenced<T> = T extends unknown ? Omit<T, 'fence'> : never;
type Of<Kind extends CommandBody['kind']> = Unfenced<Extract<CommandBody, { kind: Kind }>>;

export type CreateCommand = Of<'assignment.create'>;
export type StopCommand = Of<'assignment.stop'>;
export type PreemptCommand = Of<'assignment.preempt'>;
export type ConditionsCommand = Of<'service.conditions'>;
export type NodeStateCommand = Of<'node.state'>;
export type DrainCommand = Of<'node.evict' | 'node.drained'>;

export type HookCommand = Of<'hook.give' | 'hook.lose'>;

export type RolloutCommand = Of<'rollout.promote' | 'rollout.revert'>;

export type TickCommand = Of<'job.tick'>;

export type ControlCommand =
  | JobControlCommand
  | CreateCommand
  | StopCommand
  | PreemptCommand
  | ConditionsCommand
  | NodeStateCommand
  | DrainCommand
  | RolloutCommand
  | HookCommand;

/** A replica of the current revision of `service` for `node`. */
export function creation(service: Service, index: number, node: string): CreateCommand {
  return { kind: 'assignment.create', ...rolloutKey(service), index, node };
}

/** What a command about the rollout of `service` was planned on. */
export function rolloutKey({
  metadata,
  status,
}: Service): Pick<CreateCommand, 'service' | 'serviceUid' | 'generation' | 'revision'> {
  const { name, uid, generation } = metadata;
  return { service: name, serviceUid: uid, generation, revision: status.revision };
}

/** `service`: the one of the assignment's service name, as it was planned on. */
export function stopping(assignment: Assignment, service: Service | undefined): StopCommand {
  const { name, resourceVersion } = assignment.metadata;
  const generation = service?.metadata.generation ?? 0;
  return { kind: 'assignment.stop', assignmentId: name, resourceVersion, generation };
}
