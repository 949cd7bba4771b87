// Polls the logs of replicas and of the proxy, and streams them to the leader.

import { hasSecrets } from '../../src/model/security/secret-output.ts';
import type { Lifecycle } from '../lifecycle.ts';
import type { AgentModule } from '../module.ts';
import { AccessLogs } from '../network/access-logs.ts';
import { LogStreams } from './streams.ts';

interface Needs {
  readonly onPolled: () => void;
}

interface LogModule extends Lifecycle {
  readonly accessLogs: AccessLogs;
}

export const logModule: AgentModule<Needs, LogModule> = (host, { onPolled }) => {
  const { on, send, session, supervisor, directory, logs, log } = host;
  const accessLogs = new AccessLogs(directory, log);
  const streams = new LogStreams({
    logs,
    accessLogOf: (service) => accessLogs.of(service),
    indexOf: (assignmentId) => supervisor().indexOf(assignmentId),
    isSecretFree: (assignmentId) => {
      const place = supervisor().placeOf(assignmentId);
      return place !== undefined && !hasSecrets(place.assigned.workload);
    },
    send,
    runsOf: (service, replica) => supervisor().runsOf(service, replica),
    canSend: () => session.canSend,
    isTolerant: () => session.capabilities.has('level2'),
  });
  on(['logs.open', 'logs.previous', 'logs.access', 'logs.credit', 'logs.close'], (message) =>
    streams.onMessage(message),
  );
  on(['logs.keep', 'logs.remove'], (message) => logs.pruneRuns(message));
  return {
    accessLogs,
    start() {
      logs.start(() => {
        streams.pump();
        onPolled();
      });
      accessLogs.start();
    },
    onSessionEnd: () => streams.clear(),
    close() {
      logs.stop();
      accessLogs.stop();
    },
  };
};
