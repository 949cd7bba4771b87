// Serves the leader's orders about an upgrade, and loads their code with the first one.

import { orderUpgrade } from '../../src/protocol/agent/upgrades.ts';
import type { AgentModule } from '../module.ts';
import type { Upgrader } from './upgrader.ts';

export const upgradeModule: AgentModule = (host) => {
  let upgrader: Upgrader | undefined;
  host.serve(orderUpgrade, async ({ order }) => {
    const loaded = await import('./upgrader.ts');
    upgrader ??= new loaded.Upgrader(host);
    return { report: upgrader.onOrder(order) };
  });
};
