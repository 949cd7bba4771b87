// Logs: the output of a service, a replica, a job or a run.

import { span } from '../../../src/views/model/cells.ts';
import type { View } from '../../../src/views/model/view.ts';

export const logsView: View = {
  id: 'logs',
  title: 'Logs',
  aliases: ['log'],
  about: 'service',
  description: 'output of replicas: f pauses, w wraps, / filters, n and N search',
  body: ({ logs }) =>
    logs === undefined
      ? { kind: 'text', lines: [[span(' no logs are open', 'dim')]] }
      : { kind: 'log', session: logs },
};
