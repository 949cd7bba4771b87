// A start of a service on other data, for a trial (../trials/trial.ts, `Runtime.isolate`).
//
// I1. It has no devices and no mounts of the node, and can change only the volumes that it is given. Alone, it has no network but its
//     own loopback. The containers of an app share a network that leads nowhere else, not even to the node.
// I2. It ends with `stop`, and at the latest when the next agent starts. The supervisor, the proxy and the cluster never see it.
// I3. If the node cannot isolate it, it does not start.

import { joinedServiceOf, namespaceOptions } from '../../src/model/services/container-options.ts';
import type { ContainerOptions } from '../../src/model/services/container-schema.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';

/** The app of isolated containers. The name is fixed, so the next agent can clean up. No real app or assignment has a dot in its name. */
export const isolatedApp = 'restore.test';

export const isIsolatedId = (assignmentId: string): boolean => assignmentId.startsWith(isolatedApp);

/** I1. `position`: its place among the containers of an app; absent for a service that starts alone. */
export function forIsolation(assigned: Assigned, position?: number): Assigned {
  const { service, revision, workload, health, secrets, pin, storedImage, urls } = assigned;
  const { app: _app, mounts: _mounts, devices: _devices, container = {}, ...rest } = workload;
  const alone =
    workload.runtime === 'container'
      ? { container: { ...pick(container, keptOptions), network: 'none' } }
      : {};
  const placed = position === undefined ? alone : { app: isolatedApp, container: inApp(container) };
  return {
    assignmentId: position === undefined ? isolatedApp : `${isolatedApp}.${position}`,
    service,
    index: 0,
    revision,
    desired: 'running',
    workload: { ...rest, ...placed },
    ...(health !== undefined && { health }),
    ...(secrets !== undefined && { secrets }),
    ...(pin !== undefined && { pin }),
    ...(storedImage !== undefined && { storedImage }),
    ...(position !== undefined && urls !== undefined && { urls }),
  };
}

/** It shares namespaces with other containers as before, but none with the node. */
function inApp(container: ContainerOptions): ContainerOptions {
  const shared = namespaceOptions.filter(
    (name) => joinedServiceOf(container[name]) !== undefined || container[name] === 'none',
  );
  return {
    ...pick(container, [...keptOptions, 'aliases', 'extraHosts', 'sysctls', ...shared]),
    // A shell as the main program would exit without an open input.
    ...((container.tty === true || container.stdin === true) && { stdin: true }),
  };
}

type Option = keyof ContainerOptions;

const pick = (container: ContainerOptions, names: readonly Option[]): ContainerOptions =>
  Object.fromEntries(Object.entries(container).filter(([name]) => names.includes(name as Option)));

/** A new option of containers is left out until it is listed here. */
const keptOptions: readonly Option[] = [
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
];
