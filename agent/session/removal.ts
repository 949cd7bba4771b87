// Takes a node out of service once its agent learns that it was removed, because its replicas now run elsewhere, or will.
// It deletes no volume and no copy: they may be the last ones.

import type { Log } from '../../src/lib/log.ts';
import type { AgentRenewal } from '../../src/platform/pki/agent-renewal.ts';
import type { Network } from '../network/network.ts';
import type { Supervisor } from '../replicas/supervisor.ts';
import type { Acceptance } from './acceptance.ts';
import type { Session } from './session.ts';

interface Parts {
  readonly session: Session;
  readonly renewal: AgentRenewal;
  readonly acceptance: Acceptance;
  readonly supervisor: Supervisor;
  readonly network: Network;
  readonly log: Log;
}

export async function retire({
  session,
  renewal,
  acceptance,
  supervisor,
  network,
  log,
}: Parts): Promise<void> {
  log({}, 'this node was removed from the cluster: its replicas stop, and its data stays');
  renewal.stop();
  acceptance.onRemoved();
  await Promise.all([
    session.stop(),
    network.address.leave({ keepsServing: false }),
    supervisor.stopAll({ isReplaced: false }),
  ]);
  await network.leave();
}
