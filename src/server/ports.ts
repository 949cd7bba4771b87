// What the core of a peer, or another feature, needs from a feature. A feature returns its implementations as `ports` from `start`.
// The server does not compile if no feature implements one of them (startup/start-features.ts).

import type { Repository, Volume } from '../model/objects.ts';
import type { Archives } from '../protocol/api/archives.ts';
import type { PlannedVolume } from '../protocol/api/dry-run.ts';
import type { NodeScores, ScoreQuestion } from '../protocol/plugin-messages.ts';
import type { VolumePlanner } from './control/control.ts';
import type { GatewayRow } from './dispatcher/network.ts';
import type { View } from './state/view.ts';

export interface Ports {
  readonly archives: Archives;
  readonly gatewayRow: GatewayRow;
  readonly volumePlanner: VolumePlanner;
  /** Returns the certificates of the CAs for local names, as PEM. */
  readonly localCas: () => readonly string[];
  /** Asks a plugin to score nodes for the scheduler. */
  readonly score: (plugin: string, question: ScoreQuestion) => Promise<NodeScores>;
  /** Only the leader polls repositories. */
  readonly lastPoll: (repository: string) => Repository['status']['poll'];
  /** Adds the reports of agents, which only the leader has, to a current row. Returns `volume` itself if there are none. */
  readonly addVolumeReports: (volume: Volume, view: View) => Volume;
  /** `failovers` maps each service or job to the node to which its volumes would fail over. */
  readonly planVolumeLoss: (node: string) => {
    readonly volumes: readonly PlannedVolume[];
    readonly failovers: ReadonlyMap<string, string>;
  };
}
