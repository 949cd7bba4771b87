// Dockerfile builds: the leader has one node build each image that replicas wait for (agent/builds).

import { messageOf } from '../../lib/errors.ts';
import { blobsOf } from '../../model/services/stored-image.ts';
import { orderBuild } from '../../protocol/agent/builds.ts';
import type { Feature } from '../../server/feature.ts';
import { BuildController } from './controller.ts';

const timeoutMs = 3_000;

export const buildFeature = {
  start: ({ peer, dispatcher, ports, log }) => ({
    controllers: [
      new BuildController(
        {
          view: peer.view,
          ask: async (node, image, order) => dispatcher.callsOf(node)?.ask(orderBuild, { image, order }),
          send: (node, progress) => void dispatcher.sendTo(node, progress),
          withSecrets: dispatcher.withSecrets,
          ensureStored: (image) => ports().archives.ensure(blobsOf(image), timeoutMs),
          propose: (command) => peer.proposeAsLeader(command.fence.term, command),
        },
        (error) => log({ error: messageOf(error) }, 'cannot record the result of a build'),
      ),
    ],
  }),
} satisfies Feature;
