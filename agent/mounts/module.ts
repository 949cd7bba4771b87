// Records the mounts of the replicas that an earlier agent has started. Agents up to 0.4.0 recorded fewer (expected-mounts.ts).
// It also answers the leader's questions about the origins of mounted files (origins.ts).

import { messageOf } from '../../src/lib/errors.ts';
import { readOrigin } from '../../src/protocol/agent/origins.ts';
import type { Lifecycle } from '../lifecycle.ts';
import type { AgentModule, ModuleHost } from '../module.ts';
import { findUnmounted } from './expected-mounts.ts';
import type { Origins } from './origins.ts';
import { withoutSupplied } from './supplied.ts';

export const mountModule: AgentModule<void, Lifecycle> = (host) => {
  let origins: Promise<Origins> | undefined;
  host.serve(readOrigin, async (question) => {
    origins ??= import('./origins.ts').then((module) => new module.Origins(host));
    return (await origins).read(question);
  });
  return {
    start() {
      record(host).catch((error: unknown) =>
        host.log({ error: messageOf(error) }, 'failed to record mount points'),
      );
    },
  };
};

async function record({ directory, supervisor }: ModuleHost): Promise<void> {
  for (const { assigned } of supervisor().running)
    await findUnmounted(directory, withoutSupplied(assigned).workload);
}
