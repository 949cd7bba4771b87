// A start of a service on other data, for a restore test (`Runtime.isolate`).
//
// I1. It has no network but its own loopback, no devices and no mounts of the node. It can change only the volumes that it is given.
// I2. It ends with `stop`, and at the latest when the next agent starts. The supervisor, the proxy and the cluster never see it.
// I3. If the node cannot isolate it, it does not start.

import type { Assigned } from '../../src/protocol/agent/agent.ts';

/** A node runs one at a time, so the next agent knows the name of its files. No assignment has a dot in its id. */
const isolatedId = 'restore.test';

/** I1. A new option of containers is left out until it is in `keptOptions`. */
export function forIsolation({
  service,
  revision,
  workload,
  health,
  secrets,
  pin,
  storedImage,
}: Assigned): Assigned {
  const { app: _app, mounts: _mounts, devices: _devices, container = {}, ...rest } = workload;
  const options = Object.fromEntries(Object.entries(container).filter(([name]) => keptOptions.has(name)));
  return {
    assignmentId: isolatedId,
    service,
    index: 0,
    revision,
    desired: 'running',
    workload:
      workload.runtime === 'container' ? { ...rest, container: { ...options, network: 'none' } } : rest,
    ...(health !== undefined && { health }),
    ...(secrets !== undefined && { secrets }),
    ...(pin !== undefined && { pin }),
    ...(storedImage !== undefined && { storedImage }),
  };
}

const keptOptions: ReadonlySet<string> = new Set([
  'pull',
  'credentials',
  'user',
  'groups',
  'healthcheck',
  'hostname',
  'capAdd',
  'capDrop',
  'shmSize',
  'tmpfs',
  'readOnly',
  'init',
  'ulimits',
  'substitute',
  'executable',
]);
