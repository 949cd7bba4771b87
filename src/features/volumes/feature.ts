// Wires up volumes, the directories that orion owns, copies and fails over. docs/internals/volumes.md has the
// design and the terms.
//
// feed.ts takes the agents' reports and sends them their orders. control/ decides from the state and those
// reports, and proposes commands. The apply-*.ts files apply them.

import { prefetchImage } from '../../protocol/agent/images.ts';
import { secretDelivery } from '../../server/dispatcher/secrets.ts';
import type { Feature } from '../../server/feature.ts';
import type { Ports } from '../../server/ports.ts';
import { backupListsOf } from '../volume-backups/lists.ts';
import { VolumeController } from './control/controller.ts';
import { withLiveStatus } from './control/live-status.ts';
import { afterPlacement } from './control/loads.ts';
import { planVolumeLoss } from './control/loss.ts';
import { OperationController } from './control/operation-controller.ts';
import { volumePlanner } from './control/planner.ts';
import { planDataMoves } from './control/rebalance.ts';
import type { SpaceFacts } from './control/space.ts';
import { volumeFeedOf } from './feed.ts';
import { volumeMetrics } from './metrics.ts';
import { OtherGroupKeeper } from './other-groups.ts';
import { volumeRoutes, volumeSpec } from './routes.ts';
import { SurvivingVersions } from './versions/survivors.ts';

export const volumeFeature = {
  spec: volumeSpec,
  start: (host) => {
    const { peer, propose, usage, clock, logError, agents, deliver } = host;
    const withSecrets = secretDelivery(deliver);
    const spareBytesOf = (node: string): number | undefined => usage.spareBytesOf(node);
    const facts = { view: peer.view, states: volumeFeedOf(host).states, memory: usage.memory, spareBytesOf };
    const common = {
      ...facts,
      propose,
      nowMs: () => clock.monotonicMs(),
      onError: logError('failed to update a volume'),
    };
    const otherGroups = new OtherGroupKeeper(facts, host.agents);
    host.agents.onReport('keep.request', (node, request) => void otherGroups.onRequest(node, request));
    return {
      controllers: [
        new VolumeController({ ...common, peers: () => peer.cluster().peers }),
        new OperationController({
          ...common,
          fetchImage: (node, replica, signal) =>
            agents.call(
              node,
              prefetchImage,
              { replica: withSecrets(node, replica), isNeeded: true },
              { signal },
            ),
        }),
        new SurvivingVersions({ ...common, agents, archives: () => host.ports().archives }),
      ],
      routes: volumeRoutes({ ...host, states: facts.states, backups: backupListsOf(host), spareBytesOf }),
      ports: { ...volumePorts(facts), volumePlanner },
      metrics: volumeMetrics(facts, () => peer.controlTerm() !== undefined),
    };
  },
} satisfies Feature;

export const volumePorts = (
  facts: SpaceFacts,
): Pick<Ports, 'addVolumeReports' | 'planVolumeLoss' | 'planDataMoves'> => ({
  addVolumeReports: (volume, view) => withLiveStatus(volume, { ...facts, view }),
  planVolumeLoss: (node, earlier) => planVolumeLoss(node, afterPlacement(earlier, facts)),
  planDataMoves: (moves) => planDataMoves(moves, facts),
});
