// Serves the leader's orders to build an image, and shows the progress of a build to the replicas that wait for it.

import { join } from 'node:path';
import { orderBuild } from '../../src/protocol/agent/builds.ts';
import type { AgentModule } from '../module.ts';
import { Builds } from './builds.ts';

export const buildModule: AgentModule<void, Builds> = (host) => {
  const { serve, on, agentId, nodeId, archives, secrets, logs, log } = host;
  const directory = join(host.directory, 'builds');
  const { engine } = host.runtimes.container;
  const builds = new Builds({ directory, agentId, nodeId, engine, archives, secrets, log }, logs);
  serve(orderBuild, ({ image, order }) => builds.onOrder(image, order));
  on('build.progress', (message) => builds.onProgress(message));
  return builds;
};
