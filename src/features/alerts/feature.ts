// Alerts and silences. The leader evaluates them; src/features/channels/ delivers their messages.

import type { Feature } from '../../server/feature.ts';
import { volumeFeedOf } from '../volumes/feed.ts';
import { OutsideChecks } from './checks.ts';
import { AlertController } from './controller.ts';
import { alertRoutes, alertSpec } from './routes.ts';

export const alertFeature = {
  spec: alertSpec,
  start: (host) => {
    const { peer, propose, agents, usage, traffic, ports, clock, logError } = host;
    const controller = new AlertController({
      view: peer.view,
      states: volumeFeedOf(host).states,
      cluster: () => peer.cluster(),
      peerAheadMs: (id) => peer.aheadMsOf(id),
      lastPoll: (name) => ports().lastPoll(name),
      dnsProblems: () => ports().dnsProblems(),
      usage,
      traffic,
      checks: new OutsideChecks({ view: peer.view, clock, agents }),
      clock,
      propose,
      onError: logError('failed to evaluate or record alerts'),
    });
    return { controllers: [controller], routes: alertRoutes };
  },
} satisfies Feature;
