// Asks an agent for the last output of a service, with its secrets masked.

import { type MaskedLog, type MaskedLogRequest, maskLogs } from '../../protocol/agent/masked-logs.ts';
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
    if (request.withoutSecrets && session?.capabilities.has('level4') !== true) return undefined;
    return (await session?.calls.ask(maskLogs, request))?.logs;
  };
