// Writes one agent's `volumes` reports to the log: the directories that it has created and removed, and the
// volumes that its images need. feed.ts makes a `VolumeReports` for each session.
//
// - Each report is complete, so only the newest one waits. At most one command is in flight.
// - A report that the state already has is not written again.
// - A new directory is not recorded, so nothing starts on it, while the volume's data may be on another node.

import { messageOf } from '../../lib/errors.ts';
import type { Log } from '../../lib/log.ts';
import { uncoveredPaths } from '../../model/services/image-volumes.ts';
import { isLive } from '../../model/services/replica.ts';
import type { AgentUp } from '../../protocol/agent/agent.ts';
import type { AgentSession } from '../../server/dispatcher/agents.ts';
import type { ControlPlane } from '../../server/peer/control-plane.ts';
import type { VolumeStates } from './control/states.ts';
import { mayBeCreated } from './control/survivors.ts';

type Report = Extract<AgentUp, { type: 'volumes' }>;

interface Options {
  readonly node: string;
  readonly session: AgentSession;
  readonly peer: Pick<ControlPlane, 'view' | 'proposeAsLeader'>;
  readonly states: VolumeStates;
  readonly log: Log;
}

export class VolumeReports {
  readonly #options: Options;
  #waiting: Report | undefined;
  /** The agent does not repeat a report that had to wait, so it is tried again with each heartbeat. */
  #deferred: Report | undefined;
  #isInFlight = false;

  constructor(options: Options) {
    this.#options = options;
  }

  onReport(report: Report): void {
    this.#waiting = report;
    this.#deferred = undefined;
    if (!this.#isInFlight) void this.#writeAll();
  }

  onHeartbeat(): void {
    if (this.#deferred !== undefined) this.onReport(this.#deferred);
  }

  async #writeAll(): Promise<void> {
    const { node, session, log } = this.#options;
    this.#isInFlight = true;
    try {
      while (this.#waiting !== undefined && !session.isClosed) {
        const report = this.#waiting;
        this.#waiting = undefined;
        await this.#write(report);
        await this.#provide(report);
      }
    } catch (error) {
      log({ node, error: messageOf(error) }, 'failed to record the volumes of a node');
      if (!session.isClosed) session.redirect();
    } finally {
      this.#isInFlight = false;
    }
  }

  async #provide({ wanted = [] }: Report): Promise<void> {
    const { node, session, peer } = this.#options;
    const { term } = session;
    for (const { assignmentId, paths } of wanted) {
      const replica = peer.view.assignments.get(assignmentId);
      if (replica?.spec.node !== node || replica.spec.asksForVolumes !== true || !isLive(replica)) continue;
      if (uncoveredPaths(replica.spec.workload, paths).length === 0) continue;
      await peer.proposeAsLeader(term, {
        kind: 'volume.provide',
        fence: { term },
        node,
        assignmentId,
        paths,
      });
    }
  }

  async #write(report: Report): Promise<void> {
    const { node, session, peer, states } = this.#options;
    const { view } = peer;
    const { term } = session;
    // Filtering the rows, not the report, also bounds the command.
    const created = [...view.table('volume').values()].flatMap((volume) => {
      const {
        metadata: { name, uid },
        status,
      } = volume;
      if (status.phase !== 'creating' || status.node !== node) return [];
      const made = report.created.find(
        (one) => one.name === name && one.uid === uid && one.epoch === status.epoch,
      );
      if (made === undefined || mayBeCreated(volume, { view, states })) return made ?? [];
      this.#deferred = report;
      return [];
    });
    const removed = (view.nodes.get(node)?.status.deletedVolumes ?? []).filter(({ uid }) =>
      report.removed.some((one) => one.uid === uid),
    );
    if (created.length + removed.length === 0) return;
    await peer.proposeAsLeader(term, { kind: 'volume.report', fence: { term }, node, created, removed });
  }
}
