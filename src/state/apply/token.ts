// Access tokens: what remains of one in the state, so that it can be listed and revoked. The token itself is never stored.

import { limits } from '../../lib/limits.ts';
import type { CommandResult } from '../../protocol/command.ts';
import type { Token } from '../../protocol/objects.ts';
import type { Overlay } from '../overlay.ts';
import { timestamp } from '../timestamp.ts';
import { type CommandOf, notFound, refused, unmetPrecondition } from './judge.ts';

export function createToken(overlay: Overlay, command: CommandOf<'token.create'>): CommandResult {
  const { name, role, ttlSeconds } = command;
  if (overlay.get('token', name) !== undefined) {
    return refused('CONFLICT', `There is a token "${name}": choose another name, or revoke that one first.`);
  }
  if (overlay.sizeBefore('token') >= limits.tokensMax) {
    const message = `There are ${limits.tokensMax} tokens: revoke those that nobody needs (orion token revoke).`;
    return refused('CONFLICT', message);
  }
  const token: Token = {
    kind: 'Token',
    metadata: overlay.metadata({ name, labels: {} }),
    spec: {
      role,
      ...(ttlSeconds !== undefined && { expiresAt: timestamp(overlay.timeMs + ttlSeconds * 1_000) }),
    },
    status: {},
  };
  overlay.put('token', token);
  return { kind: 'object', created: true, object: token };
}

export function deleteToken(overlay: Overlay, command: CommandOf<'token.delete'>): CommandResult {
  const existing = overlay.get('token', command.name);
  if (existing === undefined) return notFound('Token', command.name);
  const unmet = unmetPrecondition(command, existing);
  if (unmet !== undefined) return unmet;
  overlay.delete(existing);
  const ended = overlay.security.endedSessions(command.name);
  if (ended !== undefined) overlay.security.delete(ended);
  return { kind: 'deleted' };
}
