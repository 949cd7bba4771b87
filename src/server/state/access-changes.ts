// Says for the audit who has gained or lost access by a write. Its path does not, and a revoked token has no row to look up later.

import type { CommandBody } from '../../model/command.ts';
import { type Device, deviceIdOf, type NewDevice } from '../../model/security/logins.ts';
import { stateLimits } from './limits.ts';
import type { RowChange, View } from './view.ts';

/** `changes`: those of `command`, which `view` does not have yet. Undefined if it changes no access. */
export function describeAccessChange(
  view: Pick<View, 'level' | 'security'>,
  command: CommandBody,
  changes: readonly RowChange[],
): string | undefined {
  if (view.level < 6) return undefined;
  const parts = describeCommand(view, command);
  for (const { before, after } of changes) {
    if (before === undefined && after?.kind === 'Token')
      parts.push(`created token ${after.metadata.name} (${after.spec.role})`);
    if (after === undefined && before?.kind === 'Token')
      parts.push(`revoked token ${before.metadata.name} (${before.spec.role})`);
  }
  return parts.length === 0 ? undefined : parts.join(', ').slice(0, stateLimits.operationMessageCharsMax);
}

function describeCommand({ security }: Pick<View, 'security'>, command: CommandBody): string[] {
  if (command.kind === 'invitation.create') return [`invited ${command.name} (${command.role})`];
  if (command.kind === 'invite.create') return [`invited a machine (${command.invite.role})`];
  if (command.kind === 'invitation.use') {
    const { token, device } = command;
    const remembered = device === undefined ? [] : [`remembered ${nameOf(device, token.name)}`];
    return [`accepted the invitation of ${token.name}`, ...remembered];
  }
  if (command.kind === 'device.add') return [`remembered ${nameOf(command.device, command.token.name)}`];
  if (command.kind === 'phone.add')
    return [`logged in ${nameOf(command.phone, command.token.name)} by QR code`];
  if (command.kind === 'device.revoke') {
    const isIt = ({ id }: Device): boolean => id === command.id;
    const device = security.logins(command.token)?.devices.find(isIt);
    return device === undefined ? [] : [`revoked ${nameOf(device, command.token)}`];
  }
  if (command.kind === 'account.bind') return [`bound ${command.account.email} to an account`];
  return command.kind === 'account.unbind' ? [`unbound ${command.email} from its account`] : [];
}

const nameOf = ({ session, browser }: NewDevice, token: string): string =>
  `device ${deviceIdOf(session)} (${browser}) of ${token}`;
