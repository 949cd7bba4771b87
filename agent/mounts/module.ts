// Records the mounts of the replicas that an earlier agent has started. Agents up to 0.4.0 recorded fewer (expected-mounts.ts).

import { messageOf } from '../../src/lib/errors.ts';
import type { Lifecycle } from '../lifecycle.ts';
import type { AgentModule, ModuleHost } from '../module.ts';
import { findUnmounted } from './expected-mounts.ts';
import { withoutSupplied } from './supplied.ts';

export const mountModule: AgentModule<void, Lifecycle> = (host) => ({
  start() {
    record(host).catch((error: unknown) =>
      host.log({ error: messageOf(error) }, 'failed to record mount points'),
    );
  },
});

async function record({ directory, supervisor }: ModuleHost): Promise<void> {
  for (const { assigned } of supervisor().running)
    await findUnmounted(directory, withoutSupplied(assigned).workload);
}
