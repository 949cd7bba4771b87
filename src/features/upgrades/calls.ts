// Sends agents the orders of an upgrade.

import type { UpgradeOrder, UpgradeReport } from '../../model/upgrade.ts';
import { orderUpgrade } from '../../protocol/agent/upgrades.ts';
import type { Session } from '../../server/dispatcher/session.ts';

type SessionOf = (node: string) => Pick<Session, 'calls' | 'proxyBuild'> | undefined;

export class UpgradeCalls {
  readonly #sessionOf: SessionOf;

  constructor(sessionOf: SessionOf) {
    this.#sessionOf = sessionOf;
  }

  /** Without an order, the agent only reports. Undefined if it does not respond. */
  async ask(
    node: string,
    order?: UpgradeOrder,
  ): Promise<(UpgradeReport & { proxy: Session['proxyBuild'] }) | undefined> {
    const session = this.#sessionOf(node);
    if (session === undefined) return undefined;
    const response = await session.calls.ask(orderUpgrade, { order });
    return response && { ...response.report, proxy: session.proxyBuild };
  }
}
