// Dockerfile builds: the leader has one node build each image that replicas wait for (agent/builds).

import { blobsOf } from '../../model/services/stored-image.ts';
import { secretDelivery } from '../../server/dispatcher/secrets.ts';
import type { Feature } from '../../server/feature.ts';
import { BuildController } from './controller.ts';

const timeoutMs = 3_000;

export const buildFeature = {
  start: ({ peer, propose, agents, deliver, ports, logError }) => ({
    controllers: [
      new BuildController(
        {
          view: peer.view,
          agents,
          withSecrets: secretDelivery(deliver),
          ensureStored: (image) => ports().archives.ensure(blobsOf(image), timeoutMs),
          propose: (command) => propose(command.fence.term, command),
        },
        logError('cannot record the result of a build'),
      ),
    ],
  }),
} satisfies Feature;
