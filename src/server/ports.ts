// What the core of a peer, or another feature, needs from a feature. A feature returns its implementations as `ports` from `start`.
// The server does not compile if no feature implements one of them (startup/start-features.ts).

import type { Repository, Service, Volume } from '../model/objects.ts';
import type { ClusterView } from '../protocol/api/api.ts';
import type { PlannedApp } from '../protocol/api/apps.ts';
import type { Archives } from '../protocol/api/archives.ts';
import type { PlannedReplica, PlannedVolume } from '../protocol/api/dry-run.ts';
import type { DataPlan, PlannedMove } from '../protocol/api/rebalance.ts';
import type { NodeScores, ScoreQuestion } from '../protocol/plugin-messages.ts';
import type { Turns } from './api/turns.ts';
import type { VolumePlanner } from './control/control.ts';
import type { HomeWait } from './control/scheduler/scheduler.ts';
import type { GatewayRow } from './dispatcher/network.ts';
import type { View } from './state/view.ts';

/** The parts of the API's context that a plan needs. */
export interface PlanningContext {
  readonly controlPlane: { cluster(): ClusterView };
  readonly turns: Turns;
  readonly planner: {
    readonly loss: (
      node: string,
      failovers: ReadonlyMap<string, string>,
    ) => Generator<void, readonly PlannedReplica[]>;
  };
}

export interface Ports {
  readonly archives: Archives;
  readonly gatewayRow: GatewayRow;
  readonly volumePlanner: VolumePlanner;
  /** Returns the certificates of the CAs for local names, as PEM. */
  readonly localCas: () => readonly string[];
  /** Asks a plugin to score nodes for the scheduler. */
  readonly score: (plugin: string, question: ScoreQuestion) => Promise<NodeScores>;
  /** Undefined once a service with a new directory may start, on the node that has files there. */
  readonly waitForHome: (service: Service) => HomeWait | undefined;
  /** The problems of each DNS zone, which only the leader checks. Undefined until it has. */
  readonly dnsProblems: () => ReadonlyMap<string, readonly string[] | undefined> | undefined;
  /** Only the leader polls repositories. */
  readonly lastPoll: (repository: string) => Repository['status']['poll'];
  /** Adds the reports of agents, which only the leader has, to a current row. Returns `volume` itself if there are none. */
  readonly addVolumeReports: (volume: Volume, view: View) => Volume;
  /** Whether the newest backup of the state also serves the later backups of volumes. */
  readonly coversLaterVolumes: (view: View) => boolean;
  /** Makes nodes confirm soon that they still have the images which they fetched for a failover. */
  readonly recheckImages: () => void;
  /** Only the leader can plan this. */
  readonly planAppLoss: (node: string, context: PlanningContext) => Promise<readonly PlannedApp[]>;
  /** Plans the moves of volumes and copies that follow `moves`. Only the leader can plan this. */
  readonly planDataMoves: (moves: readonly PlannedMove[]) => Generator<void, DataPlan>;
  /** `earlier` places the replicas that need no failover. `failovers` maps each service or job to the node to which its volumes would fail over. */
  readonly planVolumeLoss: (
    node: string,
    earlier: readonly PlannedReplica[],
  ) => {
    readonly volumes: readonly PlannedVolume[];
    readonly failovers: ReadonlyMap<string, string>;
  };
}
