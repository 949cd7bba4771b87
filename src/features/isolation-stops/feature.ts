// Isolation stops: records the reports of agents that have stopped replicas for their lease (agent/replicas/isolation-reports.ts).

import { isOrionError, passingCodes } from '../../lib/errors.ts';
import type { Feature } from '../../server/feature.ts';

export const isolationStopFeature = {
  start: ({ agents, propose, logError }) => {
    const recording = new Set<string>();
    agents.onReport('isolation', (node, { id, services }, session) => {
      if (recording.has(node)) return;
      const { term } = session;
      recording.add(node);
      void propose(term, { kind: 'node.isolated', fence: { term }, node, id, services })
        .then(({ result }) => result.kind === 'done' && agents.send(node, { type: 'isolation.recorded', id }))
        .catch((error: unknown) => {
          if (!isOrionError(error, ...passingCodes)) logError('failed to record an isolation stop')(error);
        })
        .finally(() => recording.delete(node));
    });
    return { controllers: [] };
  },
} satisfies Feature;
