// Asks an agent for the last output of a service, with its secrets masked.

import { assistantLimits } from '../../features/assistant/limits.ts';
import type { MaskedLog, MaskedLogRequest } from '../../protocol/agent/masked-logs.ts';
import type { Session } from './session.ts';

/** Resolves with undefined if the agent is too old, or does not respond. */
export type MaskedLogCall = (
  node: string,
  request: MaskedLogRequest,
) => Promise<readonly MaskedLog[] | undefined>;

export const maskedLogCall =
  (sessionOf: (node: string) => Pick<Session, 'capabilities' | 'calls'> | undefined): MaskedLogCall =>
  async (node, request) => {
    const session = sessionOf(node);
    if (session?.capabilities.has(request.withoutSecrets ? 'level4' : 'level3') !== true) return undefined;
    return (await session.calls.ask('logs.mask', request, { timeoutMs: assistantLimits.logMs }))?.logs;
  };
