// Volumes: directories that orion owns. The dispatcher talks to their agents (src/features/volumes/reports.ts).

import { messageOf } from '../../lib/errors.ts';
import type { Feature } from '../../server/feature.ts';
import type { Ports } from '../../server/ports.ts';
import { VolumeController } from './control/controller.ts';
import type { VolumeFacts } from './control/copies.ts';
import { withLiveStatus } from './control/live-status.ts';
import { planVolumeLoss } from './control/loss.ts';
import { OperationController } from './control/operation-controller.ts';
import { volumeMetrics } from './metrics.ts';
import { volumeRoutes, volumeSpec } from './routes.ts';

export const volumeFeature = {
  spec: volumeSpec,
  start: ({ peer, dispatcher, clock, log }) => {
    const facts = { view: peer.view, states: dispatcher.volumes.states };
    const common = {
      ...facts,
      propose: peer.proposeAsLeader.bind(peer),
      nowMs: () => clock.monotonicMs(),
      onError: (error: unknown) => log({ error: messageOf(error) }, 'failed to update a volume'),
    };
    return {
      controllers: [
        new VolumeController({ ...common, spareBytesOf: (node) => dispatcher.usage.spareBytesOf(node) }),
        new OperationController(common),
      ],
      routes: volumeRoutes({
        states: facts.states,
        backups: dispatcher.backups,
        tunnels: dispatcher.tunnels,
        sendToAgent: (node, message) => dispatcher.sendTo(node, message),
        clock,
      }),
      ports: volumePorts(facts),
      metrics: volumeMetrics(facts, () => peer.controlTerm() !== undefined),
    };
  },
} satisfies Feature;

export const volumePorts = (facts: VolumeFacts): Pick<Ports, 'addVolumeReports' | 'planVolumeLoss'> => ({
  addVolumeReports: (volume, view) => withLiveStatus(volume, { view, states: facts.states }),
  planVolumeLoss: (node) => planVolumeLoss(node, facts),
});
