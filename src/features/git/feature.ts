// Followed git repositories. The leader polls them and applies their commits; agents run git for it (agent/git/).

import type { Feature } from '../../server/feature.ts';
import { GitCalls } from './calls.ts';
import { GitController } from './controller.ts';
import { RepositoryPlanner } from './planner.ts';
import { gitRoutes } from './routes.ts';
import { gitSpec } from './spec.ts';

export const gitFeature = {
  spec: gitSpec,
  start: (host) => {
    const git = new GitCalls({ ...host, view: host.peer.view });
    const gitHost = { ...host, git, archives: () => host.ports().archives };
    const controller = new GitController(gitHost);
    return {
      controllers: [controller],
      routes: gitRoutes({ polls: controller, planner: new RepositoryPlanner(gitHost) }),
      ports: { lastPoll: (name: string) => controller.lastPoll(name) },
    };
  },
} satisfies Feature;
