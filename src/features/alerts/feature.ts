// Alerts and silences. The leader evaluates them; src/features/channels/ delivers their messages.

import { messageOf } from '../../lib/errors.ts';
import type { Feature } from '../../server/feature.ts';
import { OutsideChecks } from './checks.ts';
import { AlertController } from './controller.ts';
import { alertRoutes, alertSpec } from './routes.ts';

export const alertFeature = {
  spec: alertSpec,
  start: ({ peer, dispatcher, ports, clock, log }) => ({
    controllers: [
      new AlertController({
        view: peer.view,
        states: dispatcher.volumes.states,
        cluster: () => peer.cluster(),
        peerAheadMs: (id) => peer.aheadMsOf(id),
        lastPoll: (name) => ports().lastPoll(name),
        usage: dispatcher.usage,
        traffic: dispatcher.traffic,
        checks: new OutsideChecks({ view: peer.view, clock, ask: dispatcher.checks.ask }),
        clock,
        propose: (term, command) => peer.proposeAsLeader(term, command),
        onError: (error) => log({ error: messageOf(error) }, 'failed to evaluate or record alerts'),
      }),
    ],
    routes: alertRoutes,
  }),
} satisfies Feature;
