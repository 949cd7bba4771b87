// Exchanges the state of volumes with one agent (src/features/volumes/schema.ts).
// V1. Each report is complete, so only the newest one waits. At most one command is in flight.
// V2. A report that the state already has is not written again.
// V3. A new directory is not recorded, so nothing starts on it, while the volume's data may be on another node.

import { messageOf } from '../../lib/errors.ts';
import type { Log } from '../../lib/log.ts';
import type { Node } from '../../model/objects.ts';
import type { AgentUp } from '../../protocol/agent/agent.ts';
import type { ControlPlane } from '../../server/peer/control-plane.ts';
import type { RowChange } from '../../server/state/view.ts';
import type { VolumeFacts } from './control/copies.ts';
import { mayBeCreated } from './control/survivors.ts';

type Report = Extract<AgentUp, { type: 'volumes' }>;

interface ReportingHost {
  readonly controlPlane: Pick<ControlPlane, 'view' | 'proposeAsLeader'>;
  readonly volumes: Pick<VolumeFacts, 'states'>;
  readonly log: Log;
}

interface ReportingSession {
  readonly term: number;
  readonly isClosed: boolean;
  redirect(): void;
}

export class VolumeReports {
  readonly #session: ReportingSession;
  readonly #host: ReportingHost;
  #waiting: Report | undefined;
  /** V3. */
  #deferred: Report | undefined;
  #isInFlight = false;

  constructor(session: ReportingSession, host: ReportingHost) {
    this.#session = session;
    this.#host = host;
  }

  onReport(node: string, report: Report): void {
    this.#waiting = report;
    this.#deferred = undefined;
    if (!this.#isInFlight) void this.#writeAll(node);
  }

  /** V3. The agent does not repeat its report. */
  onHeartbeat(node: string): void {
    if (this.#deferred !== undefined) this.onReport(node, this.#deferred);
  }

  async #writeAll(node: string): Promise<void> {
    this.#isInFlight = true;
    try {
      while (this.#waiting !== undefined && !this.#session.isClosed) {
        const report = this.#waiting;
        this.#waiting = undefined;
        await this.#write(node, report);
      }
    } catch (error) {
      this.#host.log({ node, error: messageOf(error) }, 'failed to record the volumes of a node');
      if (!this.#session.isClosed) this.#session.redirect(); // The agent repeats its report in the next session.
    } finally {
      this.#isInFlight = false;
    }
  }

  async #write(node: string, report: Report): Promise<void> {
    const { controlPlane } = this.#host;
    const { view } = controlPlane;
    const { term } = this.#session;
    // V2. Filtering the rows, not the report, also bounds the command.
    const created = [...view.table('volume').values()].flatMap((volume) => {
      const {
        metadata: { name, uid },
        status,
      } = volume;
      if (status.phase !== 'creating' || status.node !== node) return [];
      const made = report.created.find(
        (one) => one.name === name && one.uid === uid && one.epoch === status.epoch,
      );
      if (made === undefined || mayBeCreated(volume, { view, states: this.#host.volumes.states }))
        return made ?? [];
      this.#deferred = report; // V3
      return [];
    });
    const removed = (view.nodes.get(node)?.status.deletedVolumes ?? []).filter(({ uid }) =>
      report.removed.some((one) => one.uid === uid),
    );
    if (created.length + removed.length === 0) return;
    await controlPlane.proposeAsLeader(term, {
      kind: 'volume.report',
      fence: { term },
      node,
      created,
      removed,
    });
  }
}

/** The nodes whose deleted volumes have changed. */
export const nodesWithDeletions = (changes: readonly RowChange[]): readonly Node[] =>
  changes.flatMap(({ before, after }) =>
    before?.kind === 'Node' &&
    after?.kind === 'Node' &&
    before.status.deletedVolumes !== after.status.deletedVolumes
      ? [after]
      : [],
  );
