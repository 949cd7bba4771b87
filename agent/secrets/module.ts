// Serves the leader's requests for the last output of a service, with its secrets masked.

import { maskLogs } from '../../src/protocol/agent/masked-logs.ts';
import type { AgentModule } from '../module.ts';
import { MaskedLogs } from './masked-logs.ts';

export const maskedLogModule: AgentModule<void, MaskedLogs> = ({ serve, assigned, logs, masking }) => {
  const maskedLogs = new MaskedLogs({
    assigned,
    lastLines: (assignmentId, count) => logs.get(assignmentId)?.last(count) ?? [],
    masking,
  });
  serve(maskLogs, async (request) => ({ logs: await maskedLogs.read(request) }));
  return maskedLogs;
};
