// Controller commands without their fence, which Control adds when it proposes them.

import type { CommandBody, NewReplica, PlannedOn } from '../../model/command.ts';
import type { JobControlCommand } from '../../model/jobs/job-commands.ts';
import type { Assignment, Service } from '../../model/objects.ts';
import type { StopCause } from '../../model/services/stop-cause.ts';
import { controlLimits } from './limits.ts';

type Unfenced<T> = T extends unknown ? Omit<T, 'fence'> : never;
type Of<Kind extends CommandBody['kind']> = Unfenced<Extract<CommandBody, { kind: Kind }>>;

export type CreateCommand = Of<'assignment.create'>;
type CreateSomeCommand = Of<'assignment.createSome'>;
export type StopCommand = Of<'assignment.stop'>;
type ReleaseCommand = Of<'assignment.release'>;
export type PreemptCommand = Of<'assignment.preempt'>;
export type ConditionsCommand = Of<'service.conditions'>;
export type NodeStateCommand = Of<'node.state'>;
export type EndLeasesCommand = Of<'node.endLeases'>;
export type DrainCommand = Of<'node.evict' | 'node.drained'>;

export type HookCommand = Of<'hook.give' | 'hook.lose'>;

export type RolloutCommand = Of<'rollout.promote' | 'rollout.revert' | 'rollout.fallback'>;

export type TickCommand = Of<'job.tick'>;

export type ControlCommand =
  | JobControlCommand
  | Of<'app.place'>
  | CreateCommand
  | CreateSomeCommand
  | StopCommand
  | ReleaseCommand
  | PreemptCommand
  | ConditionsCommand
  | NodeStateCommand
  | EndLeasesCommand
  | DrainCommand
  | RolloutCommand
  | HookCommand;

/** Creates a replica of the current revision of `service` on `node`. */
export function creation(service: Service, index: number, node: string): CreateCommand {
  return { kind: 'assignment.create', ...rolloutKey(service), index, node };
}

/** The plan of one service as it is proposed: consecutive creations share a log entry. */
export function batched(commands: readonly ControlCommand[]): readonly ControlCommand[] {
  const result: ControlCommand[] = [];
  let replicas: NewReplica[] | undefined;
  for (const command of commands) {
    if (
      command.kind !== 'assignment.create' ||
      (command.held ?? command.spreads ?? command.fallback) !== undefined
    ) {
      result.push(command);
      replicas = undefined;
      continue;
    }
    const { service, serviceUid, generation, revision, index, node, replaces } = command;
    if (replicas === undefined || replicas.length === controlLimits.controlBatchMax) {
      replicas = [];
      result.push({ kind: 'assignment.createSome', service, serviceUid, generation, revision, replicas });
    }
    replicas.push(replaces === undefined ? { index, node } : { index, node, replaces });
  }
  return result;
}

/** The version of `service` that a rollout command was planned against. */
export function rolloutKey({ metadata, status }: Service): PlannedOn {
  const { name, uid, generation } = metadata;
  return { service: name, serviceUid: uid, generation, revision: status.revision };
}

export function releasing({ metadata }: Assignment, service: Service): ReleaseCommand {
  return { kind: 'assignment.release', ...rolloutKey(service), assignmentId: metadata.name };
}

/** `service`: the service that had the assignment's service name at planning time. */
export function stopping(
  assignment: Assignment,
  service: Service | undefined,
  cause: StopCause,
): StopCommand {
  const { name, resourceVersion } = assignment.metadata;
  const generation = service?.metadata.generation ?? 0;
  return { kind: 'assignment.stop', assignmentId: name, resourceVersion, generation, cause };
}
