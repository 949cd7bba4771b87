// Connects the shared address to the session. The network starts it, since it follows the same rows as the proxy.

import { probeAddress } from '../../src/protocol/agent/address.ts';
import type { Lifecycle } from '../lifecycle.ts';
import type { AgentModule } from '../module.ts';
import type { SharedAddress } from './shared-address.ts';

export const addressModule: AgentModule<SharedAddress, Lifecycle> = ({ serve }, address) => {
  serve(probeAddress, async ({ spec, waitMs }) => ({ result: await address.probe(spec, waitMs) }));
  return {
    onAcknowledged: (sentSeconds) => address.onAcknowledged(sentSeconds),
    onSessionEnd: () => address.onSessionEnd(),
  };
};
