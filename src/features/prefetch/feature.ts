// Prefetch: other nodes fetch the images of each app in advance, so that a failover needs no registry. Earlier images give way
// when a disk is nearly full.
//
// A standby leaves a fifth of the engine's disk free, up to 20 GiB. An app without copies fails over to a node that has its
// images, unless that node would be short of memory. Among holders, the newest copy comes first.

import { eventLimits } from '../../lib/limits.ts';
import { prefetchImage } from '../../protocol/agent/images.ts';
import { secretDelivery } from '../../server/dispatcher/secrets.ts';
import type { Feature } from '../../server/feature.ts';
import { volumeFeedOf } from '../volumes/feed.ts';
import { spareImages } from './control/spare-images.ts';
import { PrefetchController } from './controller.ts';

export const prefetchFeature = {
  start: (host) => {
    const { peer, agents, propose, deliver, onEvent, clock, random, logError } = host;
    const [{ view }, { states }] = [peer, volumeFeedOf(host)];
    const withSecrets = secretDelivery(deliver);
    const controller = new PrefetchController({
      view,
      propose,
      isConnected: (node) => agents.isConnected(node),
      ask: ({ node, replica }) => agents.call(node, prefetchImage, { replica: withSecrets(node, replica) }),
      onFailure: ({ node, replica: { service: name } }, error) => {
        const uid = view.services.get(name)?.metadata.uid;
        if (uid === undefined) return;
        onEvent({
          regarding: { kind: 'Service', name, uid },
          type: 'Warning',
          reason: 'ImageNotPrefetched',
          message: `a failover to ${node} would have to fetch its image first: ${error}`.slice(
            0,
            eventLimits.messageChars,
          ),
          source: 'peer',
        });
      },
      nowMs: () => clock.monotonicMs(),
      random,
      onError: logError('failed to prefetch an image'),
    });
    agents.onSession({ onStart: (node) => controller.onSessionStart(node) });
    agents.onReport('images.askSpare', (_node, { id, images }, session) => {
      const ids = peer.controlTerm() === session.term ? spareImages({ view, states }, images) : [];
      session.send({ type: 'images.spare', id, ids });
    });
    return { controllers: [controller], ports: { recheckImages: () => controller.recheck() } };
  },
} satisfies Feature;
