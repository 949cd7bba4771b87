// Opens the tunnels that the leader requests to replicas and to the model gateway.

import type { Socket } from 'node:net';
import type { AgentModule } from '../module.ts';
import type { Pausing } from '../volumes/pausing/pausing.ts';
import { Tunnels } from './tunnels.ts';

interface Needs {
  readonly pausing: Pausing;
  readonly openGateway: () => Promise<Socket>;
}

export const tunnelModule: AgentModule<Needs, Tunnels> = (host, { pausing, openGateway }) => {
  const { on, supervisor, peers, credentials } = host;
  const tunnels = new Tunnels({
    ...host,
    pausing,
    peer: () => peers.taken,
    security: () => credentials.current,
    liveOf: (assignmentId) => supervisor().liveOf(assignmentId),
  });
  on('tunnel', (message) => tunnels.onRequest(message));
  on('models.connect', ({ id }) => tunnels.onSocket(id, openGateway));
  return tunnels;
};
