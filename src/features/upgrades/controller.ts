// On the leader: sends each agent its order from the committed row, and commits what progress.ts concludes from the reports.

import type { Clock } from '../../lib/clock.ts';
import { blockingHold } from '../../model/holds/admission.ts';
import { isAttempt } from '../../model/jobs/jobs.ts';
import { upgradeName } from '../../model/level.ts';
import { isLive, isReady } from '../../model/services/replica.ts';
import type { UpgradeOrder } from '../../model/upgrade.ts';
import { orderUpgrade } from '../../protocol/agent/upgrades.ts';
import { LeaderLoop } from '../../server/control/leader-loop.ts';
import type { Agents } from '../../server/dispatcher/agents.ts';
import type { ControlPlane } from '../../server/peer/control-plane.ts';
import { rowsOf } from '../../server/state/rows.ts';
import type { Fleet } from './health.ts';
import { upgradeLimits } from './limits.ts';
import { nextStatus, type ProgressFacts, switchProblem } from './progress.ts';
import { isRunning, type MachineUpgrade, type Upgrade } from './schema.ts';

interface Options {
  readonly peer: Pick<ControlPlane, 'view' | 'cluster' | 'proposeAsLeader'>;
  readonly agents: Agents;
  readonly clock: Clock;
  readonly onError: (error: unknown) => void;
}

/** An agent that gets no order only reports. */
export async function askMachines(
  agents: Agents,
  orders: readonly { readonly node: string; readonly order?: UpgradeOrder }[],
): Promise<Fleet['reports']> {
  const reports = orders.map(async ({ node, order }) => {
    const session = agents.sessionOf(node);
    const response = await agents.call(node, orderUpgrade, { order });
    return [node, response && { ...response.report, proxy: session?.proxyBuild }] as const;
  });
  return new Map(await Promise.all(reports));
}

export class UpgradeController extends LeaderLoop {
  readonly #options: Options;
  #polledMs = Number.NEGATIVE_INFINITY;
  /** About one version of the row in one term. */
  #seen = { key: '', sinceMs: 0, unhealthyMs: 0, isConfirmed: false };

  constructor(options: Options) {
    super(options.onError);
    this.#options = options;
  }

  protected override next(term: number): (() => Promise<unknown>) | undefined {
    const { peer, clock } = this.#options;
    const upgrade = peer.view.table('upgrade').get(upgradeName);
    if (upgrade === undefined || !isRunning(upgrade)) return undefined;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#polledMs < upgradeLimits.pollMs) return undefined;
    this.#polledMs = nowMs;
    const { resourceVersion } = upgrade.metadata;
    const key = `${term} ${resourceVersion}`;
    if (key !== this.#seen.key) this.#seen = { key, sinceMs: nowMs, unhealthyMs: nowMs, isConfirmed: false };
    return async () => {
      const facts = await this.#poll(upgrade);
      if (switchProblem(upgrade, facts) !== undefined) this.#seen.unhealthyMs = clock.monotonicMs();
      this.#seen.isConfirmed = nowMs - this.#seen.unhealthyMs >= upgradeLimits.healthyMs;
      const status = nextStatus(upgrade, facts);
      if (status !== upgrade.status)
        await peer.proposeAsLeader(term, {
          kind: 'upgrade.report',
          fence: { term },
          resourceVersion,
          status,
        });
    };
  }

  async #poll(upgrade: Upgrade): Promise<ProgressFacts> {
    const { peer, agents, clock } = this.#options;
    const orders = upgrade.spec.machines.map((one) => ({
      node: one.name,
      order: this.#orderOf(upgrade, one),
    }));
    const reports = await askMachines(agents, orders);
    const rows = rowsOf(peer.view);
    return {
      hold: blockingHold('upgrade', { services: rows.all('service'), volumes: rows.all('volume') })?.title,
      cluster: peer.cluster(),
      reports,
      ageMs: clock.monotonicMs() - this.#seen.sinceMs,
      replicasOf: (node) =>
        peer.view
          .assignmentsOfNode(node)
          .filter((one) => isLive(one) && !isAttempt(one))
          .map((one) => ({ id: one.metadata.name, service: one.spec.service, isReady: isReady(one) })),
    };
  }

  #orderOf({ metadata, spec, status }: Upgrade, { name, to, archive }: MachineUpgrade): UpgradeOrder {
    const ownStep = this.#seen.isConfirmed ? 'confirm' : 'switch';
    const step = status.current?.name === name ? ownStep : 'prepare';
    return { id: `${metadata.uid}/${spec.attempt}`, build: to, archive, step };
  }
}
