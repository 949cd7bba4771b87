// Helpers for all commands: refusals, and HTTP preconditions.

import type { ErrorCode, Issue } from '../../../lib/errors.ts';
import type { ApplyResult, CommandBody, PlannedOn, Refusal } from '../../../model/command.ts';
import type { Service } from '../../../model/objects.ts';
import type { Preconditions } from '../../../model/preconditions.ts';
import type { Reason } from '../../../model/refusals/reason.ts';
import type { Overlay } from '../overlay.ts';
import type { ObjectRow } from '../row.ts';

export type CommandOf<Kind extends CommandBody['kind']> = Extract<CommandBody, { kind: Kind }>;

/** A refusal discards everything that the command wrote. The tables in src/model/refusals/ and the features' schemas word its reason. */
export const refused = (code: ErrorCode, reason: Reason, issues: readonly Issue[] = []): Refusal => ({
  kind: 'refused',
  code,
  reason,
  issues,
});

/**
 * Refuses a command that was planned against an outdated state. A controller's command has no operation, so nothing stores its
 * refusal, and a plain text is enough.
 */
export function stale(cause: Reason | string): Refusal {
  return refused('STALE', ['stale', typeof cause === 'string' ? ['detail', cause] : cause]);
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

export function notFound(kind: ObjectRow['kind'], name: string): ApplyResult {
  return refused('NOT_FOUND', ['not-found', kind, name]);
}

/** Refuses the deletion of an object that has `users`, and names some of each kind. */
export function refusedInUse(
  { kind, metadata }: ObjectRow,
  users: readonly ObjectRow[],
): Refusal | undefined {
  if (users.length === 0) return undefined;
  const listKind = (userKind: string): Reason => {
    const names = users.filter((user) => user.kind === userKind).map((user) => user.metadata.name);
    return ['objects', userKind, names.length, ...names.slice(0, 10)];
  };
  const kinds = [...new Set(users.map((user) => user.kind))];
  return refused('CONFLICT', ['in-use', kind, metadata.name, ...kinds.map(listKind)]);
}

/**
 * Undefined if `existing` meets the preconditions of `command`. An absent object meets only `If-None-Match:
 * *`.
 */
export function unmetPrecondition(
  command: Preconditions,
  existing: ObjectRow | undefined,
): ApplyResult | undefined {
  if (command.ifNoneMatch === true && existing !== undefined)
    return refused('PRECONDITION_FAILED', ['exists-already']);
  if (command.ifMatch === undefined) return undefined;
  if (existing === undefined) return refused('PRECONDITION_FAILED', ['does-not-exist']);
  const { resourceVersion } = existing.metadata;
  if (command.ifMatch === '*' || command.ifMatch === resourceVersion) return undefined;
  return refused('PRECONDITION_FAILED', ['other-version', resourceVersion, command.ifMatch]);
}
