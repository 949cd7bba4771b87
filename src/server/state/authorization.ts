// Denies the role `developer` what leads to root (privileged.ts), in a secure cluster.
// The check is in apply because the state may change between a check in the API and the entry. It examines the command
// (command-roles.ts) and what that changed (change-roles.ts), so that it covers every way to write.

import type { ApplyResult, CommandBody } from '../../model/command.ts';
import { renderReason } from '../../model/refusals/reason.ts';
import { inheritanceOf } from '../../model/security/privileges.ts';
import { featureRoles } from './apply/registry.ts';
import { refused } from './apply/validate.ts';
import { reasonForChange } from './change-roles.ts';
import { type CommandRoles, reasonForCommand } from './command-roles.ts';
import { coreRoles } from './core-roles.ts';
import { firstOf, isOwner, type Owner, Privileges } from './privileged.ts';
import { rowsOf } from './rows.ts';
import { same } from './same.ts';
import type { RowChange, View } from './view.ts';

const roles: CommandRoles<CommandBody> = { ...coreRoles, ...featureRoles };

/** Refuses a developer's command if it, or the `changes` that it would make to `view`, needs `admin`. */
export function refusalForDeveloper(
  view: View,
  command: CommandBody,
  changes: readonly RowChange[],
): ApplyResult | undefined {
  const privileges = Privileges.in(view);
  if (!privileges.isEnforced) return undefined;
  const reason =
    reasonForCommand(roles, command, privileges) ??
    firstOf(changes, (change) => reasonForChange(change, privileges));
  return reason === undefined ? undefined : refused('FORBIDDEN', reason);
}

/** Refuses, for every role, to give privileges to a developer's image: it may have been pushed under the name of a trusted one. */
export function refusalForImages(
  view: View,
  command: CommandBody,
  changes: readonly RowChange[],
): ApplyResult | undefined {
  // A revert returns to what was accepted before, and a refusal would leave the rollout stuck.
  if (command.kind === 'rollout.revert') return undefined;
  let privileges: Privileges | undefined;
  for (const { before, after } of changes) {
    if (!isOwner(after) || after.status.pushedImage?.byDeveloper !== true) continue;
    if (isOwner(before) && same(programOf(before), programOf(after))) continue;
    privileges ??= new Privileges(rowsOf(view), changes.map((change) => change.after).filter(isOwner));
    if (!privileges.isEnforced) return undefined;
    const privilege = privileges.ofSpec(after, inheritanceOf(after.metadata)?.mounts ?? []);
    if (privilege === undefined) continue;
    return refused('CONFLICT', [
      'image-by-developer',
      after.kind,
      after.metadata.name,
      privilege,
      String(after.spec.image),
    ]);
  }
  return undefined;
}

const programOf = ({ kind, spec, status }: Owner): unknown => (kind === 'Job' ? spec : status.revision);

/** Why a developer may neither change `owner` nor run commands in it. Undefined if they may. */
export function protectionOf(view: View, owner: Owner | undefined): string | undefined {
  const protection = Privileges.in(view).protectionOf(owner);
  return protection && renderReason(protection);
}
