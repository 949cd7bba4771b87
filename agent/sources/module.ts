// Fetches and builds the files of services. It needs no messages, because assignments name the files.

import type { AgentModule } from '../module.ts';
import { Sources } from './sources.ts';

export const sourceModule: AgentModule<void, Sources> = (host) => {
  const { directory, agentId, nodeId, machine, logs, archives, assigned, log } = host;
  return new Sources({ directory, agentId, nodeId, machine, logs, archives, assigned, log });
};
