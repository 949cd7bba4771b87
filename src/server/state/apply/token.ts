// The records of access tokens, so that they can be listed and revoked. The token itself is never stored.

import type { ApplyResult } from '../../../model/command.ts';
import type { Token } from '../../../model/objects.ts';
import type { MemberNames } from '../../../model/records.ts';
import { machineLabel, tokensOfMachine } from '../../../model/security/machine-tokens.ts';
import type { SecretRecord } from '../../../model/security/security.ts';
import { stateLimits } from '../limits.ts';
import type { Overlay } from '../overlay.ts';
import { timestamp } from '../timestamp.ts';
import { type CommandOf, notFound, refused, unmetPrecondition } from './validate.ts';

export function createToken(
  overlay: Overlay,
  command: CommandOf<'token.create'>,
  given: Token['metadata']['labels'] = {},
): ApplyResult {
  const { name, role, limits, ttlSeconds, machine } = command;
  if (overlay.get('token', name) !== undefined) return refused('CONFLICT', ['token-exists', name]);
  if (overlay.sizeBefore('token') >= stateLimits.tokensMax)
    return refused('CONFLICT', ['too-many-tokens', stateLimits.tokensMax]);
  const labels = machine !== undefined ? { [machineLabel]: machine } : given;
  const token: Token = {
    kind: 'Token',
    metadata: overlay.metadata({ name, labels }),
    spec: {
      role,
      ...limits,
      ...(ttlSeconds !== undefined && { expiresAt: timestamp(overlay.timeMs + ttlSeconds * 1_000) }),
    },
    status: {},
  };
  overlay.put('token', token);
  return { kind: 'object', created: true, object: token };
}

export function deleteToken(overlay: Overlay, command: CommandOf<'token.delete'>): ApplyResult {
  const existing = overlay.get('token', command.name);
  if (existing === undefined) return notFound('Token', command.name);
  const unmet = unmetPrecondition(command, existing);
  if (unmet !== undefined) return unmet;
  revokeToken(overlay, existing);
  return { kind: 'deleted' };
}

export function revokeToken(overlay: Overlay, token: Token): void {
  overlay.delete(token);
  const ended = overlay.security.endedSessions(token.metadata.name);
  if (ended !== undefined) overlay.security.delete(ended);
  forgetLogins(overlay, token);
}

/** Revokes the devices and the invitation of a token. */
export function forgetLogins({ security }: Overlay, token: Token): void {
  const logins = security.logins(token.metadata.name);
  if (logins !== undefined) security.delete(logins);
}

/** Tokens that are older than `secret`. None are known for a secret from before level 3. */
export const tokensBefore = (overlay: Overlay, secret: SecretRecord | undefined): readonly Token[] =>
  overlay.tokens().filter(({ metadata }) => Number(metadata.resourceVersion) < (secret?.index ?? 0));

export function revokeMachineTokens(overlay: Overlay, machine: string): void {
  for (const token of tokensOfMachine(overlay.tokens(), machine)) revokeToken(overlay, token);
}

/**
 * Runs in the entry of a membership change that a caller requested. It is not tied to the removal of a peer's
 * credentials, because that also happens to all lost peers after a restore or recovery, when their tokens may
 * be the only ones that the administrator has.
 */
export function revokeTokensOfRemoved(
  overlay: Overlay,
  { before, after }: { readonly before: MemberNames; readonly after: MemberNames },
): void {
  const remaining = new Set([...after.voters, ...after.learners]);
  for (const name of [...before.voters, ...before.learners]) {
    if (!remaining.has(name)) revokeMachineTokens(overlay, name);
  }
}
