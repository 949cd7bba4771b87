// Helpers for all commands: refusals, and HTTP preconditions.

import type { ErrorCode, Issue } from '../../../lib/errors.ts';
import type { CommandBody, CommandResult, PlannedOn } from '../../../model/command.ts';
import type { Service } from '../../../model/objects.ts';
import type { Preconditions } from '../../../model/preconditions.ts';
import type { Overlay } from '../overlay.ts';
import type { ObjectRow } from '../row.ts';

export type CommandOf<Kind extends CommandBody['kind']> = Extract<CommandBody, { kind: Kind }>;

/** A refusal discards everything that the command wrote. To reword a released `message`, see released-wording.ts. */
export function refused(
  code: ErrorCode,
  message: string,
  issues: readonly Issue[] = [],
): Extract<CommandResult, { kind: 'refused' }> {
  return { kind: 'refused', code, message, issues };
}

/** Refuses a command that was planned against an outdated state. */
export function stale(message: string): CommandResult {
  return refused('STALE', `${message}: plan again`);
}

/** The service that a controller planned for; undefined if it has changed since. */
export function plannedService(overlay: Overlay, planned: PlannedOn): Service | undefined {
  const service = overlay.get('service', planned.service);
  const isSame =
    service?.metadata.uid === planned.serviceUid &&
    service.metadata.generation === planned.generation &&
    service.status.revision === planned.revision;
  return isSame ? service : undefined;
}

export function notFound(kind: ObjectRow['kind'], name: string): CommandResult {
  return refused('NOT_FOUND', `There is no ${kind} "${name}".`);
}

/**
 * Undefined if `existing` meets the preconditions of `command`. An absent object meets only `If-None-Match:
 * *`.
 */
export function unmetPrecondition(
  command: Preconditions,
  existing: ObjectRow | undefined,
): CommandResult | undefined {
  if (command.ifNoneMatch === true && existing !== undefined) {
    return refused('PRECONDITION_FAILED', 'It exists already, and If-None-Match asks that it does not.');
  }
  if (command.ifMatch === undefined) return undefined;
  if (existing === undefined) {
    return refused('PRECONDITION_FAILED', 'It does not exist, and If-Match asks that it does.');
  }
  const { resourceVersion } = existing.metadata;
  if (command.ifMatch === '*' || command.ifMatch === resourceVersion) return undefined;
  return refused('PRECONDITION_FAILED', `Its resourceVersion is ${resourceVersion}, not ${command.ifMatch}.`);
}
