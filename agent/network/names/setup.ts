// Decides whether this agent provides the names of services, and assembles their parts.

import { messageOf } from '../../../src/lib/errors.ts';
import type { Log } from '../../../src/lib/log.ts';
import { Engine } from '../../../src/platform/engine/engine.ts';
import { recordedEngine } from '../../runtimes/containers/engine-choice.ts';
import { mayConfigureNetwork } from '../capabilities.ts';
import { ContainerHosts } from './container-hosts.ts';
import { MachineNames } from './machine-names.ts';
import { ServiceNames } from './service-names.ts';

/** For `status.lacks` of a node whose agent may not configure the network. */
export const namesLack =
  'NAME.orion, and ORION_URL_* in containers with their own network: these need root with CAP_NET_ADMIN';

interface NamesOptions {
  /** The agent's. */
  readonly directory: string;
  readonly agentId: string;
  /** Whether any replica of this node is a container. */
  readonly hasContainers: () => boolean;
  readonly onChange: () => void;
  readonly log: Log;
}

/** Undefined if it may not, or if `ORION_NAMES=off` asks it to leave the machine alone. */
export function createNames(options: NamesOptions): ServiceNames | undefined {
  if (!mayConfigureNetwork()) return undefined;
  const { directory, agentId, hasContainers, onChange, log } = options;
  const machine = new MachineNames(directory);
  if (process.env['ORION_NAMES'] === 'off') {
    machine
      .remove()
      .catch((error: unknown) => log({ error: messageOf(error) }, 'cannot remove the names of services'));
    return undefined;
  }
  const containers = new ContainerHosts(new Engine(() => recordedEngine(directory)), agentId);
  return new ServiceNames({
    machine,
    updateContainers: async (hosts, shared) => {
      if (hasContainers() && recordedEngine(directory) !== undefined) await containers.update(hosts, shared);
    },
    onChange,
    log,
  });
}
